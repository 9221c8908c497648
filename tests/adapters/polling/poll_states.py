"""Builds a poll state without connections, which records its events."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import cast

from ktui.adapters.client.connections.any_broker import PreferredEndpoints
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.events import ClusterEvent, SourceState
from ktui.adapters.cluster.model import Broker, BrokerState, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.polling.poller import PollState
from ktui.adapters.problems.model import Problem
from tests.support.clusters.stubs import StubLink, StubPool


@dataclass(frozen=True)
class UnconnectedLink(StubLink):
    """A link that names a node, or None for any node, and never sends anything."""

    node: int | Address | None
    lane: Lane
    address: None = None

    async def versions(self) -> Mapping[int, VersionRange]:
        raise NotImplementedError

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        raise NotImplementedError


class NowherePool(StubPool):
    def __init__(self) -> None:
        self.learned: Mapping[int, Address] = {}
        self.network = NetworkMeter()
        self.choice = PreferredEndpoints(tuple, tuple)

    def link(
        self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False
    ) -> UnconnectedLink:
        return UnconnectedLink(node, lane)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> UnconnectedLink:
        return UnconnectedLink(None, lane)

    def endpoint(self, address: Address) -> Address:
        return address

    def address_of(self, broker: int) -> Address | None:
        return self.learned.get(broker)

    def renew_connections(self, broker: int, *, opened_before: float) -> None:
        """Do nothing, since there are no connections."""

    def restart_overdue_attempts(self) -> None:
        """Do nothing, since there are no connections."""

    def learn(self, brokers: Mapping[int, Address]) -> None:
        self.learned = brokers


class EmittedEvents(list[ClusterEvent]):
    """All emitted events, in order."""

    def __call__(self, events: Sequence[ClusterEvent]) -> None:
        self.extend(events)

    def last(self, kind: type[ClusterEvent]) -> ClusterEvent:
        return next(event for event in reversed(self) if isinstance(event, kind))

    def problems(self) -> tuple[Problem, ...]:
        return ProblemDetector().check(SnapshotReducer().apply(self), now=0.0).problems

    def reasons(self, what: str) -> list[str | None]:
        return [event.reason for event in self if isinstance(event, SourceState) and event.what == what]


def state(
    mode: Mode = Mode.KRAFT, brokers: Sequence[int] = (1, 2, 3), **target: object
) -> tuple[PollState, EmittedEvents]:
    """Return a state that already knows the cluster's mode and brokers."""
    events = EmittedEvents()
    pool = cast(BrokerPool, NowherePool())
    made = PollState(ConnectionConfig(**target), pool, pool, events, mode)  # type: ignore[arg-type]
    made.brokers = {i: Broker(i, f"host{i}", 9092, None, BrokerState.UP) for i in brokers}
    made.is_mode_reported = True
    made.orient()
    return made, events
