"""Tracks which brokers are registered, and which are expected but missing."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import field, replace
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.frozen import mutable

_DOWN_STATES: Final = {BrokerState.MISSING, BrokerState.FENCED}
_STARTING_S: Final = 2.0
"""A ZooKeeper-mode broker registers before it listens, so a refusal this soon continues its last outage."""


def merge_polled_brokers(logged: Sequence[Broker], polled: Sequence[Broker] | None) -> tuple[Broker, ...]:
    """Merge the polled brokers into those from the metadata log.

    Only polling reveals the address of the listener that ktui uses, and whether a fenced broker still responds.
    """
    if polled is None:
        return tuple(logged)
    by_id = {broker.id: broker for broker in polled}
    return tuple(_merge_polled_broker(broker, by_id.get(broker.id)) for broker in logged)


def _merge_polled_broker(broker: Broker, polled: Broker | None) -> Broker:
    """Return the broker with its polled address, marked as missing if it is fenced and does not respond."""
    is_fenced = broker.state is BrokerState.FENCED
    if polled is None:
        return replace(broker, state=BrokerState.MISSING) if is_fenced else broker
    # The log reports the fencing of a hung broker before the next poll does.
    is_silent = polled.state is BrokerState.UP and polled.silent_since is not None
    is_unresponsive = is_fenced and (is_silent or polled.state is BrokerState.MISSING)
    state = BrokerState.MISSING if is_unresponsive else broker.state
    if polled.host is None:
        return replace(broker, state=state)
    return replace(broker, state=state, host=polled.host, port=polled.port)


@mutable
class BrokerRegistry:
    """A registry of every broker seen so far, which reports expected brokers as missing when they disappear."""

    versions: dict[int, str] = field(default_factory=dict)
    _merge_polled_broker: dict[int, Broker] = field(default_factory=dict)
    _members: set[int] = field(default_factory=set)
    """The IDs of brokers that were registered and are still expected to be."""
    _has_updated: bool = False
    _knows_registrations: bool = False
    """Whether `_members` also has the registered brokers that are down."""
    _last_outages: dict[int, float | None] = field(default_factory=dict)

    def update(
        self, registered: Sequence[Broker] | None, shares: Mapping[int, BrokerShare], now: float
    ) -> tuple[Broker, ...]:
        """Record the registered brokers, and return them with the missing ones, sorted by ID.

        `registered` is None until a source has reported the brokers. The result is then empty.
        """
        if registered is None:
            return ()
        present = {broker.id: broker for broker in registered}
        self._members.update(present)
        expected = {broker for broker in shares if broker >= 0} | self._members
        for broker in sorted(expected - present.keys()):
            present[broker] = self._missing_broker(broker)
        brokers = tuple(self._merge_with_previous(present[broker], now) for broker in sorted(present))
        self._merge_polled_broker = {broker.id: broker for broker in brokers}
        self._has_updated = True
        return brokers

    def keep_only(self, brokers: Collection[int]) -> None:
        """Stop expecting all brokers but these. Any other broker counts as missing only if it holds a replica."""
        self._members.intersection_update(brokers)
        self._knows_registrations = bool(brokers)

    def forget(self, broker: int) -> None:
        """Stop expecting a broker that was unregistered."""
        self._members.discard(broker)

    @property
    def seen(self) -> tuple[Broker, ...]:
        """Return all brokers as of the last update."""
        return tuple(self._merge_polled_broker.values())

    def recall(self, seen: Sequence[Broker]) -> None:
        """Restore the registry from the brokers that another registry has seen."""
        self._merge_polled_broker = {broker.id: broker for broker in seen}
        self._members = {
            broker.id for broker in seen if broker.host is not None and not broker.is_unregistered
        }
        self._knows_registrations = any(broker.is_unregistered for broker in seen)
        self._has_updated = bool(seen)

    def _missing_broker(self, broker_id: int) -> Broker:
        """Return the broker marked as missing, with its last known details."""
        seen = self._merge_polled_broker.get(broker_id) or Broker(
            broker_id, None, None, None, BrokerState.MISSING
        )
        is_unregistered = self._knows_registrations and broker_id not in self._members
        return replace(seen, state=BrokerState.MISSING, is_unregistered=is_unregistered)

    def _merge_with_previous(self, broker: Broker, now: float) -> Broker:
        """Return the broker with its version, its last known address and the time when it entered its current state."""
        seen = self._merge_polled_broker.get(broker.id)
        version = broker.version or self.versions.get(broker.id)
        if seen is None:
            # A broker that only appears in replica lists was already missing before they were read.
            is_new = self._has_updated and broker.state is not BrokerState.MISSING
            return replace(broker, version=version, since=now if is_new else broker.since)
        if broker.host is None:
            broker = replace(broker, host=seen.host, port=seen.port, rack=seen.rack)
        # A broker that was fenced at startup is reported as missing until it has been queried directly.
        was_down = seen.since is None and {seen.state, broker.state} == _DOWN_STATES
        since = (seen.since or broker.since) if was_down or seen.state is broker.state else now
        return self._with_outage_start(replace(broker, version=version, since=since), seen)

    def _with_outage_start(self, broker: Broker, before: Broker) -> Broker:
        """Carry the start of an outage over to the broker's next state."""
        if before.state is BrokerState.UP and before.version is None:
            return broker  # ktui has never reached it, so its silence does not date the failure.
        earlier = before.outage_since
        own = broker.outage_since
        if before.state in _DOWN_STATES:
            self._last_outages[broker.id] = earlier
        elif broker.state is BrokerState.UP and own and own < (broker.since or 0.0) + _STARTING_S:
            earlier = earlier or self._last_outages.get(broker.id)
        return replace(broker, first_failed_at=earlier) if earlier and own and earlier < own else broker
