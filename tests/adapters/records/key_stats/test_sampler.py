"""Key samples of a fake cluster, on virtual time: estimates, causes of skew, limits and faults."""

import asyncio
import random
import time
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

import pytest

from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import AuthorizationError, FailureKind, NoResponseError, NotSupportedError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.records.key_stats.metered_reader import MeteredReader
from ktui.adapters.records.key_stats.model import KeyStats, Percentiles, SampleLimit, SampleLimits, SkewCause
from ktui.adapters.records.key_stats.sample_ranges import SampleRange
from ktui.adapters.records.key_stats.sampler import sample_keys
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

TOPIC: Final = "orders"
Sample = Callable[..., KeyStats]


@pytest.fixture
def cluster() -> TwoBrokerCluster:
    cluster = TwoBrokerCluster()
    cluster.disable(ApiKey.DESCRIBE_CONFIGS)  # The snapshot has the configs.
    return cluster


@pytest.fixture
def sample(cluster: TwoBrokerCluster, monkeypatch: pytest.MonkeyPatch) -> Sample:
    """Return a function that samples the topic, `age_s` after the timestamp of offset 0."""

    def run(
        *, age_s: float = 60.0, policy: str | None = None, window_s: float = 3_600, **limits: Any
    ) -> KeyStats:
        monkeypatch.setattr(time, "time", lambda: NOW_MS / 1000 + age_s)
        topic = replace(cluster.topic(TOPIC), settings=TopicSettings(cleanup_policy=policy))
        work = sample_keys(cluster.pool, topic, SampleLimits(**limits), windows_s=(window_s,))
        return run_virtual(work, monkeypatch)

    return run


def fill(
    log: SimulatedPartition, keys: Iterable[bytes | None], value: bytes = b"v", per_batch: int = 50
) -> None:
    records = [(key, value) for key in keys]
    for start in range(0, len(records), per_batch):
        log.append(records[start : start + per_batch])


def produce(
    cluster: TwoBrokerCluster, keys: Iterable[bytes], partitions: int = 12
) -> list[SimulatedPartition]:
    """Create the topic and write each key to the partition that it hashes to."""
    logs = cluster.create(TOPIC, partitions)
    by_partition = defaultdict(list)
    for key in keys:
        by_partition[zlib.crc32(key) % partitions].append(key)
    for partition, own in by_partition.items():
        fill(logs[partition], own)
    return logs


def mixed(count: int, hot_share: float, others: int = 10_000) -> list[bytes]:
    generator = random.Random(3)
    return [
        b"hot" if generator.random() < hot_share else b"k%d" % generator.randrange(others)
        for _ in range(count)
    ]


def numbered(count: int, prefix: bytes = b"k") -> list[bytes]:
    return [b"%s%d" % (prefix, number) for number in range(count)]


@pytest.mark.slow
def test_share_of_a_hot_key_is_estimated_accurately_from_a_small_sample(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    produce(cluster, mixed(6_000, 0.6))
    stats = sample(records=1_000)
    top = stats.keys[0]
    assert 900 <= stats.records_read <= 1_000
    assert (top.record.key, top.partitions) == (b"hot", (zlib.crc32(b"hot") % 12,))
    assert top.share == pytest.approx(0.6, abs=0.03)
    assert stats.skew is not None
    assert (stats.skew.ratio, stats.skew.partition) == (pytest.approx(7.6, abs=0.3), top.partition)
    assert (stats.cause, stats.partitions_read, stats.unread) == (SkewCause.HOT_KEY, 12, {})
    assert "more than 2 consumers" in str(stats.advice)
    assert "hot" not in stats.explanation


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "partitions", "cause"),
    [
        pytest.param(mixed(2_400, 0), 12, SkewCause.NONE, id="even"),
        pytest.param(mixed(2_400, 0, others=5), 12, SkewCause.FEW_KEYS, id="five keys"),
        pytest.param(mixed(2_400, 0.6, others=4), 12, SkewCause.HOT_KEY, id="one of five is hot"),
        pytest.param(mixed(600, 0.6), 3, SkewCause.HOT_KEY, id="three partitions"),
        pytest.param(mixed(600, 0.9), 2, SkewCause.HOT_KEY, id="two partitions"),
        pytest.param([b""] * 1_200, 12, SkewCause.HOT_KEY, id="the empty key"),
        pytest.param(mixed(600, 0.9), 1, SkewCause.NONE, id="one partition"),
        pytest.param(mixed(600, 0.9), 12, None, id="too few records"),
    ],
)
def test_key_sampling_identifies_the_cause_of_skew_from_the_key_distribution(
    keys: list[bytes], partitions: int, cause: SkewCause | None, cluster: TwoBrokerCluster, sample: Sample
) -> None:
    produce(cluster, keys, partitions)
    stats = sample()
    assert (stats.cause, stats.records_read, stats.distinct_keys) == (cause, len(keys), len(set(keys)))
    assert (stats.advice is None) == (cause in (None, SkewCause.NONE))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "cause"),
    [([None] * 900, SkewCause.NO_KEYS), (numbered(900), SkewCause.OTHER)],
    ids=["null", "many"],
)
def test_skew_is_not_blamed_on_a_hot_key_if_a_producer_sends_all_keys_to_one_partition(
    keys: list[bytes | None], cause: SkewCause, cluster: TwoBrokerCluster, sample: Sample
) -> None:
    fill(cluster.create(TOPIC, 4)[2], keys)
    assert sample().cause is cause


@pytest.mark.slow
def test_share_of_a_key_is_not_inflated_by_a_burst_at_the_end_of_the_log(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    fill(cluster.create(TOPIC)[0], [*numbered(4_500), *[b"burst"] * 500])
    assert sample(records=500).keys[0].share == pytest.approx(0.1, abs=0.02)


@pytest.mark.slow
def test_key_statistics_weight_each_partition_by_its_number_of_records(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    busy, quiet = cluster.create(TOPIC, 2)
    fill(busy, [b"abc"] * 4_850, b"v" * 10)
    fill(quiet, [None] * 100, b"v" * 1_234)
    quiet.append([(b"", None)] * 50)
    stats = sample(records=1_500)
    assert (stats.null_keys, stats.tombstones) == (100, 50)
    assert (stats.null_key_share, stats.tombstone_share) == pytest.approx((0.02, 0.01))
    assert (stats.key_sizes, stats.value_sizes) == (
        Percentiles(3, 3, 3, 3),
        Percentiles(10, 10, 1_234, 1_234),
    )
    assert stats.largest_batch_bytes == len(quiet.batches[0].data)
    assert (stats.max_message_bytes, stats.is_compacted) == (None, None)


@pytest.mark.slow
def test_share_of_a_key_with_large_records_stays_accurate_when_sampling_hits_the_byte_limit(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    log = cluster.create(TOPIC)[0]
    fill(log, [b"large"] * 1_500, bytes(5_000), per_batch=2)
    fill(log, numbered(1_500))
    stats = sample(bytes=1_500_000)
    assert (stats.stopped_by, stats.keys[0].record.key) == (SampleLimit.BYTES, b"large")
    assert stats.keys[0].share == pytest.approx(0.5, abs=0.02)
    assert stats.value_sizes is not None
    assert stats.value_sizes.p95 == 5_000


def record_responses(cluster: TwoBrokerCluster, monkeypatch: pytest.MonkeyPatch) -> list[bytes]:
    """Return a list that receives the record set of every Fetch response."""
    respond = cluster.respond
    record_sets = list[bytes]()

    async def recording(*request: Any) -> Mapping[str, Any]:
        response = await respond(*request)
        for topic in response.get("responses", ()):
            record_sets.extend(part["records"] for part in topic["partitions"])
        return response

    monkeypatch.setattr(cluster, "respond", recording)
    return record_sets


@pytest.mark.slow
@pytest.mark.parametrize("records", [3_000, 600], ids=["all", "part"])
@pytest.mark.parametrize("per_batch", [5, 40, 170, 1_000])
def test_key_sampling_fetches_no_batch_twice(
    per_batch: int, records: int, cluster: TwoBrokerCluster, sample: Sample, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = cluster.create(TOPIC)[0]
    fill(log, [b"old"] * 2_250 + [b"new"] * 750, bytes(400), per_batch)
    record_sets = record_responses(cluster, monkeypatch)
    stats = sample(records=records)
    fetched = [batch.base_offset for data in record_sets for batch in parse_batches(data, 0, len(data))]
    assert len(fetched) == len(set(fetched))
    assert 0 < stats.bytes_read - sum(map(len, record_sets)) < 100 * len(record_sets)
    assert stats.bytes_read < 1.1 * sum(len(batch.data) for batch in log.batches)
    assert (stats.records_read, stats.stopped_by) == (records, None)
    assert [key.share for key in stats.keys] == pytest.approx([0.75, 0.25], abs=0.01)


def test_key_found_in_several_partitions_is_listed_once_with_its_total_count(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    for log, count in zip(cluster.create(TOPIC, 2), (10, 30), strict=True):
        fill(log, [b"a"] * count)
    (key,) = sample().keys
    assert (key.share, key.count, key.partitions) == (1.0, 40, (1, 0))


@pytest.mark.slow
def test_key_statistics_exclude_transaction_markers_and_aborted_records(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    transactional, plain = cluster.create(TOPIC, 2)
    for number in range(20):
        transactional.begin_transaction(b"committed" if number < 5 else b"aborted")
        transactional.end_transaction(commit=number < 5)
    fill(plain, [b"plain"] * 15)
    shares = {key.record.key: key.share for key in sample().keys}
    assert shares == pytest.approx({b"plain": 0.75, b"committed": 0.25})


@pytest.mark.slow
def test_key_sampling_falls_back_to_old_records_only_if_there_are_no_recent_ones(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    fill(cluster.create(TOPIC)[0], [b"old"] * 2_000 + [b"new"] * 1_000)
    recent = sample(age_s=3, window_s=1)
    idle = sample(age_s=86_400)
    assert (recent.window_s, [key.record.key for key in recent.keys]) == (1, [b"new"])
    assert (idle.window_s, idle.records_read) == (None, 3_000)


def test_key_sampling_uses_no_time_window_if_record_timestamps_are_in_the_future(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    fill(cluster.create(TOPIC)[0], numbered(200))
    assert sample(age_s=-86_400).window_s is None


@pytest.mark.slow
def test_keys_that_survive_compaction_are_not_reported_as_hot(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    logs = cluster.create(TOPIC, 4)
    logs[0].append_gap(20_000)
    for index, log in enumerate(logs):
        fill(log, numbered(50, b"p%d-" % index))
    stats = sample(policy="compact")
    assert (stats.is_compacted, stats.cause, stats.keys[0].share) == (True, None, pytest.approx(1 / 200))
    assert "Compaction" in stats.explanation


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["compact", None])
def test_cause_of_skew_is_unknown_if_the_busiest_partition_was_just_compacted(
    policy: str | None, cluster: TwoBrokerCluster, sample: Sample
) -> None:
    cleaned, *others = cluster.create(TOPIC, 4)
    fill(cleaned, numbered(1, b"kept-"))
    cleaned.append_gap(20_000)
    fill(cleaned, numbered(50))
    for index, log in enumerate(others):
        fill(log, numbered(50, b"p%d-" % index) * 10)
    stats = sample(policy=policy)
    assert (stats.cause, stats.advice) == (None, None)


def test_share_of_a_key_is_not_inflated_if_a_hanging_transaction_blocks_most_of_its_partition(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    blocked, other = cluster.create(TOPIC, 2)
    fill(blocked, [b"early"] * 30)
    blocked.begin_transaction(b"late")
    fill(blocked, numbered(2_869))
    fill(other, numbered(100))
    stats = sample()
    assert (stats.keys[0].record.key, stats.keys[0].share) == (b"early", pytest.approx(0.01))
    assert (stats.cause, list(stats.unread)) == (None, [0])
    assert stats.coverage == pytest.approx(130 / 3_000)


@pytest.mark.slow
def test_small_open_transaction_does_not_prevent_hot_key_detection(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    for log in produce(cluster, mixed(2_400, 0.6)):
        log.begin_transaction(b"late")
    stats = sample()
    assert (stats.cause, stats.unread) == (SkewCause.HOT_KEY, {})


def test_key_sampling_of_an_empty_topic_says_that_there_are_no_records(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    cluster.create(TOPIC, 3)
    assert sample() == KeyStats(TOPIC, 3, explanation="The topic has no records.")


def test_key_sampling_of_huge_records_stops_at_the_byte_limit(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    for log in cluster.create(TOPIC, 8):
        fill(log, numbered(3), bytes(100_000), per_batch=1)
    stats = sample(bytes=450_000)
    assert (stats.records_read, stats.stopped_by) == (5, SampleLimit.BYTES)
    assert stats.unread == dict.fromkeys((5, 6, 7), FailureReason("the sample reached its size limit first"))
    assert stats.failed == ()


def test_share_of_a_key_is_not_inflated_if_only_some_partitions_are_sampled(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    for index, log in enumerate(cluster.create(TOPIC, 50)):
        fill(log, [b"k%d" % index] * 20)
    stats = sample(records=100)
    assert (stats.partitions_read, stats.skipped_partitions, stats.unread) == (5, 45, {})
    assert (stats.keys[0].share, stats.coverage) == pytest.approx((1 / 50, 0.1))


@pytest.mark.extended
def test_key_sampling_of_ten_thousand_partitions_needs_a_bounded_number_of_fetches(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    logs = cluster.create(TOPIC, 10_000)
    for index, log in enumerate(logs):
        log.append([(b"k%d" % index, b"v")])
    fill(logs[7_000], [b"hot"] * 1_000)
    stats = sample()
    assert (stats.partitions_read, stats.skipped_partitions, len(cluster.fetches) < 400) == (256, 9_744, True)
    assert (stats.keys[0].partition, stats.keys[0].share) == (7_000, pytest.approx(1 / 11))


def slow_down(cluster: TwoBrokerCluster, monkeypatch: pytest.MonkeyPatch, delay_s: float) -> None:
    respond = cluster.respond

    async def delayed(*request: Any) -> Mapping[str, Any]:
        await asyncio.sleep(delay_s)
        return await respond(*request)

    monkeypatch.setattr(cluster, "respond", delayed)


def test_key_sampling_on_a_slow_cluster_stops_at_the_time_limit(
    cluster: TwoBrokerCluster, sample: Sample, monkeypatch: pytest.MonkeyPatch
) -> None:
    produce(cluster, mixed(2_400, 0.6))
    slow_down(cluster, monkeypatch, 1.0)
    stats = sample(seconds=12)
    assert stats.stopped_by is SampleLimit.TIME
    assert 0 < stats.partitions_read == 12 - len(stats.unread) < 12
    with pytest.raises(NoResponseError, match="offsets of orders were not read within 2 s"):
        sample(seconds=2)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["silent", "unreachable"])
def test_key_sampling_reads_the_other_partitions_if_one_leader_is_down(
    fault: str, cluster: TwoBrokerCluster, sample: Sample
) -> None:
    logs = produce(cluster, mixed(1_200, 0), 4)
    logs[2].leader = logs[3].leader = 2
    setattr(cluster, fault, {1})
    stats = sample()
    assert (list(stats.unread), stats.partitions_read) == ([0, 1], 2)
    assert "broker 1" in stats.unread[0].text
    assert stats.failed == (0, 1)
    unknown = (stats.skew is None, stats.cause is None, stats.coverage is None)
    assert unknown == (fault == "unreachable",) * 3


def test_key_sampling_fails_after_one_fetch_if_a_permission_is_missing(
    cluster: TwoBrokerCluster, sample: Sample
) -> None:
    produce(cluster, mixed(100, 0))
    cluster.denied.add(TOPIC)
    with pytest.raises(AuthorizationError, match="Read on topic orders"):
        sample()
    assert len(cluster.fetches) == 1


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["compact", "delete"])
def test_key_salting_is_not_advised_for_a_compacted_topic(
    cluster: TwoBrokerCluster, sample: Sample, policy: str
) -> None:
    produce(cluster, mixed(2_400, 0.6))
    stats = sample(policy=policy)
    assert (stats.cause, "salt" in str(stats.advice)) == (SkewCause.HOT_KEY, policy == "delete")


def test_partition_that_cannot_be_sampled_has_the_kind_of_the_error(
    cluster: TwoBrokerCluster, sample: Sample, monkeypatch: pytest.MonkeyPatch
) -> None:
    produce(cluster, mixed(1_200, 0), 4)
    begin = MeteredReader.begin

    def begin_unless_first(reader: MeteredReader, span: SampleRange, budget: int) -> None:
        if span.partition == 0:
            raise NotSupportedError("no Fetch")
        begin(reader, span, budget)

    monkeypatch.setattr(MeteredReader, "begin", begin_unless_first)
    assert sample().unread == {0: FailureReason("no Fetch", FailureKind.UNSUPPORTED)}
