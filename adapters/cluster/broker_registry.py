"""The roll of brokers: those that are registered, and those that ought to be and are missing."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import Broker, BrokerState

_AWAY: Final = {BrokerState.MISSING, BrokerState.FENCED}


def as_seen_by_us(logged: Sequence[Broker], polled: Sequence[Broker] | None) -> tuple[Broker, ...]:
    """The brokers of the metadata log, with what only asking tells: the address of the listener that we talk to,
    and whether a fenced one still answers."""
    if polled is None:
        return tuple(logged)
    by_id = {broker.id: broker for broker in polled}
    return tuple(_seen(broker, by_id.get(broker.id)) for broker in logged)


def _seen(broker: Broker, polled: Broker | None) -> Broker:
    is_fenced = broker.state is BrokerState.FENCED
    if polled is None:
        return replace(broker, state=BrokerState.MISSING) if is_fenced else broker
    is_silent = is_fenced and polled.state is BrokerState.MISSING
    state = BrokerState.MISSING if is_silent else broker.state
    if polled.host is None:
        return replace(broker, state=state)
    return replace(broker, state=state, host=polled.host, port=polled.port)


@dataclass(slots=True)
class BrokerRegistry:
    """Remembers every broker that was seen; `call` gives the present state of each."""

    versions: dict[int, str] = field(default_factory=dict)
    _seen: dict[int, Broker] = field(default_factory=dict)
    _members: set[int] = field(default_factory=set)
    """Those that were registered and, as far as is known, still ought to be."""
    _has_called: bool = False

    def call(
        self, registered: Sequence[Broker] | None, shares: Mapping[int, BrokerShare], now: float
    ) -> tuple[Broker, ...]:
        """All brokers by id. `registered` is None while no source has told of them."""
        if registered is None:
            return ()
        present = {broker.id: broker for broker in registered}
        self._members.update(present)
        expected = {broker for broker in shares if broker >= 0} | self._members
        for broker in sorted(expected - present.keys()):
            present[broker] = self._missing(broker)
        roll = tuple(self._dated(present[broker], now) for broker in sorted(present))
        self._seen = {broker.id: broker for broker in roll}
        self._has_called = True
        return roll

    def keep_only(self, brokers: Collection[int]) -> None:
        """Only these are still registered; any other broker is missed only if it holds a replica."""
        self._members.intersection_update(brokers)

    def forget(self, broker: int) -> None:
        """It was unregistered."""
        self._members.discard(broker)

    @property
    def seen(self) -> tuple[Broker, ...]:
        """Every broker as it was when it was called last."""
        return tuple(self._seen.values())

    def recall(self, seen: Sequence[Broker]) -> None:
        """Begin with what another roll has seen."""
        self._seen = {broker.id: broker for broker in seen}
        self._members = {broker.id for broker in seen if broker.host is not None}
        self._has_called = bool(seen)

    def _missing(self, broker_id: int) -> Broker:
        seen = self._seen.get(broker_id)
        if seen is None:
            return Broker(broker_id, None, None, None, BrokerState.MISSING)
        return replace(seen, state=BrokerState.MISSING)

    def _dated(self, broker: Broker, now: float) -> Broker:
        seen = self._seen.get(broker.id)
        version = broker.version or self.versions.get(broker.id)
        if seen is None:
            # One that only replica lists name was missing before they were read.
            is_news = self._has_called and broker.state is not BrokerState.MISSING
            return replace(broker, version=version, since=now if is_news else broker.since)
        if broker.host is None:
            broker = replace(broker, host=seen.host, port=seen.port, rack=seen.rack)
        # One that was fenced at the first look is called missing until it was asked itself.
        was_away = seen.since is None and {seen.state, broker.state} == _AWAY
        since = (seen.since or broker.since) if was_away or seen.state is broker.state else now
        return replace(broker, version=version, since=since)
