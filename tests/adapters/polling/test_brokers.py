import asyncio
import time
from dataclasses import replace
from math import inf
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.client.requests.describe_cluster import ClusterDescription, DescribedBroker
from ktui.adapters.cluster.events import BrokersChanged, SourceState
from ktui.adapters.cluster.model import MIN_ISR, NO_BROKER, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    WrongClusterError,
)
from ktui.adapters.polling import brokers as module
from ktui.adapters.polling.brokers import BrokersPoller
from ktui.adapters.polling.scope import LIVE
from tests.adapters.polling.poll_states import UnconnectedLink, state
from tests.support.patience import PATIENCE_S

THREE = tuple(DescribedBroker(number, f"host{number}", 9092, None) for number in (1, 2, 3))


async def test_empty_broker_list_from_a_starting_broker_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    responses = [THREE, ()]

    async def describe(*_: Any, **__: Any) -> ClusterDescription:
        return ClusterDescription("c", responses.pop(0), reports_fenced=False)

    monkeypatch.setattr(module, "describe_cluster", describe)
    shared, events = state(Mode.ZOOKEEPER)
    poller = BrokersPoller(shared, lambda were_known: None)
    await poller.poll()
    with pytest.raises(NoResponseError, match="still starting"):
        await poller.poll()
    assert sum(isinstance(event, BrokersChanged) for event in events) == 1


class Silent:
    """Brokers of which only some respond. A request to any broker reaches a silent one first."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *responding: int) -> None:
        self.responding = responding
        self.queried: list[object] = []
        monkeypatch.setattr(module, "describe_cluster", self._describe)

    async def _describe(self, link: UnconnectedLink) -> ClusterDescription:
        self.queried.append(link.node)
        if link.node not in self.responding:
            raise NoResponseError("silent")
        return ClusterDescription("c", THREE, reports_fenced=True)


async def test_broker_list_is_fetched_from_another_broker_after_the_first_one_times_out(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = Silent(monkeypatch, 3)
    shared, events = state()
    poller = BrokersPoller(shared, lambda were_known: None)
    with pytest.raises(NoResponseError):
        await poller.poll()
    assert brokers.queried == [None]
    await poller.poll()
    assert shared.heard_at is not None
    assert any(isinstance(event, BrokersChanged) for event in events)


async def test_broker_poll_reports_a_failure_until_any_broker_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = Silent(monkeypatch)
    shared, events = state()
    poller = BrokersPoller(shared, lambda were_known: None)
    task = asyncio.create_task(poller.run())
    async with asyncio.timeout(PATIENCE_S):
        await poller.first_round.wait()
    assert set(brokers.queried) == {None, 1, 2, 3}
    fault = events.last(SourceState)
    assert isinstance(fault, SourceState)
    assert (fault.what, fault.where, fault.blocks) == (*NO_BROKER, True)
    brokers.responding = (2,)
    poller.hurry()
    async with asyncio.timeout(PATIENCE_S):
        while shared.heard_at is None:  # noqa: ASYNC110 - set by the question
            await asyncio.sleep(0)
    assert events.reasons("brokers") == ["silent", None]
    task.cancel()


def test_cluster_id_mismatch_is_not_reported_as_an_unreachable_cluster() -> None:
    shared, events = state()
    BrokersPoller(shared, lambda were_known: None).on_failure(WrongClusterError("another one"))
    fault = events.last(SourceState)
    assert isinstance(fault, SourceState)
    assert (fault.what, fault.where) != NO_BROKER


@pytest.mark.parametrize(
    ("has_no_quorum", "refusing", "up"),
    [(True, {2}, [1, 3]), (False, {2}, [1, 2, 3]), (True, {1, 2, 3}, [1, 2, 3])],
)
async def test_broker_that_refuses_connections_is_marked_missing_while_the_quorum_is_down(
    monkeypatch: pytest.MonkeyPatch, has_no_quorum: bool, refusing: set[int], up: list[int]
) -> None:
    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", THREE, reports_fenced=True)

    async def versions(link: UnconnectedLink) -> None:
        if link.node in refusing and not is_restarted:
            raise ConnectError(
                f"host{link.node}:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
            )

    monkeypatch.setattr(module, "describe_cluster", describe)
    monkeypatch.setattr(module, "api_versions", versions)
    shared, _ = state()
    poller = BrokersPoller(shared, lambda were_known: None)
    is_restarted = False
    for is_lost in (has_no_quorum, False):
        shared.has_no_quorum = is_lost
        await poller.poll()
        assert shared.up == up
    is_restarted = True
    await poller.poll()
    assert shared.up == [1, 2, 3]


async def test_unfenced_broker_that_refuses_connections_counts_as_up_only_while_there_is_a_quorum(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Broker 2 is alive, but its advertised address refuses our connections, as with a missing port-forward."""

    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", THREE, reports_fenced=True)

    async def versions(link: UnconnectedLink) -> None:
        if link.node == 2:
            raise ConnectError("host2:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)

    monkeypatch.setattr(module, "describe_cluster", describe)
    monkeypatch.setattr(module, "api_versions", versions)
    monkeypatch.setattr(module, "FENCED_WITHIN_S", -1)
    shared, _ = state()
    poller = BrokersPoller(shared, lambda were_known: None)
    for has_no_quorum, up in ((True, [1, 3]), (False, [1, 2, 3])):
        shared.has_no_quorum = has_no_quorum
        await poller.poll()
        assert shared.up == up


async def test_dead_broker_stays_missing_even_if_stale_metadata_lists_it_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """After the quorum returns, a probe may time out, and a broker that was hung may report an old list."""

    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", listed, reports_fenced=False)

    async def versions(link: UnconnectedLink) -> None:
        if link.node == 3:
            raise error

    monkeypatch.setattr(module, "describe_cluster", describe)
    monkeypatch.setattr(module, "api_versions", versions)
    shared, _ = state()
    poller = BrokersPoller(shared, lambda were_known: None)
    refused = ConnectError("host3:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    shared.has_no_quorum = True
    for step in ((THREE, refused), (THREE, NoResponseError("late")), (THREE[:2], refused), (THREE, refused)):
        listed, error = step
        await poller.poll()
        assert shared.up == [1, 2]
        shared.has_no_quorum = False


async def test_poll_timeout_is_not_an_outage_if_a_broker_responds_on_another_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    poll_state, events = state()
    address = Address("host2", 9092)
    poll_state.pool.learn({2: address})

    async def time_out(_: UnconnectedLink) -> ClusterDescription:
        poll_state.pool.network.node(address).record_response()
        raise NoResponseError("silent")

    monkeypatch.setattr(module, "describe_cluster", time_out)
    monkeypatch.setattr(module, "PERIOD_S", 0.0)
    poller = BrokersPoller(poll_state, lambda were_known: None)
    with pytest.raises(NoResponseError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    assert [event.blocks for event in events if isinstance(event, SourceState)] == [False]
    assert poller.last_error is None


async def test_only_brokers_that_respond_are_cleared_once_a_total_network_outage_ends(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    Silent(monkeypatch, 3)
    poll_state, _ = state()
    poller = BrokersPoller(poll_state, lambda were_known: None)
    with pytest.raises(NoResponseError) as caught:
        await poller.poll()
    poller.on_failure(caught.value)
    poll_state.silent = {1: 100.0, 2: 100.0, 3: 100.0}
    failures_left = {1: 1, 2: inf, 3: 0}

    async def respond(link: UnconnectedLink) -> None:
        if failures_left[link.node]:
            failures_left[link.node] -= 1
            raise NoResponseError("silent")

    monkeypatch.setattr(module, "api_versions", respond)
    await poller.poll()
    assert poll_state.silent == {2: 100.0}
    assert poll_state.recovered_at > -inf


@pytest.mark.parametrize("follows_changes", [True, False])
async def test_silent_brokers_are_rechecked_after_an_unreported_outage_only_if_the_scope_follows_changes(
    monkeypatch: pytest.MonkeyPatch, follows_changes: bool
) -> None:
    Silent(monkeypatch, 3)
    monkeypatch.setattr(module, "api_versions", AsyncMock())
    poller = BrokersPoller(state()[0], lambda were_known: None)
    poller.state.scope = replace(LIVE, follows_changes=follows_changes)
    with pytest.raises(NoResponseError):
        await poller.poll()
    poller.state.silent = {2: 100.0}
    await poller.poll()
    assert (2 not in poller.state.silent) is follows_changes


@pytest.mark.parametrize(
    ("step", "kind", "probes"),
    [
        (ConnectStep.TLS, FailureKind.TIMEOUT, 2),
        (ConnectStep.CONNECT, FailureKind.REFUSED, 1),
        (ConnectStep.PROTOCOL, FailureKind.CLOSED, 1),
        (ConnectStep.SASL, FailureKind.LOGIN_TIMEOUT, 1),
    ],
)
async def test_broker_is_probed_again_after_an_outage_only_if_the_first_probe_was_lost(
    monkeypatch: pytest.MonkeyPatch, step: ConnectStep, kind: FailureKind, probes: int
) -> None:
    Silent(monkeypatch, None)
    probe = AsyncMock(side_effect=ConnectError("host2:9092", step, "failed", kind))
    monkeypatch.setattr(module, "api_versions", probe)
    poller = BrokersPoller(state()[0], lambda were_known: None)
    poller.on_failure(NoResponseError("silent"))
    poller.state.silent = {2: 100.0}
    await poller.poll()
    assert (probe.await_count, poller.state.silent) == (probes, {2: 100.0})


async def test_broker_poller_notifies_other_pollers_once_when_it_recovers_from_a_connection_failure(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", THREE, reports_fenced=True)

    monkeypatch.setattr(module, "describe_cluster", describe)
    changes: list[bool] = []
    poller = BrokersPoller(state()[0], changes.append)
    await poller.poll()
    changes.clear()
    poller.on_failure(ConnectError("host1:9092", ConnectStep.CONNECT, "refused", FailureKind.REFUSED))
    await poller.poll()
    await poller.poll()
    assert changes == [True]


@pytest.mark.parametrize(
    ("failed_at", "zookeeper", "up"),
    [
        ("cluster", None, [1, 3]),
        (None, None, [1, 2, 3]),
        ("topics", None, [1, 2, 3]),
        ("cluster", "zk", [1, 2, 3]),
    ],
)
async def test_broker_that_refuses_connections_is_missing_during_a_suspected_zookeeper_outage(
    monkeypatch: pytest.MonkeyPatch, failed_at: str | None, zookeeper: str | None, up: list[int]
) -> None:
    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", THREE, reports_fenced=False)

    async def versions(link: UnconnectedLink) -> None:
        if link.node == 2:
            raise ConnectError("host2:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)

    monkeypatch.setattr(module, "describe_cluster", describe)
    monkeypatch.setattr(module, "api_versions", versions)
    shared, _ = state(Mode.ZOOKEEPER, zookeeper=zookeeper)
    shared.silent = {2: 1.0}
    if failed_at is not None:
        shared.set_fault(MIN_ISR, failed_at, "not read")
    await BrokersPoller(shared, lambda were_known: None).poll()
    assert shared.up == up


@pytest.mark.parametrize(
    ("leaderless_s", "has_majority", "up"),
    [(2, True, [1, 2, 3]), (2, None, [1, 2, 3]), (2, False, [1, 3]), (20, True, [1, 3])],
)
async def test_refusing_broker_is_left_for_the_next_controller_to_fence_during_a_failover(
    monkeypatch: pytest.MonkeyPatch, leaderless_s: int, has_majority: bool | None, up: list[int]
) -> None:
    async def describe(_: UnconnectedLink) -> ClusterDescription:
        return ClusterDescription("c", THREE, reports_fenced=True)

    async def versions(link: UnconnectedLink) -> None:
        if link.node == 2:
            raise ConnectError("host2:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)

    monkeypatch.setattr(module, "describe_cluster", describe)
    monkeypatch.setattr(module, "api_versions", versions)
    shared, _ = state()
    shared.has_no_quorum = True
    shared.has_majority = has_majority
    shared.leader_seen_at = time.monotonic() - leaderless_s
    await BrokersPoller(shared, lambda were_known: None).poll()
    assert shared.up == up
