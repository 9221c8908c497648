"""A tail reads from the current leaders whichever broker it starts from, and says when it cannot be sure."""

import asyncio

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.records.account import GapKind
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.search.start import open_search
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.virtual_time import run_virtual

WHOLE = TailSpec("t", EARLIEST, follows=False)


def write(log, *numbers):
    log.append([(b"k", b"%d" % number) for number in numbers])


def values(records):
    return sorted(int(record.value) for record in records)


@pytest.fixture
def cluster():
    cluster = SimulatedCluster()
    write(cluster.create("t")[0], 0, 1, 2)
    return cluster


@pytest.fixture
def read(cluster, monkeypatch):
    """Run a tail for some virtual seconds, with an action after the first one, and return all its snapshots."""

    async def run(spec, seconds, action):
        views = []
        async with cluster.connected():
            await start_tail(cluster, spec, views.append)
            await asyncio.sleep(1)
            action()
            await asyncio.sleep(seconds - 1)
            return list(views)

    return lambda spec, seconds=2, action=lambda: None: run_virtual(run(spec, seconds, action), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(("start", "expected"), [(EARLIEST, [0, 1, 2, 3, 4, 5]), (LastRecords(1), [4, 5])])
def test_tail_through_a_stale_broker_reads_the_new_leader_and_the_added_partition(
    cluster, read, start, expected
):
    cluster.cut_off(1)
    cluster.topics["t"].append(SimulatedPartition(leader=2))
    write(cluster.topics["t"][0], 3, 4)
    write(cluster.topics["t"][1], 5)
    view = read(TailSpec("t", start, follows=False))[-1]
    assert (values(view.window), view.is_complete, view.account.is_confirmed) == (expected, True, True)
    assert ["broker 1" in note for note in view.notes] == [True]


@pytest.mark.slow
def test_topic_that_is_empty_only_on_a_stale_broker_never_looks_read_through(cluster, read):
    (log,) = cluster.create("t")
    cluster.cut_off(1)
    write(log, 7)
    assert {tuple(values(view.window)) for view in read(WHOLE) if view.is_read_through} == {(7,)}


@pytest.mark.slow
@pytest.mark.parametrize("cut", [(1,), (1, 2), (1, 3)])
def test_following_tail_leaves_a_leader_that_is_cut_off(cluster, read, cut):
    def cut_and_write():
        cluster.cut_off(*cut)
        write(cluster.topics["t"][0], 3)

    assert values(read(TailSpec("t", EARLIEST), 15, cut_and_write)[-1].window) == [0, 1, 2, 3]


@pytest.mark.slow
@pytest.mark.parametrize(("fate", "notes"), [("unreachable", 0), ("hung", 1), (None, 1)])
def test_following_tail_names_a_stale_broker_unless_it_was_shutting_down(cluster, read, fate, notes):
    async def stop_after_one_stale_response():
        cluster.log.clear()
        while (1, ApiKey.METADATA) not in cluster.received:  # noqa: ASYNC110
            await asyncio.sleep(0.02)
        if fate:
            getattr(cluster, fate).add(1)

    def fence():
        cluster.cut_off(1)
        write(cluster.topics["t"][0], 3)
        tasks.append(asyncio.create_task(stop_after_one_stale_response()))

    tasks = []
    view = read(TailSpec("t", EARLIEST), 30, fence)[-1]
    assert tasks[0].result() is None
    assert (values(view.window), view.account.gaps, len(view.notes)) == ([0, 1, 2, 3], (), notes)


@pytest.mark.slow
def test_following_tail_reports_a_topic_that_only_its_stale_leader_still_serves(cluster, read):
    def cut_and_delete():
        cluster.cut_off(1)
        cluster.topics.clear()

    view = read(TailSpec("t", EARLIEST), 10, cut_and_delete)[-1]
    assert [gap.kind for gap in view.account.gaps] == [GapKind.UNAVAILABLE]


@pytest.mark.slow
def test_following_tail_asks_one_witness_at_each_refresh_in_turn(cluster, read):
    read(TailSpec("t", EARLIEST), 22, cluster.log.clear)
    asked = sorted(broker for broker, api in cluster.received if api == ApiKey.METADATA)
    assert asked == [1, 1, 1, 1, 2, 2, 3, 3]


@pytest.mark.parametrize("fault", ["hung", "unreachable"])
@pytest.mark.parametrize(("silent", "notes"), [({3}, 0), ({2, 3}, 1)], ids=["bystander", "port-forward"])
def test_tail_stays_complete_without_its_witnesses(cluster, read, fault, silent, notes):
    setattr(cluster, fault, silent)
    view = read(WHOLE)[-1]
    assert (values(view.window), view.stopped, view.account.gaps) == ([0, 1, 2], StopReason.END, ())
    assert (len(view.notes), view.account.is_confirmed) == (notes, not notes)


@pytest.mark.slow
def test_tail_is_incomplete_while_registered_brokers_disagree_on_the_topic_id(cluster, read):
    cluster.freeze(1)
    cluster.freeze(2)
    cluster.create("t")
    view = read(WHOLE)[-1]
    assert ([gap.kind for gap in view.account.gaps], view.is_complete) == ([GapKind.METADATA_DISPUTED], False)


@pytest.mark.slow
@pytest.mark.parametrize("topics", ["t*", "t,t2"])
def test_search_through_a_stale_broker_includes_a_new_topic(cluster, monkeypatch, topics):
    cluster.cut_off(1)
    (log,) = cluster.create("t2")
    log.leader = 2
    write(log, 3)

    async def search():
        spec = TailSpec(topics, EARLIEST, follows=False)
        async with cluster.connected(), open_search(cluster, spec) as (_, batches):
            return values([record async for batch in batches for record in batch])

    assert run_virtual(search(), monkeypatch) == [0, 1, 2, 3]


@pytest.mark.slow
def test_following_tail_keeps_its_topic_when_only_a_stale_broker_with_an_older_one_responds(cluster, read):
    cluster.cut_off(1)
    cluster.create("t")[0].leader = 2
    view = read(TailSpec("t", EARLIEST), 20, lambda: cluster.unreachable.update((2, 3)))[-1]
    assert view.stopped is None
    assert {gap.kind for gap in view.account.gaps} == {GapKind.UNAVAILABLE, GapKind.METADATA_DISPUTED}


@pytest.mark.slow
def test_following_tail_does_not_return_to_a_stale_leader_while_the_other_brokers_are_unreachable(
    cluster, read
):
    cluster.cut_off(1)
    write(cluster.topics["t"][0], 3, 4)

    def lose_the_others_for_a_while():
        cluster.unreachable.update((2, 3))
        asyncio.get_running_loop().call_later(12, cluster.unreachable.clear)

    view = read(TailSpec("t", EARLIEST), 40, lose_the_others_for_a_while)[-1]
    assert (values(view.window), view.account.gaps, len(view.notes)) == ([0, 1, 2, 3, 4], (), 1)


def test_the_override_trusts_one_broker_and_leaves_the_result_unconfirmed(cluster, read, monkeypatch):
    monkeypatch.setenv("KTUI_CONFIRM_METADATA", "0")
    cluster.freeze(1)
    cluster.freeze(2)
    cluster.create("t")
    view = read(WHOLE)[-1]
    assert (view.account.gaps, view.account.is_confirmed) == ((), False)
