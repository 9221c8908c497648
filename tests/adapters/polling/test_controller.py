import asyncio
from collections.abc import Callable

import pytest

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.cluster.events import ControllerChanged, QuorumObserved
from ktui.adapters.cluster.model import Quorum
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    RequestError,
)
from ktui.adapters.polling import configured_controllers
from ktui.adapters.polling import controller as module
from ktui.adapters.polling.controller import ControllerPoller
from tests.adapters.events.scripted_cluster import ScriptedCluster
from tests.adapters.polling.poll_states import EmittedEvents, UnconnectedLink, state
from tests.support.broker_faults import replica
from tests.support.patience import PATIENCE_S

Node = int | Address | None
ADDRESSES = {101: Address("c", 101), 102: Address("c", 102), 103: Address("c", 103)}


def quorum_response(leader: int, epoch: int, *, has_listeners: bool = True) -> QuorumResponse:
    listeners = (
        {node: {"CONTROLLER": address} for node, address in ADDRESSES.items()} if has_listeners else {}
    )
    return QuorumResponse(Quorum(leader, epoch, 10, (), ()), listeners)


class QuorumNodes:
    """The response of each node. A node without an entry never responds."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.responses: dict[Node, QuorumResponse | AdapterError] = {}
        self.queried: list[Node] = []
        self.settings: dict[str, ConfigValue] = {}
        """The configs of every broker."""
        monkeypatch.setattr(module, "describe_quorum", self._describe)
        monkeypatch.setattr(configured_controllers, "describe_broker_configs", self._describe_settings)
        monkeypatch.setattr(module, "ROUND_S", 0.05)
        monkeypatch.setattr(module, "UNKNOWN_AFTER_S", 0.0)

    async def _describe_settings(self, *_: object, **__: object) -> dict[str, ConfigValue]:
        return self.settings

    async def _describe(self, link: UnconnectedLink) -> QuorumResponse:
        self.queried.append(link.node)
        response = self.responses.get(link.node)
        if response is None:
            await asyncio.Event().wait()
        if isinstance(response, AdapterError):
            raise response
        assert response is not None
        return response


@pytest.fixture
def quorum_nodes(monkeypatch: pytest.MonkeyPatch) -> QuorumNodes:
    return QuorumNodes(monkeypatch)


def controller(events: EmittedEvents) -> tuple[int, int | None] | str | None:
    event = events.last(ControllerChanged)
    assert isinstance(event, ControllerChanged)
    return (event.controller.id, event.controller.epoch) if event.controller else event.reason


async def until(fact: Callable[[], bool]) -> None:
    """Let other tasks run until the condition holds."""
    for _ in range(1000):
        if fact():
            return
        await asyncio.sleep(0)
    raise AssertionError("it did not happen")


async def test_describe_quorum_is_sent_directly_to_the_leader_once_its_address_is_known(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {2: quorum_response(102, 7), ADDRESSES[102]: quorum_response(102, 7)}
    await poller.poll()
    assert controller(events) == (102, 7)
    await until(lambda: ADDRESSES[102] in quorum_nodes.queried)
    await asyncio.sleep(0)
    quorum_nodes.queried.clear()
    await poller.poll()
    assert quorum_nodes.queried == [ADDRESSES[102]]


async def test_new_quorum_leader_is_found_by_querying_other_nodes_after_the_old_one_times_out(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(102, 7), ADDRESSES[102]: quorum_response(102, 7)}
    await poller.poll()
    await until(lambda: ADDRESSES[102] in quorum_nodes.queried)
    await asyncio.sleep(0)
    quorum_nodes.responses = {
        ADDRESSES[102]: NoResponseError("gone"),
        ADDRESSES[101]: quorum_response(101, 8),
    }
    await poller.poll()
    assert controller(events) == (101, 8)


async def test_single_timeout_after_a_long_polling_pause_does_not_make_the_controller_unknown(
    quorum_nodes: QuorumNodes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "UNKNOWN_AFTER_S", PATIENCE_S)
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(102, 7, has_listeners=False)}
    await poller.poll()
    poller._responded_at -= 2 * PATIENCE_S
    quorum_nodes.responses = dict.fromkeys((1, 2, 3), NoResponseError("a moment late"))
    await poller.poll()
    assert controller(events) == (102, 7)


async def test_quorum_leader_of_an_older_epoch_is_ignored(quorum_nodes: QuorumNodes) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(102, 7, has_listeners=False)}
    await poller.poll()
    quorum_nodes.responses = {
        1: quorum_response(101, 6, has_listeners=False),
        2: quorum_response(103, 8, has_listeners=False),
    }
    await poller.poll()
    await poller.poll()
    assert controller(events) == (103, 8)


async def test_quorum_leader_with_a_lower_epoch_is_accepted_after_a_total_outage(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(102, 57, has_listeners=False)}
    await poller.poll()
    quorum_nodes.responses = dict.fromkeys(
        (1, 2, 3), ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
    )
    for _ in range(3):
        await poller.poll()
    quorum_nodes.responses = dict.fromkeys((1, 2, 3), quorum_response(101, 1, has_listeners=False))
    await poller.poll()
    assert controller(events) == (101, 1)


async def test_quorum_leader_with_a_lower_epoch_is_accepted_once_the_cluster_id_changes(
    quorum_nodes: QuorumNodes,
) -> None:
    """No outage lasted long enough to expire the epoch of the old cluster."""
    shared, events = state()
    shared.cluster_id = "old"
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(102, 57, has_listeners=False)}
    await poller.poll()
    quorum_nodes.responses = dict.fromkeys((1, 2, 3), quorum_response(101, 1, has_listeners=False))
    await poller.poll()
    assert controller(events) != (101, 1)
    shared.cluster_id = "new"
    await poller.poll()
    assert controller(events) == (101, 1)


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (RequestError(6, "NOT_LEADER_OR_FOLLOWER"), "no quorum leader"),
        (NoResponseError("time is up"), "no quorum leader"),
        (AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED"), "needs Describe on Cluster"),
        (
            ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED),
            "no broker or controller is responding",
        ),
        (ConnectError("h:1", ConnectStep.SASL, "expired", FailureKind.TICKET), "ktui cannot authenticate"),
    ],
)
async def test_controller_status_explains_why_describe_quorum_failed(
    quorum_nodes: QuorumNodes, error: AdapterError, reason: str
) -> None:
    shared, events = state()
    quorum_nodes.responses = dict.fromkeys((1, 2, 3), error)
    poller = ControllerPoller(shared)
    for _ in range(3):
        await poller.poll()
    assert controller(events) == reason
    quorum = events.last(QuorumObserved)
    assert isinstance(quorum, QuorumObserved)
    assert quorum.quorum is None


async def test_failed_quorum_poll_does_not_update_the_time_of_the_last_broker_response(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, _ = state()
    quorum_nodes.responses = dict.fromkeys(
        (1, 2, 3), ConnectError("h:1", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
    )
    poller = ControllerPoller(shared)
    for _ in range(3):
        await poller.poll()
    assert poller.is_decided.is_set()
    assert shared.heard_at is None


async def test_slow_quorum_request_is_awaited_across_polls_instead_of_being_resent(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, events = state(brokers=[1])
    poller = ControllerPoller(shared)
    held = asyncio.Event()

    async def describe(link: UnconnectedLink) -> QuorumResponse:
        quorum_nodes.queried.append(link.node)
        await held.wait()
        return quorum_response(101, 9, has_listeners=False)

    module.describe_quorum = describe  # type: ignore[assignment]
    await poller.poll()
    await poller.poll()
    assert quorum_nodes.queried == [1]
    held.set()
    await poller.poll()
    assert controller(events) == (101, 9)


async def test_response_from_a_controller_does_not_update_the_time_of_the_last_broker_response(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {1: quorum_response(101, 7), ADDRESSES[101]: quorum_response(101, 8)}
    await poller.poll()
    assert shared.heard_at is not None  # a broker has forwarded the question
    await until(lambda: ADDRESSES[101] in quorum_nodes.queried)
    await asyncio.sleep(0)
    shared.heard_at = None
    await poller.poll()
    assert controller(events) == (101, 8)
    assert shared.heard_at is None


@pytest.mark.parametrize("named", [(), (101,), (101, 103)], ids=str)
async def test_new_quorum_leader_is_found_through_the_voters_config_if_the_old_leader_hangs(
    quorum_nodes: QuorumNodes, monkeypatch: pytest.MonkeyPatch, named: tuple[int, ...]
) -> None:
    monkeypatch.setattr(module, "UNKNOWN_AFTER_S", PATIENCE_S)
    name = "controller.quorum.voters"
    voters = "101@c:101,102@c:102,103@c:103"
    quorum_nodes.settings = {
        name: ConfigValue(name, voters, ConfigSource.STATIC, is_sensitive=False, is_read_only=True)
    }
    quorum_nodes.responses = {
        ADDRESSES[102]: quorum_response(102, 8),
        ADDRESSES[103]: RequestError(6, "NOT_LEADER_OR_FOLLOWER"),
    }
    shared, events = state(bootstrap_controllers=tuple(ADDRESSES[node] for node in named))
    poller = ControllerPoller(shared)
    await poller.poll()
    assert not any(isinstance(event, ControllerChanged) for event in events)
    await poller.poll()
    assert controller(events) == (102, 8)


async def test_controllers_of_another_cluster_are_reported_and_ignored(
    quorum_nodes: QuorumNodes, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def cluster_of(link: UnconnectedLink) -> str | None:
        return {ADDRESSES[101]: "theirs", ADDRESSES[102]: "ours"}.get(link.node)  # type: ignore[call-overload]

    monkeypatch.setattr(module, "read_controller_cluster_id", cluster_of)
    shared, events = state(bootstrap_controllers=tuple(ADDRESSES.values()))
    shared.cluster_id = "ours"
    quorum_nodes.responses = {
        ADDRESSES[101]: quorum_response(101, 99),
        ADDRESSES[102]: quorum_response(102, 7),
    }
    poller = ControllerPoller(shared)
    await poller.poll()
    assert controller(events) == (102, 7)
    assert ADDRESSES[101] not in quorum_nodes.queried
    assert poller.foreign.keys() == {ADDRESSES[101]}
    assert events.reasons("controllers") == [
        "this controller belongs to cluster theirs, not ours; check --bootstrap-controller"
    ]


@pytest.mark.parametrize(("then", "is_foreign"), [("ours", False), ("theirs", True), (None, True)])
async def test_controller_of_another_cluster_is_ignored_until_it_reports_the_expected_cluster_id(
    quorum_nodes: QuorumNodes, monkeypatch: pytest.MonkeyPatch, then: str | None, is_foreign: bool
) -> None:
    ids = iter(["theirs", then])

    async def cluster_of(link: UnconnectedLink) -> str | None:
        return next(ids)

    monkeypatch.setattr(module, "read_controller_cluster_id", cluster_of)
    monkeypatch.setattr(module, "RECHECK_PERIOD_S", 0.0)
    shared, _ = state(bootstrap_controllers=(ADDRESSES[101],))
    shared.cluster_id = "ours"
    quorum_nodes.responses = {1: quorum_response(102, 7)}
    poller = ControllerPoller(shared)
    await poller.poll()
    assert poller.foreign
    await poller.poll()
    assert bool(poller.foreign) == bool(shared.fault_locations("controllers")) == is_foreign


async def test_cluster_id_mismatch_error_is_cleared_when_the_quorum_leader_changes(
    quorum_nodes: QuorumNodes,
) -> None:
    shared, _ = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = {
        1: quorum_response(102, 7),
        ADDRESSES[102]: ClusterMismatchError(str(ADDRESSES[102]), "theirs", "ours"),
    }
    await poller.poll()
    await until(lambda: bool(shared.fault_locations("controller address")))
    await poller.poll()
    assert shared.fault_locations("controller address") == [str(ADDRESSES[102])]
    quorum_nodes.responses[1] = quorum_response(101, 8)
    await poller.poll()
    assert not shared.fault_locations("controller address")


@pytest.mark.parametrize(
    ("has_majority", "waited_s", "leader", "kinds"),
    [
        (True, 60, (103, 8), ["controller-moved"]),
        (None, 0, (103, 8), ["controller-moved"]),
        (True, 0, (102, 7), []),
        (False, 0, (103, 8), ["quorum-lost", "controller-moved", "quorum-regained"]),
        (None, 60, (103, 8), ["quorum-lost", "controller-moved", "quorum-regained"]),
    ],
)
async def test_leaderless_period_is_not_reported_as_quorum_loss_if_a_majority_of_voters_is_up(
    quorum_nodes: QuorumNodes,
    monkeypatch: pytest.MonkeyPatch,
    has_majority: bool | None,
    waited_s: float,
    leader: tuple[int, int],
    kinds: list[str],
) -> None:
    monkeypatch.setattr(module, "MAX_ELECTION_S", module.MAX_ELECTION_S - waited_s)
    shared, events = state()
    cluster = ScriptedCluster()
    poller = ControllerPoller(shared)
    for response in (
        quorum_response(102, 7, has_listeners=False),
        NoResponseError("held"),
        quorum_response(*leader, has_listeners=False),
    ):
        quorum_nodes.responses = dict.fromkeys((1, 2, 3), response)
        shared.has_majority = has_majority
        await poller.poll()
    cluster.load()
    cluster.apply(*events)
    cluster.wait(10)
    assert [entry.kind for entry in cluster.entries] == kinds
    assert all(entry.at == entry.stamp.seen_at for entry in cluster.entries)  # keeps the events in order
    assert any("failover" in (entry.detail or "") for entry in cluster.entries) == (len(kinds) == 1)


async def test_local_network_outage_is_not_reported_as_a_leaderless_quorum(quorum_nodes: QuorumNodes) -> None:
    poll_state, events = state()
    address = Address("host1", 9092)
    poll_state.pool.learn({1: address})
    poll_state.pool.network.node(address).record_timeout(2)
    poll_state.heard_at = asyncio.get_running_loop().time() - 10
    quorum_nodes.responses = dict.fromkeys((1, 2, 3), NoResponseError("silent"))
    await ControllerPoller(poll_state).poll()
    assert (controller(events), poll_state.has_no_quorum) == (module.NO_NODE_RESPONDING, False)


@pytest.mark.parametrize("has_successor", [True, False])
async def test_leader_without_a_majority_is_believed_only_until_another_has_a_newer_epoch(
    quorum_nodes: QuorumNodes, has_successor: bool
) -> None:
    shared, events = state()
    poller = ControllerPoller(shared)
    quorum_nodes.responses = dict.fromkeys((1, 2, 3, *ADDRESSES.values()), quorum_response(102, 7))
    await poller.poll()
    voters = (replica(101, age_s=40), replica(102), replica(103, age_s=40))
    quorum_nodes.responses = dict.fromkeys(
        quorum_nodes.responses, QuorumResponse(Quorum(102, 7, 10, voters, ()), {})
    )
    if has_successor:
        quorum_nodes.responses[ADDRESSES[103]] = quorum_response(103, 8)
    await poller.poll()
    assert controller(events) == ((103, 8) if has_successor else (102, 7))


@pytest.mark.parametrize(
    ("refusing", "dead", "timeout_s", "is_reported"),
    [(3, 0, 0.01, True), (2, 0, 0.01, False), (3, 0, 3600, False), (2, 1, 0.01, True), (0, 3, 0.01, False)],
)
async def test_missing_leader_is_reported_within_the_timeout_if_every_voter_denies_leading(
    quorum_nodes: QuorumNodes,
    monkeypatch: pytest.MonkeyPatch,
    refusing: int,
    dead: int,
    timeout_s: float,
    is_reported: bool,
) -> None:
    monkeypatch.setattr(module, "UNKNOWN_AFTER_S", PATIENCE_S)
    name = "controller.quorum.voters"
    voters = "101@c:101,102@c:102,103@c:103"
    quorum_nodes.settings = {
        name: ConfigValue(name, voters, ConfigSource.STATIC, is_sensitive=False, is_read_only=True)
    }
    quorum_nodes.responses = dict.fromkeys(
        [*ADDRESSES.values()][:refusing], RequestError(6, "NOT_LEADER_OR_FOLLOWER")
    )
    for address in [*ADDRESSES.values()][refusing : refusing + dead]:
        quorum_nodes.responses[address] = ConnectError(
            str(address), ConnectStep.CONNECT, "", FailureKind.REFUSED
        )
    shared, _ = state(timeout_s=timeout_s)
    poller = ControllerPoller(shared)
    for _ in range(2):
        await poller.poll()

    assert shared.has_no_quorum is poller.is_decided.is_set() is is_reported
