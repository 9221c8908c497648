"""A group whose partition of `__consumer_offsets` is offline is unknown, not deleted."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.groups import group_lists
from ktui.adapters.groups import poller as watch_module
from ktui.adapters.groups.history.lag import GroupHistory
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.watch.alerts.causes import is_confirmed_recovered
from ktui.tui.cli.groups import history, opening, reading
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import running
from tests.adapters.groups.coordinators import LIST, NO_TAGS, Coordinator, pool_of, snapshot_of
from tests.adapters.groups.poller_helpers import until, watching
from tests.tui.builders import NOW, partition, small, topic
from tests.tui.group_builders import listed, view

STORED_OFFLINE = "b"
STORED_ONLINE = "a"


def with_offsets(snapshot: ClusterSnapshot, leader: int) -> ClusterSnapshot:
    """Add an offsets topic whose partition 0 has this leader."""
    assert [partition_of(name, 2) for name in (STORED_OFFLINE, STORED_ONLINE)] == [0, 1]
    offsets = topic(OFFSETS, [partition(0, (2,), leader=leader), partition(1, (1,))], is_internal=True)
    others = (one for one in snapshot.topics if one.name != OFFSETS)
    return replace(snapshot, topics=TopicMap.of([*others, offsets]))


def test_group_alert_does_not_resolve_while_its_offsets_partition_is_offline() -> None:
    """After a restart of the watcher the group is in no list at all."""
    snapshot = with_offsets(small(), -1)
    groups = view(listed("other"), details={})
    state = ClusterState(snapshot, groups=groups)
    assert not is_confirmed_recovered(ProblemKind.GROUP_BEHIND, STORED_OFFLINE, state, 1e6)
    assert is_confirmed_recovered(ProblemKind.GROUP_BEHIND, STORED_ONLINE, state, 1e6)


def test_group_health_is_unknown_while_an_offsets_partition_is_offline() -> None:
    watch = ProblemDetector()
    groups = view(listed("billing"))
    for leader, is_unknown in ((2, False), (-1, True), (2, False)):
        found = watch.check(with_offsets(small(), leader), groups, now=NOW)
        assert ("groups" in found.not_known) is is_unknown


@pytest.mark.slow
@pytest.mark.parametrize("cause", ["failed disk", "missing broker", "missing broker, hidden topic"])
async def test_group_stays_listed_as_stale_while_its_offsets_partition_is_offline(
    monkeypatch: pytest.MonkeyPatch, cause: str
) -> None:
    monkeypatch.setattr(watch_module, "LIST_INTERVAL_S", 0.0)
    monkeypatch.setattr(group_lists, "COORDINATOR_SETTLE_S", 0.0)
    monkeypatch.setattr(group_lists, "MOVE_TIMEOUT_S", 0.0)
    one = Coordinator([STORED_ONLINE])
    two = Coordinator([STORED_OFFLINE])
    async with watching(one, two) as watch:
        healthy = broken = watch.snapshot()
        watch.set_interest(GroupInterest(has_list=True, groups=frozenset({STORED_OFFLINE})))
        await until(lambda: watch.view.is_listed and STORED_OFFLINE in watch.view.details)
        if "missing" in cause:
            first, second = healthy.brokers
            broken = replace(healthy, brokers=(first, replace(second, state=BrokerState.MISSING)))
        broken = broken if "hidden" in cause else with_offsets(broken, -1)
        watch.snapshot = lambda: broken
        one.responses[LIST] = two.responses[LIST] = lambda request: (
            NO_TAGS + response(LIST, 5, {"groups": []})
        )
        lists = one.keys().count(LIST)
        await until(lambda: STORED_ONLINE not in watch.view.by_name and one.keys().count(LIST) > lists + 3)
        assert watch.view.details.keys() == {STORED_OFFLINE}
        assert watch.view.is_stale(watch.view.by_name[STORED_OFFLINE])
        watch.snapshot = lambda: with_offsets(healthy, 2)
        await until(lambda: not watch.view.by_name and not watch.view.faults)


async def test_group_list_command_reports_an_incomplete_list_while_an_offsets_partition_is_offline() -> None:
    broker = Coordinator([STORED_ONLINE])
    async with running(broker):
        pool = pool_of({1: broker.address})
        reader = GroupReader(pool, with_offsets(snapshot_of({1: broker.address}), -1), timeout_s=30)
        try:
            assert (await reader.list_all()).keys() == {STORED_ONLINE}
        finally:
            await pool.close()
    assert [fault.where for fault in reader.faults] == [OFFSETS]


@pytest.mark.parametrize(
    ("names", "code"),
    [([STORED_ONLINE], 0), (["c"], 1), ([STORED_OFFLINE], 2), ([STORED_ONLINE, STORED_OFFLINE], 2)],
    ids=["online", "absent", "offline", "online and offline"],
)
async def test_describing_a_group_exits_2_if_its_offsets_partition_is_offline(
    monkeypatch: pytest.MonkeyPatch, names: list[str], code: int
) -> None:
    broker = Coordinator([STORED_ONLINE])
    async with running(broker):
        pool = pool_of({1: broker.address})
        snapshot = AsyncMock(return_value=with_offsets(snapshot_of({1: broker.address}), -1))
        cluster = SimpleNamespace(pool=pool, snapshot=snapshot, load_topics=snapshot, newest=None)
        cluster.preliminary_snapshot = snapshot
        monkeypatch.setattr(opening, "open_cluster", lambda target, **_: nullcontext(cluster))
        monkeypatch.setattr(reading, "require_topics", lambda snapshot: snapshot)
        try:
            found = await reading.describe_groups(Mock(timeout_s=30), names, over_s=None, as_json=True)
        except NoResponseError:
            found = 2
        finally:
            await pool.close()
    assert found == code


@pytest.mark.parametrize(("name", "code"), [(STORED_ONLINE, 1), (STORED_OFFLINE, 2)])
async def test_group_history_exits_2_if_the_offsets_log_is_offline(
    monkeypatch: pytest.MonkeyPatch, name: str, code: int
) -> None:
    cluster = SimpleNamespace(pool=None, snapshot=AsyncMock(return_value=with_offsets(small(), -1)))
    monkeypatch.setattr(history, "open_cluster", lambda target, **_: nullcontext(cluster))
    monkeypatch.setattr(history, "read_history", AsyncMock(return_value=GroupHistory(GroupLog(name), 0)))
    assert await history.show_history(Mock(), name, 0, as_json=False) == code
