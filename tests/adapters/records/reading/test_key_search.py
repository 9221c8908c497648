"""A key search reads the key's partition first, and then the others, unless a partitioner excludes them."""

import asyncio
from collections import defaultdict
from dataclasses import replace

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.partitioning.partitioners import partition_for_key
from ktui.adapters.records.reading.start import start_tail, stream_tail
from ktui.adapters.records.tail_snapshot import TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.tui.lists import search_messages
from tests.support.clusters.simulated.partition import NOW_MS
from tests.support.clusters.simulated.presets import TwoBrokerCluster

pytestmark = pytest.mark.slow

KEY = b"c43"
PARTITIONS = 4
OWN = partition_for_key("murmur2", KEY, PARTITIONS)
OTHER = partition_for_key("crc32", KEY, PARTITIONS)
SEARCH = TailSpec("orders", EARLIEST, parse_filter("key=c43", 0), follows=False, bytes_per_s=None)
LIMITED = replace(SEARCH, follows=True, bytes_per_s=20_000)


def mixed_topic() -> TwoBrokerCluster:
    """Another partitioner has written the key's oldest record, where no sample sees it."""
    cluster = TwoBrokerCluster()
    logs = cluster.create("orders", PARTITIONS)
    by_partition = defaultdict(list)
    for key in (b"k%d" % number for number in range(400)):
        by_partition[partition_for_key("murmur2", key, PARTITIONS)].append((key, bytes(50)))
    for turn in range(20):
        for partition, records in by_partition.items():
            logs[partition].append(records)
        if turn == 10:
            logs[OTHER].append([(KEY, b"stray")], timestamp=NOW_MS)
        if turn == 15:
            logs[OWN].append([(KEY, b"own")])
    return cluster


async def read(
    spec: TailSpec, cluster: TwoBrokerCluster | None = None
) -> tuple[list[bytes | None], TailSnapshot]:
    async with stream_tail(cluster or mixed_topic(), spec) as (engine, records):
        values = [record.value async for batch in records for record in batch]
    return values, engine.state.view()


async def until(condition) -> None:
    async with asyncio.timeout(120):
        while not condition():  # noqa: ASYNC110 - the tail publishes no event
            await asyncio.sleep(0.05)


async def test_record_of_another_partitioner_is_found_after_those_of_the_own_partition():
    values, view = await read(SEARCH)
    assert (values, view.is_complete, view.evidence.partition) == ([b"own", b"stray"], True, OWN)
    assert "may be out of timestamp order" in view.notes[0]


async def test_first_match_does_not_wait_for_the_other_partitions():
    values, view = await read(replace(SEARCH, max_records=1, bytes_per_s=20_000))
    assert (values, [place.partition for place in view.places if place.seen]) == ([b"own"], [OWN])


@pytest.mark.parametrize(
    ("partitioner", "partition", "value"),
    [("auto", OWN, b"own"), ("murmur2", OWN, b"own"), ("crc32", OTHER, b"stray")],
)
async def test_partitioner_reads_one_partition(partitioner, partition, value):
    values, view = await read(replace(SEARCH, partitioner=partitioner))
    assert (values, view.partitions_read) == ([value], (partition,))
    assert any("Some sampled keys" in note for note in view.notes) == (partitioner == "crc32")


async def test_other_partitions_are_searched_if_the_own_partition_has_no_leader():
    cluster = mixed_topic()
    cluster.topics["orders"][OWN].leader = -1
    values, view = await read(SEARCH, cluster)
    assert (values, view.account.gaps[0].partitions) == ([b"stray"], (OWN,))


async def test_new_record_of_the_key_overtakes_the_backlog_of_the_other_partitions(monkeypatch):
    cluster = mixed_topic()
    views = []
    tail = await start_tail(cluster, LIMITED, views.append)
    await until(lambda: tail.view.counts.matched and tail.view.key_coverage.others.done)
    cluster.topics["orders"][OWN].append([(KEY, b"new")])
    await until(lambda: tail.view.counts.matched == 3)
    tail.stop()
    assert [record.value for record in tail.view.window] == [b"own", b"new", b"stray"]
    progress = [text for view in views if (text := search_messages.describe_search_progress(view))]
    assert progress[0] == "key's partition 0% read"
    assert progress[-1].startswith("key's partition read, others ")
    assert not any(map(search_messages.describe_other_partitions, views))
    monkeypatch.setattr(search_messages, "_LARGE_BYTES", 300_000)
    assert "--partitioner auto" in str(search_messages.describe_other_partitions(views[-1]))


async def test_running_search_switches_between_one_partition_and_all():
    tail = await start_tail(mixed_topic(), replace(SEARCH, follows=True, partitioner="auto"))
    await until(lambda: tail.view.state is TailState.WAITING)
    assert (tail.view.counts.matched, tail.view.partitions_read) == (1, (OWN,))
    tail.want(replace(tail.spec, partitioner=None))
    await until(lambda: tail.view.is_complete)
    assert tail.view.counts.matched == 2
    tail.want(replace(tail.spec, partitioner="auto"))
    await until(lambda: tail.view.partitions_read == (OWN,))
    tail.stop()
