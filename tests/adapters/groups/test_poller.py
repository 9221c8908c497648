"""Polling of stub coordinators: which requests go where, and the effect of a hung coordinator."""

import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import Fetcher
from ktui.adapters.cluster.model import NO_BROKER, ReadFailure
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups import group_lists, lag, oneshot, schedule
from ktui.adapters.groups import poller as watch_module
from ktui.adapters.groups.first_read import unread_groups
from ktui.adapters.groups.jobs import CoordinatorJob, JobKind
from ktui.adapters.groups.model import GroupListing, GroupType
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.reading import read_groups
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest, GroupsSnapshot
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import running
from tests.adapters.groups import coordinators
from tests.adapters.groups.coordinators import (
    DESCRIBE,
    FETCH,
    LAG,
    LIST,
    LIST_OFFSETS,
    NO_TAGS,
    OFFSET_FETCH,
    TOPIC,
    Coordinator,
    pool_of,
    snapshot_of,
)
from tests.adapters.groups.poller_helpers import until, watching
from tests.support.clusters.responding_link import RespondingLink
from tests.support.patience import PATIENCE_S


def names(first: int, count: int) -> list[str]:
    return [f"group-{number:05d}" for number in range(first, first + count)]


@pytest.mark.slow
async def test_first_read_continues_from_the_list_to_a_limited_number_of_groups() -> None:
    one = Coordinator(names(0, 150))
    two = Coordinator(names(150, 150))
    async with watching(one, two) as watch:
        watch.set_interest(unread_groups(watch.view))
        await until(lambda: unread_groups(watch.view).is_nothing)
        assert len({*one.fetched, *two.fetched}) == 200


@pytest.mark.slow
async def test_group_poller_describes_only_the_visible_groups() -> None:
    one = Coordinator(names(0, 5_000))
    two = Coordinator(names(5_000, 5_000))
    async with watching(one, two) as watch:
        await asyncio.sleep(0)
        assert (one.keys(), two.keys()) == ([], [])
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: watch.view.is_listed)
        assert len(watch.view.listed) == 10_000
        assert (one.keys(), two.keys()) == ([LIST], [LIST])
        page = frozenset(names(4_990, 20))
        watch.set_interest(GroupInterest(has_list=True, groups=page))
        await until(lambda: {n for n, d in watch.view.details.items() if d.lag == LAG} == page)
        for coordinator in (one, two):
            mine = sorted(page & set(coordinator.names))
            assert sorted(coordinator.described) == sorted(coordinator.fetched) == mine
            assert coordinator.keys().count(DESCRIBE) == coordinator.keys().count(OFFSET_FETCH) == 1
        # Scrolling down requests only the newly visible row.
        watch.set_interest(GroupInterest(has_list=True, groups=frozenset(names(4_991, 20))))
        await until(lambda: "group-05010" in watch.view.details)
        assert two.described["group-05010"] == 1
        assert set(one.described.values()) == set(two.described.values()) == {1}


@pytest.mark.slow
async def test_group_poller_publishes_the_group_list_and_then_the_lag_of_each_group() -> None:
    snapshots: list[GroupsSnapshot] = []
    async with watching(
        Coordinator(names(0, 3)), Coordinator(names(3, 3)), on_view=snapshots.append
    ) as watch:
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: bool(snapshots) and len(snapshots[-1].listed) == 6)
        watch.set_interest(GroupInterest(True, frozenset(names(0, 6))))
        await until(lambda: [detail.lag for detail in snapshots[-1].details.values()] == [LAG] * 6)


async def test_group_poller_sends_no_requests_while_no_group_data_is_needed() -> None:
    coordinator = Coordinator(names(0, 3))
    async with watching(coordinator) as watch:
        watch.set_interest(GroupInterest(True, frozenset(names(0, 3))))
        await until(lambda: len(watch.view.details) == 3)
        watch.set_interest(NO_INTEREST)
        watch.refresh()
        await asyncio.sleep(3 * watch_module.STEP_S)
        request_count = len(coordinator.received)
        await asyncio.sleep(3 * watch_module.STEP_S)
        assert len(coordinator.received) == request_count


async def test_groups_are_listed_again_as_soon_as_the_cluster_is_reachable(monkeypatch) -> None:
    monkeypatch.setattr(watch_module, "LIST_INTERVAL_S", 3_600.0)
    coordinator = Coordinator(names(0, 2))
    async with watching(coordinator) as watch:
        healthy = watch.snapshot()
        outage = replace(healthy, faults=(ReadFailure(*NO_BROKER, "refused", 0.0, blocks=True),))
        watch.snapshot = lambda: outage
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: watch.view.is_listed)
        assert coordinator.keys() == [LIST]
        watch.snapshot = lambda: healthy
        await until(lambda: coordinator.keys() == [LIST, LIST])


@pytest.mark.slow
async def test_a_coordinator_that_hangs_delays_only_its_own_groups(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watch_module, "RESPONSE_TIMEOUT_S", 0.5)
    monkeypatch.setattr(watch_module, "LIST_INTERVAL_S", 0.5)
    one = Coordinator(names(0, 2))
    two = Coordinator(names(2, 2))
    two.is_hung = True
    async with watching(one, two) as watch:
        watch.set_interest(GroupInterest(True, frozenset(names(0, 4))))
        await until(lambda: len(watch.view.details) == 2)
        assert [group.name for group in watch.view.listed] == names(0, 2)
        await until(lambda: watch.view.is_listed)
        (fault,) = watch.view.faults
        assert (fault.what, fault.where) == ("list of groups", "broker 2")
        assert watch.view.stale_coordinators == {2}
        two.is_hung = False
        watch.refresh()
        await until(lambda: len(watch.view.details) == 4 and not watch.view.faults)


@pytest.mark.slow
async def test_group_keeps_its_last_known_lag_after_a_not_coordinator_error() -> None:
    coordinator = Coordinator(["g"])
    async with watching(coordinator) as watch:
        watch.set_interest(GroupInterest(True, frozenset({"g"})))
        await until(lambda: "g" in watch.view.details and watch.view.details["g"].lag == LAG)
        moved = [{"group_id": "g", "error_code": ErrorCode.NOT_COORDINATOR}]
        coordinator.responses[DESCRIBE] = NO_TAGS + response(DESCRIBE, 5, {"groups": moved})
        coordinator.responses[OFFSET_FETCH] = NO_TAGS + response(OFFSET_FETCH, 8, {"groups": moved})
        request_count = coordinator.keys().count(LIST)
        watch.refresh()
        await until(lambda: coordinator.keys().count(LIST) > request_count + 1)
        assert (watch.view.details["g"].lag, watch.view.details["g"].reason) == (LAG, None)


@pytest.mark.slow
async def test_group_stays_listed_while_its_coordinator_changes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module in (group_lists, watch_module):
        monkeypatch.setattr(module, "COORDINATOR_SETTLE_S", 0.05)
    monkeypatch.setattr(watch_module, "RESPONSE_TIMEOUT_S", 0.5)
    one = Coordinator(["g"])
    two = Coordinator([])
    three = Coordinator([])
    snapshots: list[GroupsSnapshot] = []
    async with watching(one, two, three, on_view=snapshots.append) as watch:
        watch.set_interest(GroupInterest(True, frozenset({"g"})))
        await until(lambda: "g" in watch.view.details and watch.view.details["g"].lag == LAG)
        await until(lambda: watch.view.is_listed)
        snapshots.clear()
        three.is_hung = True  # It loads its groups.
        there = snapshot_of({2: two.address, 3: three.address}, leader=2)
        watch.snapshot = lambda: there
        watch.refresh()
        await until(lambda: watch.view.stale_coordinators == {1} and two.keys().count(LIST) > 2)
        three.responses[LIST] = Coordinator(["g"]).responses[LIST]
        three.is_hung = False
        await until(lambda: watch.view.by_name["g"].coordinator == 3)
        assert [view for view in snapshots if "g" not in view.by_name or "g" not in view.details] == []


@pytest.mark.slow
@pytest.mark.parametrize("most_partitions", [5_000, 9])
async def test_off_screen_groups_are_polled_in_the_background(
    monkeypatch: pytest.MonkeyPatch, most_partitions: int
) -> None:
    """Large groups are polled in smaller batches."""
    monkeypatch.setattr(watch_module, "MAX_PARTITIONS_PER_REQUEST", most_partitions)
    monkeypatch.setattr(schedule, "START_S", 0.0)
    monkeypatch.setattr(watch_module, "RESPONSE_TIMEOUT_S", 0.5)
    monkeypatch.setattr(watch_module, "IDLE_STEP_S", 0.05)
    for name in ("MIN_CYCLE_S", "PRIORITY_CYCLE_S"):
        monkeypatch.setattr(watch_module, name, 3_600.0)
    one = Coordinator(names(0, 120))
    two = Coordinator(names(120, 3))
    async with watching(one, two) as watch:
        await until(lambda: len(watch.view.details) == 123)
        assert {detail.lag for detail in watch.view.details.values()} == {LAG}
        assert {detail.behind_s for detail in watch.view.details.values()} == {None}
        api_keys = [*one.keys(), *two.keys()]
        assert DESCRIBE not in api_keys
        assert FETCH not in api_keys
        assert api_keys.count(OFFSET_FETCH) == 3
        assert api_keys.count(LIST_OFFSETS) == (6 if most_partitions > 9 else 84)


@pytest.mark.slow
async def test_stalled_off_screen_group_is_described_only_if_it_has_members(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Its members and time lag are read. An empty group is not described."""
    monkeypatch.setattr(schedule, "START_S", 0.0)
    monkeypatch.setattr(lag, "MIN_WINDOW_S", 0.05)
    for name in ("MIN_CYCLE_S", "PRIORITY_CYCLE_S", "IDLE_STEP_S"):
        monkeypatch.setattr(watch_module, name, 0.1)
    coordinator = Coordinator(["left", "read"])
    groups = [
        {"group_id": name, "protocol_type": "consumer", "group_state": state, "group_type": "classic"}
        for name, state in (("left", "Empty"), ("read", "Stable"))
    ]
    coordinator.responses[LIST] = lambda request: NO_TAGS + response(LIST, 5, {"groups": groups})
    async with watching(coordinator) as watch:
        await until(
            lambda: "read" in watch.view.details and watch.view.details["read"].description is not None
        )
        await until(lambda: watch.view.details["read"].behind_s is not None)
        assert set(coordinator.described) == {"read"}
        groups.append({**groups[0], "group_id": "new"})
        await until(lambda: "new" in watch.view.details)


@pytest.mark.slow
async def test_lag_is_unknown_while_a_leader_returns_no_end_offsets(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def silent(*_: object) -> None:
        raise NoResponseError("broker 1 did not answer")

    async with watching(Coordinator(["g"])) as watch:
        watch.set_interest(GroupInterest(True, frozenset({"g"})))
        await until(lambda: "g" in watch.view.details and watch.view.details["g"].lag == LAG)
        monkeypatch.setattr(watch_module, "fetch_lagging_ranges", silent)
        watch.refresh()
        await until(lambda: bool(watch.view.faults))
        # If other writes are queued, the last of them publishes the lag.
        await until(lambda: watch.view.details["g"].lag is None)


@pytest.mark.slow
async def test_the_consumers_of_a_topic_are_found_among_many_groups() -> None:
    readers = frozenset(names(150, 3))
    one = Coordinator(names(0, 250), readers=readers)
    two = Coordinator(names(250, 10), readers=frozenset())
    async with watching(one, two) as watch:
        watch.set_interest(GroupInterest(has_list=True, topic=TOPIC))
        await until(lambda: watch.view.readers is not None and watch.view.readers.is_complete)
        found = watch.view.readers
        assert found is not None
        assert (found.names, found.checked, found.of) == (readers, 260, 260)
        assert one.keys().count(OFFSET_FETCH) == 3
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: watch.view.readers is None)


@pytest.mark.slow
async def test_group_reader_returns_the_groups_of_all_reachable_coordinators_and_their_lag() -> None:
    readers = frozenset(names(1, 2))
    one = Coordinator(names(0, 3), readers=readers)
    two = Coordinator(names(3, 2), readers=frozenset())
    async with running(one, two):
        brokers = {1: one.address, 2: two.address}
        pool = pool_of(brokers)
        reader = GroupReader(pool, snapshot_of(brokers), timeout_s=5)
        groups = await reader.list_all()
        assert list(groups) == names(0, 5)
        details = await reader.details([groups[name] for name in names(1, 2)])
        assert {name: detail.lag for name, detail in details.items()} == dict.fromkeys(names(1, 2), LAG)
        await two.stop()
        assert list(await reader.list_all()) == names(0, 3)
        assert [fault.where for fault in reader.faults] == ["broker 2"]
        await pool.close()


@pytest.mark.slow
async def test_time_lag_is_read_only_for_the_groups_with_the_most_lag(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(oneshot, "MAX_TIME_LAG_GROUPS", 2)
    one = Coordinator(names(0, 5))
    async with running(one):
        brokers = {1: one.address}
        pool = pool_of(brokers)
        reader = GroupReader(pool, snapshot_of(brokers), timeout_s=5)
        details = await reader.details(list((await reader.list_all()).values()))
        assert sum(detail.behind_s is not None for detail in details.values()) == 2
        assert {(detail.lag, detail.lost) for detail in details.values()} == {(LAG, 0)}
        await pool.close()


async def test_earlier_group_request_failures_are_cleared_when_the_broker_recovers() -> None:
    async with watching(Coordinator(names(0, 1)), Coordinator([])) as watch:
        for kind in (JobKind.GROUPS, JobKind.ENDS, JobKind.RECORDS, JobKind.READERS):
            watch._handle_job_failed(CoordinatorJob(kind, 2), "connection refused")
        assert len(watch.view.faults) == 4
        watch.set_interest(GroupInterest(has_list=True, groups=frozenset(names(0, 1))))
        await until(lambda: watch.view.is_listed)
        await until(lambda: watch.view.faults == ())


async def test_streams_member_assignment_omits_partitions_that_do_not_exist() -> None:
    tasks = {"active_tasks": [{"subtopology_id": "0", "partitions": list(range(5))}]}
    tasks |= {"standby_tasks": [], "warmup_tasks": []}
    members = [{"member_id": "m", "client_id": "app", "assignment": tasks, "target_assignment": tasks}]
    topology = {"epoch": 1, "subtopologies": [{"subtopology_id": "0", "source_topics": [TOPIC, "unseen"]}]}
    group = {"group_id": "g", "group_state": "Stable", "members": members, "topology": topology}
    link = RespondingLink({
        ApiKey.STREAMS_GROUP_DESCRIBE: lambda _: {"groups": [group]},
        ApiKey.OFFSET_FETCH: lambda _: {"groups": [{"group_id": "g", "topics": []}]},
    })  # fmt: skip
    listed = GroupListing("g", 1, GroupType.STREAMS, "streams", "Stable")
    seen = (await read_groups(link, [listed], snapshot_of({}).topics))["g"].seen
    assert seen is not None
    assert seen.members[0].assigned == {TOPIC: (0, 1, 2), "unseen": (0, 1, 2, 3, 4)}


@pytest.mark.slow
async def test_groups_of_different_coordinators_share_their_list_offsets_requests(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watch_module, "MAX_HOLD_S", PATIENCE_S)
    coordinators = [Coordinator(names(3 * number, 3)) for number in range(3)]
    views: list[GroupsSnapshot] = []
    async with watching(*coordinators, on_view=views.append) as watch:
        watch.cycle_s = 1e9
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: watch.view.is_listed)
        watch.set_interest(GroupInterest(True, frozenset(names(0, 9))))
        await until(lambda: bool(views[-1].details))
    first = next(view for view in views if view.details)
    assert [(detail.lag, detail.behind_s is None) for detail in first.details.values()] == [(LAG, False)] * 9
    assert coordinators[0].keys().count(LIST_OFFSETS) == 2  # end and start offsets


@pytest.mark.slow
async def test_group_poll_results_are_published_without_waiting_for_a_hung_coordinator(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watch_module, "RESPONSE_TIMEOUT_S", 10 * PATIENCE_S)
    healthy = Coordinator(names(0, 3))
    hung = Coordinator(names(3, 3))
    hung.responses[DESCRIBE] = lambda _: None
    views = [GroupsSnapshot()]
    async with watching(healthy, hung, on_view=views.append) as watch:
        watch.cycle_s = 1e9
        watch.set_interest(GroupInterest(True, frozenset(names(0, 6))))
        await until(lambda: [detail.lag for detail in views[-1].details.values()] == [LAG] * 3)
        assert hung.keys().count(DESCRIBE) == 1
        assert not views[-1].faults


async def test_background_poll_describes_a_stable_group_only_if_it_has_no_committed_offsets(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    listed = coordinators._listed
    monkeypatch.setattr(coordinators, "_listed", lambda name: listed(name) | {"group_state": "Stable"})
    coordinator = Coordinator(["committed", "new"], readers=frozenset({"committed"}))
    async with watching(coordinator) as watch:
        watch.set_interest(GroupInterest(has_list=True))
        await until(lambda: watch.view.is_listed)
        await watch._poll_background_groups(1, list(watch.view.listed), watch.rounds)
        assert watch.view.details["new"].partitions is not None
        assert coordinator.described["committed"] == 0


@pytest.mark.slow
async def test_background_polls_continue_while_a_fetch_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(schedule, "START_S", 0.0)
    monkeypatch.setattr(lag, "MIN_WINDOW_S", 0.05)
    for name in ("MIN_CYCLE_S", "PRIORITY_CYCLE_S", "IDLE_STEP_S"):
        monkeypatch.setattr(watch_module, name, 0.1)
    is_waiting = asyncio.Event()

    async def wait_forever(*_: object) -> None:
        is_waiting.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(Fetcher, "fetch", wait_forever)
    coordinator = Coordinator(["g"])
    async with watching(coordinator):
        await until(is_waiting.is_set)
        polls = coordinator.fetched["g"]
        await until(lambda: coordinator.fetched["g"] >= polls + 3)
