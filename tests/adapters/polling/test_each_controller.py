from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.client.requests.metadata_log import Leader
from ktui.adapters.cluster.events import ControllersAsked
from ktui.adapters.cluster.model import ControllerProbe, Quorum, QuorumReplica
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationError,
    AuthorizationError,
    ConnectError,
    ConnectStep,
    NoResponseError,
    TunnelConnectError,
)
from ktui.adapters.polling import each_controller as module
from ktui.adapters.polling.configured_controllers import ConfiguredControllers
from ktui.adapters.polling.each_controller import (
    EachControllerPoller,
    is_node_responding,
    short_failure_reason,
)
from ktui.adapters.polling.poller import PollState
from tests.adapters.polling.poll_states import Told, UnconnectedLink, state
from tests.support.broker_faults import OLD_DISK, replaced_voter

NOW = 1_000.0
HERE = {node: Address("c", node) for node in (101, 102, 103)}
REFUSED = ConnectError("c:1", ConnectStep.CONNECT, "connection refused")
CANDIDATE = Leader(None, 9, {})


def answer(leader: int = 101, *, behind_s: dict[int, float] | None = None) -> QuorumResponse:
    ages = dict.fromkeys(HERE, 0.25) | (behind_s or {})
    voters = tuple(QuorumReplica(node, 10 * node, 0, age) for node, age in ages.items())
    return QuorumResponse(Quorum(leader, 7, 10, voters, ()), {node: {"C": at} for node, at in HERE.items()})


class Controllers:
    """What each says when it is asked by itself."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.says: dict[Address, Leader | AdapterError] = dict.fromkeys(HERE.values(), Leader(101, 7, {}))
        self.asked: list[object] = []
        self.configured: ConfiguredControllers | AdapterError = NoResponseError("no broker tells")
        self.now = NOW
        monkeypatch.setattr(module, "known_leader", self._known_leader)
        monkeypatch.setattr(module, "fetch_configured_controllers", self._configured)
        monkeypatch.setattr(module, "controllers_by_id", self._by_id)
        monkeypatch.setattr(module.time, "time", lambda: self.now)

    async def _known_leader(self, link: UnconnectedLink, **_: object) -> Leader:
        self.asked.append(link.node)
        assert isinstance(link.node, Address)
        response = self.says[link.node]
        if isinstance(response, AdapterError):
            raise response
        return response

    async def _configured(self, _: PollState) -> ConfiguredControllers:
        if isinstance(self.configured, AdapterError):
            raise self.configured
        return self.configured

    async def _by_id(self, link: UnconnectedLink) -> dict[int, Address]:
        if isinstance(self.says[link.node], AdapterError):  # type: ignore[index]
            raise NoResponseError("gone")
        return HERE


@pytest.fixture
def controllers(monkeypatch: pytest.MonkeyPatch) -> Controllers:
    return Controllers(monkeypatch)


def told_last(events: Told) -> dict[int | None, ControllerProbe]:
    event = events.last(ControllersAsked)
    assert isinstance(event, ControllersAsked)
    return {each.id: each for each in event.controllers}


async def test_nobody_is_asked_while_the_leader_tells_that_all_are_well(controllers: Controllers) -> None:
    question = EachControllerPoller(state()[0])
    question.learn(answer())
    asking = asyncio.create_task(question.poll())
    for _ in range(10):
        await asyncio.sleep(0)
    assert not asking.done()
    assert controllers.asked == []
    question.learn(None)
    await asking
    assert controllers.asked == list(HERE.values())


async def test_a_lost_quorum_is_told_controller_by_controller(controllers: Controllers) -> None:
    room, events = state()
    question = EachControllerPoller(room)
    question.learn(answer(behind_s={102: 24.0}))
    controllers.says |= {HERE[101]: REFUSED, HERE[102]: REFUSED, HERE[103]: CANDIDATE}
    controllers.now = NOW + 3
    question.learn(None)
    await question.poll()
    assert told_last(events) == {
        101: ControllerProbe(101, "c:101", False, NOW, "connection refused", log_end=1010),
        102: ControllerProbe(102, "c:102", False, NOW - 24, "connection refused", log_end=1020),
        103: ControllerProbe(103, "c:103", True, None, None, None, 9, 1030),
    }


async def test_controllers_are_in_the_order_of_their_numbers(controllers: Controllers) -> None:
    room, events = state()
    question = EachControllerPoller(room)
    places = dict(zip((11, 9, 10), HERE.values(), strict=True))
    voters = tuple(QuorumReplica(node, 10, 0, 0.25) for node in places)
    question.learn(
        QuorumResponse(Quorum(9, 7, 10, voters, ()), {node: {"C": at} for node, at in places.items()})
    )
    question.learn(None)
    await question.poll()
    assert list(told_last(events)) == [9, 10, 11]


async def test_what_is_the_same_is_told_once_and_who_is_back_is_dated(controllers: Controllers) -> None:
    room, events = state()
    question = EachControllerPoller(room)
    question.learn(answer())
    controllers.says[HERE[102]] = REFUSED
    question.learn(None)
    await question.poll()
    await question.poll()
    assert len(events) == 1
    controllers.says[HERE[102]], controllers.now = CANDIDATE, NOW + 60
    await question.poll()
    assert told_last(events)[102].since == NOW + 60


async def test_once_all_are_well_again_they_are_asked_a_last_time(controllers: Controllers) -> None:
    room, events = state()
    question = EachControllerPoller(room)
    question.learn(answer())
    controllers.says[HERE[102]] = REFUSED
    question.learn(None)
    await question.poll()
    controllers.says[HERE[102]] = Leader(101, 8, {})
    question.learn(answer())
    await question.poll()
    assert [each.answers for each in told_last(events).values()] == [True] * 3
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await question.poll()


@pytest.mark.parametrize(
    "configured",
    [ConfiguredControllers(HERE, ()), ConfiguredControllers({}, tuple(HERE.values()))],
    ids=["voters", "addresses"],
)
async def test_whoever_comes_after_the_loss_finds_them_in_the_settings_of_a_broker(
    controllers: Controllers, configured: ConfiguredControllers
) -> None:
    controllers.configured = configured
    controllers.says[HERE[101]] = REFUSED
    room, events = state()
    question = EachControllerPoller(room)
    question.learn(None)
    await question.poll()
    assert {node: each.answers for node, each in told_last(events).items()} == {
        101: False,
        102: True,
        103: True,
    }


async def test_addresses_without_ids_are_told_where_nobody_names_them(controllers: Controllers) -> None:
    controllers.says = dict.fromkeys(HERE.values(), REFUSED)
    room, events = state(bootstrap_controllers=(HERE[101],))
    question = EachControllerPoller(room)
    question.learn(None)
    await question.poll()
    assert told_last(events) == {None: ControllerProbe(None, "c:101", False, None, "connection refused")}


async def test_who_has_no_id_is_not_taken_for_another(controllers: Controllers) -> None:
    """That one answers now says nothing of when another one did."""
    controllers.says = {address: AuthorizationError(31, "refused") for address in HERE.values()} | {
        HERE[103]: REFUSED
    }
    controllers.configured = ConfiguredControllers({}, tuple(HERE.values()))
    room, events = state()
    question = EachControllerPoller(room)
    question.learn(None)
    await question.poll()
    event = events.last(ControllersAsked)
    assert isinstance(event, ControllersAsked)
    assert [(each.answers, each.since) for each in event.controllers] == [
        (True, None),
        (True, None),
        (False, None),
    ]


@pytest.mark.parametrize(
    ("error", "answers"),
    [
        (REFUSED, False),
        (ConnectError("c:1", ConnectStep.PROTOCOL, "no response within 1 s"), False),
        (NoResponseError("timed out"), False),
        (AuthenticationError("c:1", ConnectStep.SASL, "authentication failed"), True),
        (AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED"), True),
        (ConnectError("c:1", ConnectStep.NAME, "does not resolve"), None),
        (TunnelConnectError("c:1", "the proxy does not answer"), None),
    ],
    ids=str,
)
def test_who_refuses_us_is_there(error: AdapterError, answers: bool | None) -> None:
    assert is_node_responding(error) is answers


@pytest.mark.parametrize("seconds", ["1", "0.618"])
def test_silence_is_told_alike_however_long_somebody_waited(seconds: str) -> None:
    assert (
        short_failure_reason(ConnectError("c:1", ConnectStep.PROTOCOL, f"no response within {seconds} s"))
        == "no response"
    )


async def test_a_voter_that_the_leader_lost_is_asked_too(controllers: Controllers) -> None:
    question = EachControllerPoller(state()[0])
    first, second, third = answer().quorum.voters
    unheard = replace(second, log_end_offset=None, lag_records=None, caught_up_age_s=None)
    question.learn(replace(answer(), quorum=replace(answer().quorum, voters=(first, unheard, third))))
    assert question.is_troubled
    await question.poll()
    assert len(controllers.asked) == 3


@pytest.mark.parametrize(("down", "has_majority"), [(1, True), (2, False), (3, None)])
async def test_a_lost_majority_needs_evidence(
    controllers: Controllers, down: int, has_majority: bool | None
) -> None:
    shared, _ = state()
    poller = EachControllerPoller(shared)
    poller.learn(answer())
    controllers.says |= dict.fromkeys([*HERE.values()][:down], REFUSED)
    poller.learn(None)
    await poller.poll()
    assert shared.has_majority is has_majority


async def test_a_voter_with_a_new_disk_makes_no_majority_after_the_leader_is_gone(
    controllers: Controllers,
) -> None:
    quorum = replaced_voter().quorum
    assert quorum is not None
    poll_state, events = state()
    poller = EachControllerPoller(poll_state)
    poller.learn(replace(answer(), quorum=quorum))
    controllers.says[HERE[102]] = REFUSED
    poller.learn(None)

    await poller.poll()

    assert [probe.can_vote for probe in told_last(events).values()] == [True, False, False]
    assert (told_last(events)[103].directory_id, poll_state.has_majority) == (OLD_DISK, False)
