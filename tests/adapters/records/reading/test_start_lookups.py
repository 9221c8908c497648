"""A tail starts without a hung leader, reports its partitions, and reads them once a leader responds."""

import asyncio
import time

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.records.account import GapKind
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.search.start import start_search
from ktui.adapters.records.tail_snapshot import StopReason, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LATEST, LastRecords, Since
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster():
    """Three leaders with three records each, whose timestamps alternate between the partitions."""
    cluster = SimulatedCluster()
    for index, log in enumerate(cluster.create("t", 3)):
        log.leader = index + 1
        log.append_at(10 + index, 20 + index, 30 + index)
    return cluster


@pytest.fixture
def run(cluster, monkeypatch):
    async def connected(scenario):
        async with cluster.connected(), asyncio.timeout(120):
            return await scenario

    return lambda scenario: run_virtual(connected(scenario), monkeypatch)


async def until(tail, condition):
    while True:
        if condition(tail.view):
            return tail.view
        await asyncio.sleep(0.05)


async def read_to_end(cluster, **options):
    tail = await start_tail(cluster, TailSpec("t", EARLIEST, follows=False, **options))
    return await until(tail, lambda view: view.stopped)


def offsets(view):
    return [[one.offset for one in view.window if one.partition == index] for index in range(3)]


def unavailable(view):
    return [index for gap in view.account.of_kind(GapKind.UNAVAILABLE) for index in gap.partitions]


def delay(cluster, api, seconds):
    """Make broker 3 respond late to one kind of request."""
    respond = cluster.respond

    async def respond_late(broker, key, request, timeout_s):
        await asyncio.sleep(seconds if (broker, key) == (3, api) else 0)
        return await respond(broker, key, request, timeout_s)

    cluster.respond = respond_late


@pytest.mark.parametrize(
    "recover", [SimulatedCluster.heal, lambda one: one.fence(3)], ids=["resumed", "fenced"]
)
@pytest.mark.parametrize("follows", [True, False])
@pytest.mark.parametrize(
    ("start", "expected"), [(EARLIEST, [0, 1, 2]), (LastRecords(1), [2]), (Since(20), [1, 2])]
)
def test_healthy_leaders_are_read_before_a_hung_one_times_out(
    cluster, run, start, expected, follows, recover
):
    async def scenario():
        cluster.hung = {3}
        tail = await start_tail(cluster, TailSpec("t", start, follows=follows))
        view = await until(tail, lambda view: offsets(view) == [expected, expected, []])
        assert (unavailable(view), view.is_complete, len(view.notes)) == ([], False, 1)
        assert unavailable(await until(tail, unavailable)) == [2]
        recover(cluster)
        view = await until(tail, lambda view: offsets(view)[2])
        assert (offsets(view), unavailable(view)) == ([expected] * 3, [])

    run(scenario())


def test_search_reads_healthy_leaders_before_a_hung_one_times_out(cluster, run):
    async def scenario():
        cluster.hung = {3}
        cluster.create("u")[0].leader = 3
        search = await start_search(cluster, TailSpec("t,u", EARLIEST), lambda _: None)
        view = await until(search, lambda view: len(view.window) == 6)
        assert (unavailable(view), view.is_complete) == ([], False)

    run(scenario())


@pytest.mark.parametrize(("handshake_s", "lookup_s"), [(0.6, 0), (1.5, 0), (1.5, 0.2), (0, 1), (0, 3)])
def test_records_written_once_the_tail_is_waiting_are_not_skipped(cluster, run, handshake_s, lookup_s):
    async def scenario():
        delay(cluster, ApiKey.API_VERSIONS, handshake_s)
        delay(cluster, ApiKey.LIST_OFFSETS, lookup_s)
        tail = await start_tail(cluster, TailSpec("t", LATEST))
        await until(tail, lambda view: view.state is TailState.WAITING)
        for log in cluster.topics["t"]:
            log.append_at(time.time_ns() // 1_000_000)
        await until(tail, lambda view: offsets(view) == [[3]] * 3)

    run(scenario())


@pytest.mark.parametrize(("limit", "reason", "count"), [(None, StopReason.FAILED, 6), (2, StopReason.MAX, 2)])
def test_bounded_tail_ends_incomplete_if_the_leader_stays_hung(cluster, run, limit, reason, count):
    cluster.hung = {3}
    view = run(read_to_end(cluster, max_records=limit))
    assert (view.stopped, len(view.window), unavailable(view)) == (reason, count, [2])


@pytest.mark.parametrize(("api", "limit"), [(ApiKey.LIST_OFFSETS, None), (ApiKey.API_VERSIONS, 9)])
def test_records_stay_in_order_behind_a_slow_leader(cluster, run, api, limit):
    delay(cluster, api, 1.0)
    view = run(read_to_end(cluster, max_records=limit))
    assert ([one.partition for one in view.window], view.notes) == ([0, 1, 2] * 3, ())


def test_records_stay_in_order_behind_a_leader_in_another_region(cluster, run, monkeypatch):
    dial = cluster._dial

    async def dial_far(found, progress):
        if found[0][1][1] == 3:
            await asyncio.sleep(0.15)
            progress.connect_s = 0.15
        return await dial(found, progress)

    monkeypatch.setattr(cluster, "_dial", dial_far)
    delay(cluster, ApiKey.API_VERSIONS, 0.45)
    view = run(read_to_end(cluster))
    assert ([one.partition for one in view.window], view.notes) == ([0, 1, 2] * 3, ())


@pytest.mark.parametrize(("handshake_s", "is_complete"), [(1.2, True), (3, False)], ids=["distant", "hung"])
def test_leader_that_is_only_distant_has_a_known_start(cluster, run, monkeypatch, handshake_s, is_complete):
    dial = cluster._dial

    async def dial_far(found, progress):
        if found[0][1][1] == 3:
            await asyncio.sleep(0.4)
            progress.connect_s = 0.4
        return await dial(found, progress)

    async def scenario():
        tail = await start_tail(cluster, TailSpec("t", LastRecords(1)))
        return await until(tail, lambda view: offsets(view) == [[2]] * 3)

    monkeypatch.setattr(cluster, "_dial", dial_far)
    delay(cluster, ApiKey.API_VERSIONS, handshake_s)
    assert run(scenario()).is_complete is is_complete


@pytest.mark.parametrize("back", [0, 2])
@pytest.mark.parametrize(
    ("before", "shown"),
    [("oo", ""), ("fo", ""), ("fo", "non"), ("ff" + "o" * 300, "n" * 150), ("fofo", "ffn"), ("", "ff")],
    ids=lambda ages: ages[:4],
)
def test_late_leader_replays_only_future_records_that_may_be_new(cluster, run, before, shown, back):
    """Each letter is a record whose timestamp is old, now or in the future."""

    async def scenario():
        log = cluster.topics["t"][2]
        now_ms = time.time_ns() // 1_000_000
        log.append_at(*({"o": 40, "n": now_ms, "f": now_ms + 1_800_000}[age] for age in before + shown))
        delay(cluster, ApiKey.API_VERSIONS, 3)
        tail = await start_tail(cluster, TailSpec("t", LastRecords(back) if back else LATEST))
        await until(tail, lambda view: view.places and view.places[2].start is not None)
        log.append_at(now_ms)
        last = 3 + len(before + shown)
        view = await until(tail, lambda view: last in offsets(view)[2])
        assert offsets(view)[2] == list(range(3 + len(before) - back, last + 1))
        assert any("old records" in note for note in view.notes) == shown.startswith("f")

    run(scenario())


def test_doubt_about_the_metadata_says_that_the_other_brokers_were_late(cluster, run):
    async def scenario():
        cluster.hung = {2, 3}
        tail = await start_tail(cluster, TailSpec("t", EARLIEST, follows=False))
        await until(tail, unavailable)
        cluster.heal()
        return await until(tail, lambda view: view.stopped)

    view = run(scenario())
    assert offsets(view) == [[0, 1, 2]] * 3
    assert view.doubt.reason.endswith("in time")
