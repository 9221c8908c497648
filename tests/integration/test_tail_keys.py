"""Key searches: they read every partition, unless a partitioner is named or can be inferred."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import pytest
from confluent_kafka.admin import AdminClient, NewPartitions  # type: ignore[attr-defined]

from ktui.adapters.records.filters.conditions import KeyIs
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.tail_snapshot import TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import Librdkafka
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import Sent, TrackingProducer, Watched, as_sent, assert_same, read, whole

KEYS = 500
WANTED = next(
    key
    for key in (b"customer-%d" % number for number in range(KEYS))
    if partition_for_key("murmur2", key, 12) != partition_for_key("murmur2", key, 6)
)
"""A key whose partition changes when the topic grows from six partitions to twelve."""


def fill(pen: TrackingProducer, count: int, *, keys: int = KEYS) -> None:
    """Write `count` records, cycling through the keys."""
    for number in range(count):
        pen.write(b"customer-%d" % (number % keys), b"v" * 200)
    pen.flush()


def by_key(name: str, partitioner: str | None = "auto") -> TailSpec:
    return whole(name, filter=Filter((KeyIs(WANTED),)), partitioner=partitioner)


def found(cluster: Sandbox, spec: TailSpec) -> tuple[list[Sent], Any]:
    view = read(cluster, spec)
    return sorted(as_sent(record) for record in view.window), view


def of_key(*sent: Sequence[Sent]) -> list[Sent]:
    return sorted(one for part in sent for one in part if one.key == WANTED)


@pytest.mark.parametrize(
    "partitioner",
    [
        "murmur2_random",
        pytest.param("consistent_random", marks=pytest.mark.extended),
        pytest.param("fnv1a_random", marks=pytest.mark.extended),
    ],
)
def test_key_search_with_an_inferred_partitioner_reads_only_the_partition_that_the_key_hashes_to(
    cluster: Sandbox, new_topic: Callable[..., str], partitioner: str
) -> None:
    name = new_topic(12, 1)
    pen = TrackingProducer(
        cluster.bootstrap_servers, name, **{"partitioner": partitioner, "batch.size": 8_192, "linger.ms": 50}
    )
    fill(pen, 50_000, keys=5_000)
    records, view = found(cluster, by_key(name))
    everything, scan = found(cluster, by_key(name, None))
    assert records == everything == of_key(pen.sent)
    assert len(records) == 10
    assert view.partitions_read == (records[0].partition,)
    assert view.evidence.partition == records[0].partition
    assert view.evidence.samples >= 100
    assert not view.is_complete
    expected = {"murmur2_random": "murmur2", "consistent_random": "crc32"}.get(partitioner)
    assert expected is None or view.evidence.partitioner == expected
    assert (scan.is_complete, scan.partitions_read) == (True, tuple(range(12)))
    # The partition has about a twelfth of the bytes. The samples take 1%, and up to four batches more.
    assert view.counts.bytes * 10 <= scan.counts.bytes, (view.counts.bytes, scan.counts.bytes)


def test_key_search_reads_all_partitions_if_samples_show_a_second_partitioner(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(12, 1)
    most = TrackingProducer(cluster.bootstrap_servers, name)
    fill(most, 9_000)
    others = TrackingProducer(cluster.bootstrap_servers, name, partitioner="consistent_random")
    fill(others, 1_000)
    records, view = found(cluster, by_key(name))
    assert records == of_key(most.sent, others.sent)
    assert view.is_complete
    assert view.evidence.partitioner is None
    assert "murmur2 matches" in (view.evidence.why_all or "")


def test_key_search_reads_all_partitions_if_some_older_records_used_another_partitioner(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(4, 1)
    most = TrackingProducer(cluster.bootstrap_servers, name)
    fill(most, 6_000)
    others = TrackingProducer(cluster.bootstrap_servers, name, partitioner="consistent_random")
    fill(others, 1_500)
    fill(most, 6_000)
    records, view = found(cluster, by_key(name))
    assert records == of_key(most.sent, others.sent)
    assert view.is_complete
    assert view.partitions_read == (0, 1, 2, 3)
    assert "several partitioners" in (view.evidence.why_all or "")


def test_key_search_reads_all_partitions_if_the_partition_count_was_increased_earlier(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(6, 1)
    before = TrackingProducer(cluster.bootstrap_servers, name)
    fill(before, 3_000)
    expand(cluster, name, 12)
    after = TrackingProducer(cluster.bootstrap_servers, name)
    fill(after, 3_000)
    records, view = found(cluster, by_key(name))
    assert records == of_key(before.sent, after.sent)
    assert len({one.partition for one in records}) == 2
    assert view.is_complete
    assert "an earlier count of 6 partitions, so partitions were added" in (view.evidence.why_all or "")


@pytest.mark.extended
def test_running_tail_also_reads_partitions_that_are_added_to_the_topic(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(2, 1)
    before = TrackingProducer(cluster.bootstrap_servers, name)
    fill(before, 500)
    with Watched(cluster, TailSpec(name, EARLIEST)) as watched:
        watched.wait(lambda view: view.counts.matched == 500)
        expand(cluster, name, 5)
        after = TrackingProducer(cluster.bootstrap_servers, name)
        fill(after, 500)
        assert_same(watched.wait(lambda view: view.counts.matched == 1_000), [*before.sent, *after.sent])
        assert len({one.partition for one in after.sent}) == 5


@pytest.mark.extended
def test_running_key_search_widens_to_all_partitions_when_partitions_are_added(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(6, 1)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    fill(pen, 6_000)
    spec = TailSpec(name, EARLIEST, Filter((KeyIs(WANTED),)), partitioner="auto")
    with Watched(cluster, spec) as watched:
        watched.wait(lambda view: view.state is TailState.WAITING and view.counts.matched == 12)
        assert watched.view.evidence.partition == partition_for_key("murmur2", WANTED, 6)
        expand(cluster, name, 12)
        late = TrackingProducer(cluster.bootstrap_servers, name)
        fill(late, 3_000)
        view = watched.wait(lambda view: view.counts.matched == 18 and len(view.places) == 12)
        assert sorted(map(as_sent, view.window)) == of_key(pen.sent, late.sent)
        assert (view.is_complete, len(view.places)) == (True, 12)
        assert "partition count increased" in (view.evidence.why_all or "")
        assert any("The partition count increased from 6 to 12." in note for note in view.notes)
        watched.tail.want(replace(watched.tail.spec, filter=parse_filter("", 0)))
        watched.tail.want(watched.tail.spec.beginning_at(EARLIEST))
        watched.wait(lambda view: view.counts.matched == 9_000)


def test_running_key_search_switches_partitions_when_the_searched_key_is_changed(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(6, 1)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    fill(pen, 6_000)
    spec = TailSpec(name, EARLIEST, Filter((KeyIs(WANTED),)), partitioner="auto")
    with Watched(cluster, spec) as watched:
        watched.wait(lambda view: view.counts.matched == 12)
        other = b"customer-3" if WANTED != b"customer-3" else b"customer-4"
        watched.tail.want(replace(watched.tail.spec, filter=Filter((KeyIs(other),))))
        view = watched.wait(lambda view: view.counts.matched == 12 and view.filter_revision == 1)
        assert view.partitions_read == (partition_for_key("murmur2", other, 6),)
        assert {record.key for record in view.window} == {other}
        watched.tail.want(replace(watched.tail.spec, partitioner=None))
        view = watched.wait(lambda view: view.is_complete and view.counts.behind == 0)
        assert view.evidence.partitioner == "murmur2"
        assert view.counts.matched == 12


def expand(cluster: Sandbox, name: str, count: int) -> None:
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})
    admin.create_partitions([NewPartitions(name, count)])[name].result(SERVER_PATIENCE_S)
    Librdkafka(cluster.bootstrap_servers).wait_for_leaders(name, count)
