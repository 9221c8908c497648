import asyncio
from dataclasses import replace

import pytest

from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.client.requests.metadata_log import Leader
from ktui.adapters.cluster.events import ControllersProbed
from ktui.adapters.cluster.model import ControllerProbe, Quorum, QuorumReplica
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AuthenticationError,
    AuthorizationError,
    ConnectError,
    ConnectStep,
    FailureKind,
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
from tests.adapters.polling.poll_states import EmittedEvents, UnconnectedLink, state
from tests.support.broker_faults import OLD_DISK, replaced_voter

NOW = 1_000.0
ADDRESSES = {node: Address("c", node) for node in (101, 102, 103)}
REFUSED = ConnectError("c:1", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
CLOSED = ConnectError("c:1", ConnectStep.PROTOCOL, "the connection was closed", FailureKind.CLOSED)
NAMELESS = ConnectError("c:1", ConnectStep.NAME, "does not resolve", FailureKind.OTHER)
TIMEOUT = NoResponseError("no response within 1 s")
CANDIDATE = Leader(None, 9, {})


def quorum_response(leader: int = 101, *, behind_s: dict[int, float] | None = None) -> QuorumResponse:
    ages = dict.fromkeys(ADDRESSES, 0.25) | (behind_s or {})
    voters = tuple(QuorumReplica(node, 10 * node, 0, age) for node, age in ages.items())
    return QuorumResponse(
        Quorum(leader, 7, 10, voters, ()), {node: {"C": at} for node, at in ADDRESSES.items()}
    )


class Controllers:
    """The response of each controller to a direct request."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.responses: dict[Address, Leader | AdapterError] = dict.fromkeys(
            ADDRESSES.values(), Leader(101, 7, {})
        )
        self.queried: list[object] = []
        self.configured: ConfiguredControllers | AdapterError = NoResponseError("no broker tells")
        self.now = NOW
        monkeypatch.setattr(module, "known_leader", self._known_leader)
        monkeypatch.setattr(module, "fetch_configured_controllers", self._configured)
        monkeypatch.setattr(module, "controllers_by_id", self._by_id)
        monkeypatch.setattr(module.time, "time", lambda: self.now)

    async def _known_leader(self, link: UnconnectedLink, **_: object) -> Leader:
        self.queried.append(link.node)
        assert isinstance(link.node, Address)
        response = self.responses[link.node]
        if isinstance(response, AdapterError):
            raise response
        return response

    async def _configured(self, _: PollState) -> ConfiguredControllers:
        if isinstance(self.configured, AdapterError):
            raise self.configured
        return self.configured

    async def _by_id(self, link: UnconnectedLink) -> dict[int, Address]:
        if isinstance(self.responses[link.node], AdapterError):  # type: ignore[index]
            raise NoResponseError("gone")
        return ADDRESSES


@pytest.fixture
def controllers(monkeypatch: pytest.MonkeyPatch) -> Controllers:
    return Controllers(monkeypatch)


def last_probes(events: EmittedEvents) -> dict[int | None, ControllerProbe]:
    event = events.last(ControllersProbed)
    assert isinstance(event, ControllersProbed)
    return {each.id: each for each in event.controllers}


async def test_controllers_are_not_probed_while_the_leader_reports_them_healthy(
    controllers: Controllers,
) -> None:
    poller = EachControllerPoller(state()[0])
    poller.learn(quorum_response())
    task = asyncio.create_task(poller.poll())
    for _ in range(10):
        await asyncio.sleep(0)
    assert not task.done()
    assert controllers.queried == []
    poller.learn(None)
    await task
    assert controllers.queried == list(ADDRESSES.values())


async def test_state_of_each_controller_is_reported_after_the_quorum_is_lost(
    controllers: Controllers,
) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response(behind_s={102: 24.0}))
    controllers.responses |= {ADDRESSES[101]: REFUSED, ADDRESSES[102]: REFUSED, ADDRESSES[103]: CANDIDATE}
    controllers.now = NOW + 3
    poller.learn(None)
    await poller.poll()
    assert last_probes(events) == {
        101: ControllerProbe(101, "c:101", False, NOW, "connection refused", log_end=1010),
        102: ControllerProbe(102, "c:102", False, NOW - 24, "connection refused", log_end=1020),
        103: ControllerProbe(103, "c:103", True, None, None, None, 9, 1030),
    }


async def test_probed_controllers_are_sorted_by_id(controllers: Controllers) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    places = dict(zip((11, 9, 10), ADDRESSES.values(), strict=True))
    voters = tuple(QuorumReplica(node, 10, 0, 0.25) for node in places)
    poller.learn(
        QuorumResponse(Quorum(9, 7, 10, voters, ()), {node: {"C": at} for node, at in places.items()})
    )
    poller.learn(None)
    await poller.poll()
    assert list(last_probes(events)) == [9, 10, 11]


async def test_controller_probe_results_are_published_only_when_they_change(
    controllers: Controllers,
) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response())
    controllers.responses[ADDRESSES[102]] = REFUSED
    poller.learn(None)
    await poller.poll()
    await poller.poll()
    assert len(events) == 1
    controllers.responses[ADDRESSES[102]] = CANDIDATE
    controllers.now = NOW + 60
    await poller.poll()
    assert last_probes(events)[102].since == NOW + 60


async def test_controllers_are_probed_one_last_time_after_the_quorum_recovers(
    controllers: Controllers,
) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response())
    controllers.responses[ADDRESSES[102]] = REFUSED
    poller.learn(None)
    await poller.poll()
    controllers.responses[ADDRESSES[102]] = Leader(101, 8, {})
    poller.learn(quorum_response())
    await poller.poll()
    assert [each.responds for each in last_probes(events).values()] == [True] * 3
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await poller.poll()


@pytest.mark.parametrize(
    "configured",
    [ConfiguredControllers(ADDRESSES, ()), ConfiguredControllers({}, tuple(ADDRESSES.values()))],
    ids=["voters", "addresses"],
)
async def test_controllers_are_found_in_broker_configs_after_quorum_loss(
    controllers: Controllers, configured: ConfiguredControllers
) -> None:
    controllers.configured = configured
    controllers.responses[ADDRESSES[101]] = REFUSED
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(None)
    await poller.poll()
    assert {node: each.responds for node, each in last_probes(events).items()} == {
        101: False,
        102: True,
        103: True,
    }


async def test_a_controller_with_an_unknown_id_is_reported_by_address(controllers: Controllers) -> None:
    controllers.responses = dict.fromkeys(ADDRESSES.values(), REFUSED)
    shared, events = state(bootstrap_controllers=(ADDRESSES[101],))
    poller = EachControllerPoller(shared)
    poller.learn(None)
    await poller.poll()
    assert last_probes(events) == {None: ControllerProbe(None, "c:101", False, None, "connection refused")}


async def test_controllers_with_unknown_ids_each_get_their_own_probe_result(controllers: Controllers) -> None:
    """A response from one controller says nothing about when another last responded."""
    controllers.responses = {address: AuthorizationError(31, "refused") for address in ADDRESSES.values()} | {
        ADDRESSES[103]: REFUSED
    }
    controllers.configured = ConfiguredControllers({}, tuple(ADDRESSES.values()))
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(None)
    await poller.poll()
    event = events.last(ControllersProbed)
    assert isinstance(event, ControllersProbed)
    assert [(each.responds, each.since) for each in event.controllers] == [
        (True, None),
        (True, None),
        (False, None),
    ]


@pytest.mark.parametrize(
    ("error", "is_responding"),
    [
        (REFUSED, False),
        (CLOSED, False),
        (ConnectError("c:1", ConnectStep.PROTOCOL, "no response within 1 s", FailureKind.TIMEOUT), False),
        (NoResponseError("timed out"), False),
        (AuthenticationError("c:1", ConnectStep.SASL, "authentication failed", FailureKind.SASL), True),
        (AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED"), True),
        (ConnectError("c:1", ConnectStep.NAME, "does not resolve", FailureKind.OTHER), None),
        (TunnelConnectError("c:1", "the proxy does not answer"), None),
    ],
    ids=str,
)
def test_controller_that_rejects_a_request_counts_as_responding(
    error: AdapterError, is_responding: bool | None
) -> None:
    assert is_node_responding(error) is is_responding


@pytest.mark.parametrize(
    ("responses", "was_reached", "expected"),
    [
        pytest.param((NAMELESS, NAMELESS, TIMEOUT), False, [None] * 3, id="firewall-and-lost-names"),
        pytest.param((REFUSED, REFUSED, REFUSED), False, [None] * 3, id="rejecting-firewall"),
        pytest.param((CLOSED, CLOSED, CLOSED), False, [None] * 3, id="proxy"),
        pytest.param((NAMELESS, CLOSED, CANDIDATE), False, [False, False, True], id="another-responds"),
        pytest.param((CLOSED, REFUSED, TIMEOUT), True, [False] * 3, id="has-responded"),
        pytest.param((NAMELESS, NAMELESS, NAMELESS), True, [None] * 3, id="own-resolver"),
        pytest.param((REFUSED, REFUSED, CLOSED), False, [False, False, None], id="other-security"),
    ],
)
async def test_controller_is_unreachable_unless_it_would_respond_if_it_were_running(
    controllers: Controllers,
    responses: tuple[Leader | AdapterError, ...],
    was_reached: bool,
    expected: list[bool | None],
) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response())
    if was_reached:
        shared.controllers.network.node(ADDRESSES[101]).record_response()
    controllers.responses = dict(zip(ADDRESSES.values(), responses, strict=True))
    poller.learn(None)
    await poller.poll()
    assert [each.responds for each in last_probes(events).values()] == expected


@pytest.mark.parametrize("other", [CANDIDATE, CLOSED], ids=["down", "unreachable"])
async def test_closed_connection_suggests_tls_only_if_no_controller_responds(
    controllers: Controllers, other: Leader | AdapterError
) -> None:
    shared, events = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response())
    closed = ConnectError("c:1", ConnectStep.PROTOCOL, "closed; perhaps it requires TLS", FailureKind.CLOSED)
    controllers.responses = dict(zip(ADDRESSES.values(), (other, closed, closed), strict=True))
    poller.learn(None)
    await poller.poll()
    reason = last_probes(events)[102].reason or ""
    assert ("proxy" in reason, "TLS" in reason) == (other is CANDIDATE, other is CLOSED)


@pytest.mark.parametrize("seconds", ["1", "0.618"])
def test_controller_probe_timeout_is_summarized_as_no_response(seconds: str) -> None:
    assert (
        short_failure_reason(
            ConnectError("c:1", ConnectStep.PROTOCOL, f"no response within {seconds} s", FailureKind.TIMEOUT)
        )
        == "no response"
    )


async def test_controllers_are_probed_when_the_quorum_leader_has_not_heard_from_a_voter(
    controllers: Controllers,
) -> None:
    poller = EachControllerPoller(state()[0])
    first, second, third = quorum_response().quorum.voters
    unheard = replace(second, log_end_offset=None, lag_records=None, caught_up_age_s=None)
    poller.learn(
        replace(quorum_response(), quorum=replace(quorum_response().quorum, voters=(first, unheard, third)))
    )
    assert poller.is_quorum_unhealthy
    await poller.poll()
    assert len(controllers.queried) == 3


@pytest.mark.parametrize(("down", "has_majority"), [(1, True), (2, False), (3, None)])
async def test_quorum_majority_is_reported_as_lost_only_if_most_but_not_all_voters_are_unreachable(
    controllers: Controllers, down: int, has_majority: bool | None
) -> None:
    shared, _ = state()
    poller = EachControllerPoller(shared)
    poller.learn(quorum_response())
    controllers.responses |= dict.fromkeys([*ADDRESSES.values()][:down], REFUSED)
    poller.learn(None)
    await poller.poll()
    assert shared.has_majority is has_majority


async def test_voter_with_a_replaced_disk_does_not_count_toward_the_majority(
    controllers: Controllers,
) -> None:
    quorum = replaced_voter().quorum
    assert quorum is not None
    poll_state, events = state()
    poller = EachControllerPoller(poll_state)
    poller.learn(replace(quorum_response(), quorum=quorum))
    controllers.responses[ADDRESSES[102]] = REFUSED
    poller.learn(None)

    await poller.poll()

    assert [probe.can_vote for probe in last_probes(events).values()] == [True, False, False]
    assert (last_probes(events)[103].directory_id, poll_state.has_majority) == (OLD_DISK, False)


@pytest.mark.parametrize(("fetch_age_s", "queries"), [(60.0, 1), (0.25, 2), (None, 2)])
async def test_timed_out_probe_is_not_retried_if_the_voter_has_stopped_fetching_from_the_leader(
    controllers: Controllers, fetch_age_s: float | None, queries: int
) -> None:
    poll_state, events = state()
    poller = EachControllerPoller(poll_state)
    response = quorum_response(behind_s={103: 60.0})
    *others, lagging = response.quorum.voters
    voters = (*others, replace(lagging, fetch_age_s=fetch_age_s))
    controllers.responses[ADDRESSES[103]] = NoResponseError("no response within 1 s")
    poller.learn(replace(response, quorum=replace(response.quorum, voters=voters)))
    await poller.poll()
    assert controllers.queried.count(ADDRESSES[103]) == queries
    assert last_probes(events)[103].responds is False


async def test_unreachable_controller_is_reported_as_down_since_its_last_fetch_from_the_leader(
    controllers: Controllers,
) -> None:
    poll_state, events = state()
    poller = EachControllerPoller(poll_state)
    controllers.responses[ADDRESSES[103]] = NoResponseError("no response within 1 s")
    for response in (quorum_response(behind_s={103: 60.0}), quorum_response()):
        poller.learn(response)
        await poller.poll()
    controllers.now = NOW + 300
    poller.learn(quorum_response())
    poller.learn(None)
    await poller.poll()
    assert last_probes(events)[103].since == NOW + 300 - 0.25
