import random

import pytest
from confluent_kafka import cimpl

from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.partitioning.partitioners import (
    PARTITIONERS,
    fnv1a,
    java_bytes_hash,
    java_string_hash,
    murmur2,
    murmur2_kafkajs,
    partition_for_key,
    partitions_for_keys,
)


@pytest.mark.parametrize(
    ("key", "signed"),
    [
        (b"21", -973932308),
        (b"foobar", -790332482),
        (b"a-little-bit-long-string", -985981536),
        (b"a-little-bit-longer-string", -1486304829),
        (b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971),
        (b"abc", 479470107),
    ],
)
def test_murmur2_matches_the_kafka_test_vectors(key: bytes, signed: int) -> None:
    assert murmur2(key) == signed & 0xFFFFFFFF


@pytest.mark.parametrize(
    ("key", "signed"),
    [
        (b"0", 272173970),
        (b"128", 2053105854),
        (b"2187", -2081355488),
        (b"16384", 204404061),
        (b"279936", -622460209),
        (b"2097152", 944683677),
        (b"19487171", -518311627),
        (b"105413504", -109398538),
    ],
)
def test_murmur2_matches_the_kafkajs_test_vectors(key: bytes, signed: int) -> None:
    assert murmur2_kafkajs(key) == signed & 0xFFFFFFFF


@pytest.mark.parametrize("name", ["murmur2", "murmur2-unsigned", "crc32"])
def test_keys_hashed_together_get_the_same_partitions_as_one_by_one(name):
    generator = random.Random(1)
    keys = [generator.randbytes(generator.randrange(20)) for _ in range(500)] + [b"\xff" * 16, b"\0" * 16]
    expected = {key: partition_for_key(name, key, 2**31 - 1) for key in keys}
    assert partitions_for_keys(name, [*keys, None, *keys], 2**31 - 1) == expected


def test_java_and_fnv1a_hashes_match_known_values() -> None:
    assert java_string_hash(b"hello") == 99162322
    assert java_bytes_hash(b"\x01\xff") == 31 * (31 + 1) - 1
    assert fnv1a(b"") == 0x811C9DC5
    assert fnv1a(b"foobar") == 0xBF9CF968


@pytest.mark.skipif(not hasattr(cimpl, "murmur2"), reason="this wheel does not tell its hashes")
def test_partitioners_match_librdkafka() -> None:
    chance = random.Random(3)
    for _ in range(500):
        key = chance.randbytes(chance.randint(1, 40))
        assert cimpl.murmur2(key, 12) == partition_for_key("murmur2", key, 12)
        assert cimpl.consistent(key, 12) == partition_for_key("crc32", key, 12)
        assert cimpl.fnv1a(key, 12) in {
            partition_for_key(name, key, 12) for name in PARTITIONERS if "fnv1a" in name
        }


def keys(number: int) -> list[bytes]:
    return [f"customer-{index}".encode() for index in range(number)]


@pytest.mark.parametrize("name", PARTITIONERS)
@pytest.mark.parametrize("count", [2, 12, 64])
def test_every_partitioner_is_detected_from_sampled_keys(name: str, count: int) -> None:
    learner = PartitionerLearner(count)
    for key in keys(600):
        learner.observe(partition_for_key(name, key, count), key)
    found = learner.evidence(b"wanted")
    assert found.partition == partition_for_key(name, b"wanted", count)
    assert found.partitioner is not None
    assert (found.samples, found.keys) == (600, 600)


def test_partition_of_a_key_is_not_predicted_for_a_single_partition_topic() -> None:
    assert PartitionerLearner(1).evidence(b"x").partition is None


def test_partitioner_stays_unknown_if_the_sample_has_too_few_distinct_keys() -> None:
    learner = PartitionerLearner(12)
    for key in keys(5) * 100:
        learner.observe(partition_for_key("murmur2", key, 12), key)
    found = learner.evidence(b"x")
    assert found.partition is None
    assert found.why_all == "too few keys to identify the partitioner (5 distinct keys)"
    learner.observe(3, None)
    assert learner.samples == 500


def test_several_partitioners_are_reported_if_a_tenth_of_the_keys_use_a_different_hash() -> None:
    learner = PartitionerLearner(12)
    for number, key in enumerate(keys(600)):
        learner.observe(partition_for_key("crc32" if number % 10 == 0 else "murmur2", key, 12), key)
    found = learner.evidence(b"x")
    assert found.partition is None
    assert found.partitioner is None
    assert found.why_all is not None
    assert found.why_all.startswith("murmur2 matches 5")
    assert "several partitioners" in found.why_all


@pytest.mark.slow
def test_partitioner_detection_recognizes_keys_written_before_partitions_were_added() -> None:
    learner = PartitionerLearner(12)
    for number, key in enumerate(keys(600)):
        learner.observe(partition_for_key("murmur2", key, 6 if number < 300 else 12), key)
    found = learner.evidence(b"x")
    assert found.partition is None
    assert found.why_all is not None
    assert "an earlier count of 6 partitions, so partitions were added" in found.why_all


def test_partitioner_detection_does_not_rehash_keys_for_every_partition_count(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    hashed: list[bytes] = []

    def counted(key: bytes) -> int:
        hashed.append(key)
        return murmur2(key)

    learner = PartitionerLearner(1_000)
    chance = random.Random(6)
    for number, key in enumerate(keys(600)):
        learner.observe(
            partition_for_key("murmur2", key, 1_000) if number % 3 else chance.randrange(1_000), key
        )
    monkeypatch.setitem(PARTITIONERS, "murmur2", (counted, PARTITIONERS["murmur2"][1]))  # type: ignore[arg-type]
    assert "several partitioners" in str(learner.evidence(b"x").why_all)
    assert len(hashed) <= 2 * 600


def test_partitioner_is_reported_as_unknown_if_keys_are_spread_randomly() -> None:
    learner = PartitionerLearner(12)
    chance = random.Random(5)
    for key in keys(600):
        learner.observe(chance.randrange(12), key)
    assert learner.evidence(b"x").why_all == "no known partitioner matches the 600 sampled keys"


def test_partitioner_detection_lowers_its_sampling_rate_after_the_first_500_keys() -> None:
    learner = PartitionerLearner(12)
    assert [learner.claim_samples(3), learner.claim_samples(100)] == [3, 8]
    taken = sum(learner.claim_samples(100) for _ in range(10_000))
    assert 500 + 1_000_000 / 64 - 20 <= taken <= 500 + 1_000_000 / 64 + 20


def test_partition_prediction_is_dropped_when_a_key_contradicts_the_detected_partitioner() -> None:
    learner = PartitionerLearner(12)
    for key in keys(300):
        learner.observe(partition_for_key("murmur2", key, 12), key)
    assert learner.evidence(b"x").partition is not None
    learner.observe((partition_for_key("murmur2", b"odd", 12) + 1) % 12, b"odd")
    assert learner.evidence(b"x").partition is None


@pytest.mark.parametrize("count", [3, 12, 50])
@pytest.mark.parametrize("key_count", [3, 4])
def test_a_few_keys_in_chosen_partitions_are_no_sign_of_added_partitions(count: int, key_count: int) -> None:
    learner = PartitionerLearner(count)
    for number, key in enumerate(keys(key_count)):
        learner.observe(partition_for_key("murmur2", key, count) if number < 2 else 0, key)
    assert "added" not in str(learner.evidence(b"x").why_all)
