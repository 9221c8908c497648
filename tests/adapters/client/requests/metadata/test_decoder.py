"""The Metadata decoder, compared with kio, and the changes that it reports between responses."""

import random
from dataclasses import replace

import pytest

from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, NamedMetadata, WholeMetadata
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, Partition, partitions
from ktui.adapters.common.errors import ProtocolError, RequestError
from ktui.adapters.common.steps import run_steps_sync
from tests.adapters.client.requests.metadata.random_metadata import expected_rows, random_topics
from tests.adapters.client.requests.metadata.responses import P, T, metadata_response, read_by_kio, topic
from tests.support.calls import calls_of
from tests.support.retained_memory import retained_bytes

VERSIONS = range(1, 14)
LATEST = 13


def decode_all(decoder: MetadataDecoder, data: bytes, version: int = LATEST) -> WholeMetadata:
    return run_steps_sync(decoder.decode_all(RawMetadata(version, data)))


def decode_named(data: bytes, version: int = LATEST) -> NamedMetadata:
    return run_steps_sync(MetadataDecoder().decode_named(RawMetadata(version, data)))


def rows(state: TopicState) -> list[Partition]:
    return list(partitions(state.table))


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("seed", range(4))
def test_metadata_is_decoded_as_kio_decodes_it(version: int, seed: int) -> None:
    data = metadata_response(version, random_topics(random.Random(seed), 60))
    result = decode_all(MetadataDecoder(), data, version)
    oracle = read_by_kio(version, data)
    by_name = {state.name: state for state in result.changed}
    assert set(by_name) == {one.name for one in oracle.topics}
    for one in oracle.topics:
        state = by_name[one.name]
        assert rows(state) == expected_rows(version, one)
        assert state.id == (one.topic_id.bytes if version >= 10 else None)
        assert state.is_internal == one.is_internal
    assert [(b.id, b.host, b.port, b.rack) for b in result.header.brokers] == [
        (b.node_id, b.host, b.port, b.rack) for b in oracle.brokers
    ]
    assert result.header.cluster_id == (oracle.cluster_id if version >= 2 else None)
    assert result.header.controller_id == oracle.controller_id


@pytest.mark.parametrize("version", [1, 8, 12])
def test_partition_with_200_replicas_is_decoded(version: int) -> None:
    many = tuple(range(200))
    result = decode_all(
        MetadataDecoder(),
        metadata_response(version, [T("t", (P(0, replicas=many, isr=many), P(1)))]),
        version,
    )
    assert [(row.replicas, row.isr) for row in rows(result.changed[0])] == [
        (many, many),
        ((1, 2, 3), (1, 2, 3)),
    ]


@pytest.mark.parametrize("version", VERSIONS)
def test_metadata_decoder_reports_no_changes_for_an_identical_response(version: int) -> None:
    decoder = MetadataDecoder()
    data = metadata_response(version, random_topics(random.Random(5), 50))
    assert len(decode_all(decoder, data, version).changed) == 50
    again = decode_all(decoder, data, version)
    assert (again.changed, again.removed, again.topic_count) == ([], [], 50)


def test_metadata_decoder_reports_only_changed_topics() -> None:
    decoder = MetadataDecoder()
    topics = [topic(name, 3) for name in "abcdefgh"]
    decode_all(decoder, metadata_response(LATEST, topics))
    topics[2] = topic("c", 3, leader=2)
    topics[5] = topic("f", 4)
    result = decode_all(decoder, metadata_response(LATEST, topics))
    assert sorted(state.name for state in result.changed) == ["c", "f"]
    assert result.removed == []


def test_metadata_decoder_does_not_report_reordered_topics_as_changed() -> None:
    decoder = MetadataDecoder()
    topics = [topic(f"t{n}", 3) for n in range(50)]
    decode_all(decoder, metadata_response(LATEST, topics))
    random.Random(3).shuffle(topics)
    result = decode_all(decoder, metadata_response(LATEST, topics))
    assert (result.changed, result.removed) == ([], [])


@pytest.mark.slow
@pytest.mark.extended(unless=["0", "1", "2", "3"])
@pytest.mark.parametrize("seed", range(20))
def test_applying_successive_metadata_diffs_gives_the_same_state_as_a_full_decode(seed: int) -> None:
    rng = random.Random(seed)
    decoder = MetadataDecoder()
    cluster = {one.name: one for one in random_topics(rng, 30)}
    known: dict[str, list[Partition]] = {}
    version = 12
    for step in range(12):
        for name in rng.sample(sorted(cluster), 3):
            del cluster[name]
        for one in random_topics(rng, 4):
            new = T(f"{one.name}-{step}", one.partitions, id=one.id)
            cluster[new.name] = new
        order = list(cluster.values())
        if rng.random() < 0.3:
            rng.shuffle(order)
            cluster = {one.name: one for one in order}
        if rng.random() < 0.2:
            version = rng.choice((8, 12, 13))
        result = decode_all(decoder, metadata_response(version, order), version)
        for name in result.removed:
            del known[name]
        known |= {state.name: rows(state) for state in result.changed}
        fresh = decode_all(MetadataDecoder(), metadata_response(version, order), version)
        assert known == {state.name: rows(state) for state in fresh.changed}


def test_listener_not_found_error_is_decoded_as_an_unknown_leader_rather_than_no_leader() -> None:
    parts = (P(0), P(1, leader=-1, error=5), P(2, leader=-1, error=72), P(3, leader=2, error=9))
    result = decode_all(MetadataDecoder(), metadata_response(LATEST, [T("t", parts)]))
    assert [row.leader for row in rows(result.changed[0])] == [1, NO_LEADER, NOT_LOADED, 2]
    assert result.partition_errors == {72: 1, 9: 1}


def test_metadata_decoder_keeps_reporting_topic_errors_for_repeated_identical_responses() -> None:
    decoder = MetadataDecoder()
    ill = metadata_response(LATEST, [topic("a", 2), T("b", error=29), T("c", (P(0, leader=-1, error=72),))])
    for _ in range(2):
        result = decode_all(decoder, ill)
        assert (result.topic_errors, result.partition_errors) == ({"b": 29}, {72: 1})
    result = decode_all(decoder, metadata_response(LATEST, [topic("a", 2), topic("b", 1), topic("c", 1)]))
    assert (result.topic_errors, result.partition_errors) == ({}, {})
    assert sorted(state.name for state in result.changed) == ["b", "c"]
    decode_all(decoder, ill)
    result = decode_all(decoder, metadata_response(LATEST, [topic("a", 2)]))
    assert (result.topic_errors, result.partition_errors, sorted(result.removed)) == ({}, {}, ["b", "c"])


def test_metadata_decoder_reports_a_topic_with_an_error_as_neither_changed_nor_removed() -> None:
    decoder = MetadataDecoder()
    decode_all(decoder, metadata_response(LATEST, [topic("a", 2), topic("b", 2)]))
    result = decode_all(decoder, metadata_response(LATEST, [topic("a", 2), T("b", error=5)]))
    assert (result.changed, result.removed, result.topic_errors) == ([], [], {"b": 5})


def test_partitions_missing_from_a_metadata_response_are_marked_as_not_loaded() -> None:
    result = decode_all(MetadataDecoder(), metadata_response(LATEST, [T("t", (P(3), P(1)))]))
    assert [row.is_loaded for row in rows(result.changed[0])] == [False, True, False, True]


@pytest.mark.parametrize("indexes", [(0, 0), (0, -1), (2_000_000,), (0, 2_000_000)])
def test_metadata_decoder_rejects_duplicate_negative_or_huge_partition_numbers(
    indexes: tuple[int, ...],
) -> None:
    with pytest.raises(ProtocolError):
        decode_all(
            MetadataDecoder(), metadata_response(LATEST, [T("t", tuple(P(index) for index in indexes))])
        )


def test_duplicate_topic_in_a_response_is_a_protocol_error() -> None:
    with pytest.raises(ProtocolError, match="twice"):
        decode_all(MetadataDecoder(), metadata_response(LATEST, [topic("a", 3), topic("a", 2)]))


def test_incomplete_metadata_response_leaves_the_cache_unchanged() -> None:
    decoder = MetadataDecoder()
    good = metadata_response(LATEST, [topic("a", 3), topic("b", 3)])
    decode_all(decoder, good)
    other = metadata_response(LATEST, [topic("a", 3, leader=2), topic("c", 3)])
    with pytest.raises(ProtocolError):
        decode_all(decoder, other[:-1])
    assert decode_all(decoder, good).changed == []


def test_metadata_decoder_ignores_trailing_bytes() -> None:
    decoder = MetadataDecoder()
    good = metadata_response(LATEST, [topic("a", 3), topic("b", 3)])
    assert [state.name for state in decode_all(decoder, good + b"\0").changed] == ["a", "b"]
    assert decode_all(decoder, good + b"\xff\xff").changed == []


def test_top_level_metadata_error_leaves_the_cache_unchanged() -> None:
    decoder = MetadataDecoder()
    good = metadata_response(LATEST, [topic("a", 3)])
    decode_all(decoder, good)
    with pytest.raises(RequestError, match="bootstrap") as caught:
        decode_all(decoder, metadata_response(LATEST, [], error=129))
    assert caught.value.name == "REBOOTSTRAP_REQUIRED"
    result = decode_all(decoder, good)
    assert (result.changed, result.removed) == ([], [])


def test_decoding_metadata_for_specific_topics_leaves_the_cache_unchanged() -> None:
    decoder = MetadataDecoder()
    data = metadata_response(LATEST, [topic("a", 3), topic("b", 3)])
    decode_all(decoder, data)
    part = RawMetadata(LATEST, metadata_response(LATEST, [topic("a", 3, leader=2), T("x", error=3, id=None)]))
    result = run_steps_sync(decoder.decode_named(part))
    assert [state.name for state in result.topics] == ["a"]
    assert result.topic_errors == {"x": 3}
    again = decode_all(decoder, data)
    assert (again.changed, again.removed) == ([], [])


def test_metadata_decoder_returns_the_authorized_operations_of_a_topic() -> None:
    bits = 1 << 3 | 1 << 8
    result = decode_named(metadata_response(LATEST, [T("a", (P(0),), operations=bits), topic("b", 1)]))
    assert result.operations == {"a": {AclOperation.READ, AclOperation.DESCRIBE}}


@pytest.mark.slow
def test_metadata_decoder_reads_a_topic_with_many_partitions_incrementally(monkeypatch) -> None:
    monkeypatch.setattr("ktui.adapters.common.steps.STEP_S", 0)  # Even a fast machine uses up each step.
    data = metadata_response(
        LATEST, [topic("big", 30_000), T("mixed", tuple(P(n, isr=(1, 2)[: n % 3]) for n in range(5000)))]
    )
    steps = MetadataDecoder().decode_all(RawMetadata(LATEST, data))
    count = 0
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            result = stop.value
            break
        count += 1
    assert count >= 2
    assert sorted(len(rows(state)) for state in result.changed) == [5000, 30_000]


def test_controller_id_of_minus_one_is_decoded_as_no_controller() -> None:
    assert (
        decode_all(MetadataDecoder(), metadata_response(LATEST, [], controller=-1)).header.controller_id
        is None
    )


def topic_with_down_broker(partitions: int) -> T:
    """Return a topic with replicas on broker 3, which is down."""
    sets = [((1, 2, 3), (1, 2), (3,)), ((1, 2, 4), (1, 2, 4), ())]
    return T("orders", tuple(P(i, 1, 5, *sets[i % 2]) for i in range(partitions)))


@pytest.mark.slow
def test_shrunken_isrs_add_little_overhead_to_metadata_decoding() -> None:
    """The ISRs then differ in size, and decoding partition by partition takes four times as
    long.
    """
    calm = [replace(topic("orders", 40), name=f"topic-{number}") for number in range(200)]
    worst = [replace(topic_with_down_broker(40), name=f"topic-{number}") for number in range(200)]
    calls = []
    for topics in (calm, worst):
        data = metadata_response(LATEST, topics)
        calls.append(calls_of(lambda data=data: decode_all(MetadataDecoder(), data)))  # type: ignore[misc]
        expected = read_by_kio(LATEST, data).topics
        states = {state.name: rows(state) for state in decode_all(MetadataDecoder(), data).changed}
        assert states == {one.name: expected_rows(LATEST, one) for one in expected}
    assert calls[1] < 1.5 * calls[0]


@pytest.mark.slow
def test_metadata_decoder_passes_topics_to_a_callback_in_batches_while_decoding() -> None:
    topics = random_topics(random.Random(5), 2_000)
    parts = []
    steps = MetadataDecoder().decode_all(RawMetadata(LATEST, metadata_response(LATEST, topics)), parts.append)
    result = run_steps_sync(steps)
    assert len(parts) > 2
    assert [state for part in parts for state in part] == result.changed


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("follows_offline_replica", [False, True])
def test_shrunken_isr_is_decoded_in_the_very_last_partition_of_a_response(
    version: int, follows_offline_replica: bool
) -> None:
    """Partitions as long as the first one would extend past the end of the response."""
    before = [T("a", (P(0), P(1, isr=(1, 2), offline=(3,))))] if follows_offline_replica else []
    data = metadata_response(version, [*before, T("last", (P(0), P(1, isr=(1,))))])
    last = next(
        state for state in decode_all(MetadataDecoder(), data, version).changed if state.name == "last"
    )
    assert [row.isr for row in rows(last)] == [(1, 2, 3), (1,)]


@pytest.mark.slow
def test_metadata_decoder_retains_less_than_twice_the_response_size() -> None:
    data = metadata_response(LATEST, [topic(f"topic-{number}", 20) for number in range(100)])
    assert len(decode_all(decoder := MetadataDecoder(), data).changed) == 100
    assert retained_bytes(decoder) < 2 * len(data)
