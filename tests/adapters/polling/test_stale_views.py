"""Which brokers are named as stale, on a ZooKeeper-mode cluster whose controller is broker 2."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain, repeat
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.confirmation.model import BrokerView, Confirmation
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.model import CUT_OFF_FAULT, BrokerState, ClusterSnapshot, Mode, ReadFailure
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.polling import missed_updates, stale_views
from ktui.adapters.polling.brokers import PROBE_TIMEOUT_S
from ktui.adapters.polling.cut_off import CutOffPoller
from ktui.adapters.polling.stale_views import StaleViewPoller
from ktui.adapters.problems.model import SuggestedAction
from tests.adapters.polling.poll_states import NowherePool, state
from tests.support.broker_faults import cluster, counted
from tests.tui.builders import NOW, partition, topic

ALL = (1, 2, 3)
ADDRESSES = {broker: Address("host", broker) for broker in ALL}


def orders(isr: Sequence[int], *, first_leader: int = 1) -> Any:
    return topic(
        "orders", [partition(0, ALL, ALL, leader=first_leader), partition(1, (2, 3, 1), isr, leader=2)]
    )


def view(
    sender: int, listed: Sequence[int] = ALL, isr: Sequence[int] = (2, 3), controller: int = 2
) -> BrokerView:
    brokers = [SimpleNamespace(id=each, host="host", port=each) for each in listed]
    metadata: Any = SimpleNamespace(
        header=SimpleNamespace(brokers=brokers, controller_id=controller),
        topics=[TopicState("orders", None, False, orders(isr).table)],
        topic_errors={},
    )
    return BrokerView(metadata, ADDRESSES[sender], sender if sender in listed else None)


async def stale_after_each_check(
    monkeypatch: pytest.MonkeyPatch,
    snapshot: ClusterSnapshot,
    current: BrokerView,
    views: list[BrokerView | None],
) -> list[bool]:
    """Run three routine checks. Broker 1 responds with `views` in turn, and then repeats the last."""
    responses = chain(views, repeat(views[-1]))

    async def read_view(_: object, address: Address, *options: object) -> BrokerView | None:
        return next(responses) if address == ADDRESSES[1] else current

    for module in (missed_updates, stale_views):
        monkeypatch.setattr(module, "read_view", read_view)
    monkeypatch.setattr(missed_updates, "CONFIRM_S", 0)
    polled, _ = state(Mode.ZOOKEEPER)
    polled.pool.learn(ADDRESSES)
    polled.pool.choice = Mock()
    poller = StaleViewPoller(polled, lambda: snapshot, CutOffPoller(polled), lambda: None)
    results = []
    for _ in range(3):
        await poller.follow(Confirmation(current, {}), is_routine=True)
        assert set(polled.fault_locations(CUT_OFF_FAULT)) <= {"broker 1"}
        results.append(bool(polled.fault_locations(CUT_OFF_FAULT)))
    return results


@pytest.mark.parametrize(
    ("views", "expected"),
    [
        pytest.param([view(1)], [False, True, True], id="cut-off"),
        pytest.param([view(1, controller=1)], [False, True, True], id="former-controller"),
        pytest.param([view(1), view(1), None], [False, True, False], id="cut-off-then-stopped"),
        pytest.param([view(1), None, view(1, ())], [False] * 3, id="restarting"),
    ],
)
async def test_dropped_broker_is_stale_while_it_keeps_listing_itself(
    views: list[BrokerView | None], expected: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = cluster(orders((2, 3)), states={1: BrokerState.MISSING})

    assert await stale_after_each_check(monkeypatch, snapshot, view(2, (2, 3)), views) == expected


@pytest.mark.parametrize(
    ("views", "first_leader", "expected"),
    [
        pytest.param([view(1, isr=ALL)], 1, [True] * 3, id="cut-off"),
        pytest.param([*[view(1, isr=ALL)] * 3, view(1)], 1, [True, True, False], id="healed"),
        pytest.param([view(1, isr=ALL), view(1)], 1, [False] * 3, id="update-in-flight"),
        pytest.param([view(1, isr=ALL), view(1, isr=(2,)), view(1)], 1, [False] * 3, id="slow-but-moving"),
        pytest.param([view(1, isr=(3, 2))], 1, [False] * 3, id="other-order"),
        pytest.param([view(1, isr=ALL)], 2, [False] * 3, id="just-restarted"),
    ],
)
async def test_registered_broker_is_stale_while_its_isrs_stay_different_from_the_controllers(
    views: list[BrokerView | None], first_leader: int, expected: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = cluster(orders((2, 3), first_leader=first_leader))

    assert await stale_after_each_check(monkeypatch, snapshot, view(2), views) == expected


@pytest.mark.parametrize(
    ("states", "cause", "action"),
    [
        ({}, "red broker-isolated:1", SuggestedAction.CHECK_NETWORK),
        ({1: BrokerState.MISSING}, "amber broker-missing:1", SuggestedAction.CHECK_CONTROLLER_ACCESS),
    ],
)
def test_stale_broker_is_one_problem_whose_advice_is_not_to_start_it_or_to_wait(
    states: dict[int, BrokerState], cause: str, action: SuggestedAction
) -> None:
    faults = (ReadFailure(CUT_OFF_FAULT, "broker 1", "stale", NOW),)
    snapshot = replace(
        cluster(orders((2, 3)), states=states), mode=Mode.ZOOKEEPER, quorum=None, faults=faults
    )
    problems = ProblemDetector().check(snapshot, now=NOW)

    assert (counted(problems), problems.counted_problems[0].next) == ([cause], action)
    assert problems.counted_problems[0].impact.may_stall == (0 if states else 1)


def rejoined_at(at: float) -> ClusterSnapshot:
    """Return a cluster whose broker 1 was found to be stale at `NOW`."""
    snapshot = cluster(orders((2, 3)))
    faults = (ReadFailure(CUT_OFF_FAULT, "broker 1", "stale", NOW),)
    brokers = (replace(snapshot.brokers[0], since=at), *snapshot.brokers[1:])
    return replace(snapshot, mode=Mode.ZOOKEEPER, quorum=None, faults=faults, brokers=brokers)


@pytest.mark.parametrize(("at", "severity"), [(NOW - 1, "red"), (NOW + 1, "amber")])
def test_comparison_from_before_a_broker_rejoined_is_no_evidence(at: float, severity: str) -> None:
    (problem,) = ProblemDetector().check(rejoined_at(at), now=NOW + 2).counted_problems

    assert problem.severity == severity


@pytest.mark.parametrize(("at", "reports"), [(NOW - 1, [True]), (NOW + 1, [True, False, True])])
async def test_broker_that_is_still_stale_after_rejoining_gets_a_new_fault(
    at: float, reports: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(missed_updates.MissedUpdates, "find", AsyncMock(return_value={1}))
    polled, events = state(Mode.ZOOKEEPER)
    polled.pool.learn(ADDRESSES)
    polled.pool.choice = Mock()
    poller = StaleViewPoller(polled, lambda: rejoined_at(at), CutOffPoller(polled), lambda: None)

    for _ in range(2):
        await poller.follow(Confirmation(view(2), {}), is_routine=True)

    assert [*map(bool, events.reasons(CUT_OFF_FAULT))] == reports


@pytest.mark.parametrize("bootstrap", ALL)
@pytest.mark.parametrize("is_dropped", [True, False])
async def test_all_lanes_move_to_the_controller_if_stale_brokers_outvote_it(
    bootstrap: int, is_dropped: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    views = {1: view(1, isr=ALL), 2: view(2, (2, 3) if is_dropped else ALL, isr=(2,)), 3: view(3, isr=ALL)}

    async def read_view(_: object, address: Address, *options: object) -> BrokerView:
        return views[address.port]

    for module in (missed_updates, stale_views):
        monkeypatch.setattr(module, "read_view", read_view)
    monkeypatch.setattr(missed_updates, "CONFIRM_S", 0)
    polled, _ = state(Mode.ZOOKEEPER)
    pool = polled.pool = BrokerPool([ADDRESSES[bootstrap]])
    pool.learn(ADDRESSES)
    pool.choice.prefer(pool.endpoint(ADDRESSES[bootstrap]))
    leaders = (2, 3) if is_dropped else ALL
    snapshot = cluster(
        topic("orders", [partition(i, ALL, ALL, leader=each) for i, each in enumerate(leaders)])
    )
    poller = StaleViewPoller(polled, lambda: snapshot, CutOffPoller(polled), lambda: None)

    assert await poller.follow(Confirmation(views[3], {}))
    assert polled.fault_locations(CUT_OFF_FAULT) == ["broker 1", "broker 3"]
    assert {pool.bootstrap_link(lane, timeout_s=0).address for lane in Lane} == {ADDRESSES[2]}


@pytest.mark.slow
async def test_huge_topic_is_not_compared_in_every_round_while_a_broker_lags(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(missed_updates, "read_view", read := AsyncMock(return_value=view(2)))
    rows = [partition(n, ALL, (2, 3) if n else ALL, leader=2 if n else 1) for n in range(10_000)]
    snapshot = cluster(topic("orders", rows))
    check = missed_updates.MissedUpdates(state(Mode.ZOOKEEPER)[0])

    for _ in range(3):
        await check.find(view(2), snapshot)

    assert read.await_count == 4  # two brokers, in the initial comparison and the first routine one


@pytest.mark.parametrize("slow", [1, 2], ids=["stale-broker", "controller"])
@pytest.mark.parametrize("delays_s", [(1.5, 0), (0, 4)], ids=["first-read", "second-read"])
async def test_slow_response_does_not_hide_a_stale_broker(
    slow: int, delays_s: tuple[float, float], monkeypatch: pytest.MonkeyPatch
) -> None:
    views = {1: view(1, isr=ALL), 2: view(2)}
    delays = iter(delays_s)

    async def read_metadata(link: tuple[int, float], _: object) -> object:
        broker, timeout_s = link
        if broker == slow and next(delays) > timeout_s:
            raise NoResponseError("timed out")
        return views[broker].metadata

    monkeypatch.setattr(NowherePool, "link", lambda _, at, lane, timeout_s: (at.port, timeout_s))
    monkeypatch.setattr(missed_updates, "read_named_metadata", read_metadata)
    check = missed_updates.MissedUpdates(state(Mode.ZOOKEEPER)[0])

    assert await check.find(view(3), cluster(orders((2, 3)))) == {1}


@pytest.mark.parametrize("silent", [{}, {3: NOW}], ids=["all-respond", "another-broker-hangs"])
async def test_busy_broker_stays_stale_and_a_hung_one_delays_no_comparison(
    silent: dict[int, float], monkeypatch: pytest.MonkeyPatch
) -> None:
    views = {1: view(1, isr=ALL), 2: view(2), 3: view(3)}
    delays = iter((1.5, 4, 4))
    waits_s: set[float] = set()

    async def read_view(_: object, at: Address, names: object, timeout_s: float) -> BrokerView | None:
        if at.port in silent:
            waits_s.add(timeout_s)
            return None
        return None if at.port == 1 and next(delays) > timeout_s else views[at.port]

    monkeypatch.setattr(missed_updates, "read_view", read_view)
    monkeypatch.setattr(missed_updates, "CONFIRM_S", 0)
    monkeypatch.setattr(missed_updates.MissedUpdates, "_usual_brokers", lambda *_: ALL)
    polled = state(Mode.ZOOKEEPER)[0]
    polled.silent = silent
    check = missed_updates.MissedUpdates(polled)

    assert [await check.find(view(2), cluster(orders((2, 3)))) for _ in range(2)] == [{1}, {1}]
    assert waits_s == ({PROBE_TIMEOUT_S} if silent else set())


async def test_old_evidence_expires_while_ktui_cannot_reach_the_controller(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    views: dict[int, BrokerView | None] = {1: view(1, isr=ALL), 2: view(2)}
    monkeypatch.setattr(
        missed_updates, "read_view", AsyncMock(side_effect=lambda _, at, *options: views[at.port])
    )
    monkeypatch.setattr(missed_updates, "CONFIRM_S", 0)
    snapshot = cluster(orders((2, 3)))
    check = missed_updates.MissedUpdates(state(Mode.ZOOKEEPER)[0])
    assert await check.find(view(3), snapshot) == {1}

    views[2] = None
    assert await check.find(view(3), snapshot) == {1}
    monkeypatch.setattr(missed_updates, "_EVIDENCE_VALID_S", 0)
    assert await check.find(view(3), snapshot) == set()


@pytest.mark.parametrize(
    ("reads", "is_stale"),
    [
        pytest.param([view(1), view(1), view(2, (2, 3))], True, id="cut-off"),
        pytest.param([view(1), view(1), view(2)], False, id="just-returned"),
        pytest.param([view(1), None], False, id="shutting-down"),
        pytest.param([view(1), view(1), None, view(3, (2, 3))], True, id="second-reference"),
        pytest.param([view(1), view(1), None, None], False, id="no-reference"),
        pytest.param([view(1), view(1), view(2, ()), view(3)], False, id="reference-starting"),
    ],
)
async def test_single_check_compares_a_suspect_with_a_later_reference(
    reads: list[BrokerView | None], is_stale: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(stale_views, "read_view", AsyncMock(side_effect=reads))
    monkeypatch.setattr(stale_views, "_SETTLE_S", 0)
    polled, _ = state(Mode.KRAFT)
    polled.pool.learn(ADDRESSES)
    polled.pool.choice = Mock()

    await StaleViewPoller(polled, cluster, CutOffPoller(polled), lambda: None).follow(
        Confirmation(view(2, (2, 3)), {})
    )

    assert bool(polled.fault_locations(CUT_OFF_FAULT)) is is_stale


@pytest.mark.parametrize(
    ("moved", "is_stale"), [((2, 3), False), ((3,), True)], ids=["listener", "new-address"]
)
async def test_broker_is_not_stale_because_another_listener_omits_it(
    moved: Sequence[int], is_stale: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    snapshot = cluster(orders((2, 3)), states={1: BrokerState.MISSING})
    own = view(1)
    for each in own.metadata.header.brokers:
        each.host = "internal" if each.id in moved else each.host

    assert any(await stale_after_each_check(monkeypatch, snapshot, view(2, (2, 3)), [own])) is is_stale
