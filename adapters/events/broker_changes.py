"""Detect brokers that joined, left, restarted or changed state between successive broker lists."""

from collections.abc import Iterator, Mapping
from dataclasses import field

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import mutable

type BrokerTransition = tuple[EventKind, int, BrokerState, str | None]
"""The event kind, the broker ID, the broker's new state, and optional detail text."""


@mutable
class BrokerChangeDetector:
    """A detector that compares each broker list with the previous one."""

    source: SourceName | None = None
    _brokers: Mapping[int, Broker] = field(default_factory=dict)
    _epochs: dict[int, int] = field(default_factory=dict)
    """The latest epoch of every broker that has ever registered."""
    _seen: set[int] = field(default_factory=set)
    _addresses: dict[int, str] = field(default_factory=dict)
    """The last address of every broker. Without epochs, a new address is the only sign of a quick restart."""

    def update(self, source: SourceName, brokers: Mapping[int, Broker]) -> list[BrokerTransition]:
        """Store a new broker list and return the changes since the previous list. The first list yields none."""
        before = self._brokers
        self._brokers = brokers
        self._seen.update(brokers)
        if source is not self.source:
            is_first = self.source is None
            self.source = source
            self._epochs.clear()
            self._addresses.clear()
            steps = [] if is_first else list(_liveness_changes(before, brokers))
        elif brokers == before:
            return []
        else:
            steps = [
                step
                for broker in sorted(before.keys() | brokers.keys())
                for step in self._transitions(before.get(broker), brokers.get(broker))
            ]
        self._epochs.update((b.id, b.epoch) for b in brokers.values() if b.epoch is not None)
        self._addresses.update(
            (b.id, f"{b.host}:{b.port}")
            for b in brokers.values()
            if b.host and b.state is not BrokerState.MISSING
        )
        return steps

    def has_seen(self, broker: int) -> bool:
        """Return whether this ID belongs to a current or former broker."""
        return broker in self._seen

    def _transitions(self, previous: Broker | None, current: Broker | None) -> Iterator[BrokerTransition]:
        """Yield the event, if any, that leads from a broker's previous state to its current state."""
        if current is None or current.state is BrokerState.MISSING:
            if previous is not None and previous.state is not BrokerState.MISSING:
                yield (EventKind.BROKER_LEFT, previous.id, BrokerState.MISSING, None)
            return
        known_epoch = self._epochs.get(current.id)
        known_address = self._addresses.get(current.id)
        address = f"{current.host}:{current.port}"
        was_present = previous is not None and previous.state is not BrokerState.MISSING
        if known_epoch is not None and current.epoch is not None and known_epoch != current.epoch:
            yield (
                EventKind.BROKER_RESTARTED,
                current.id,
                current.state,
                f"epoch {known_epoch} → {current.epoch}",
            )
        elif known_epoch is None and current.host and known_address not in (None, address):
            yield (
                EventKind.BROKER_RESTARTED,
                current.id,
                current.state,
                f"address {known_address} → {address}",
            )
        elif previous is None or (not was_present and current.state is BrokerState.UP):
            yield (EventKind.BROKER_JOINED, current.id, current.state, None)
        elif previous.state is not current.state:
            kind = {
                BrokerState.UP: EventKind.BROKER_UNFENCED,
                BrokerState.FENCED: EventKind.BROKER_FENCED,
                BrokerState.SHUTTING_DOWN: EventKind.BROKER_SHUTTING_DOWN,
            }[current.state]
            yield (kind, current.id, current.state, None)


def _liveness_changes(
    before: Mapping[int, Broker], brokers: Mapping[int, Broker]
) -> Iterator[BrokerTransition]:
    """Yield the brokers that went down or came up, which is all that is comparable between two sources."""
    previously_up = _up_broker_ids(before)
    currently_up = _up_broker_ids(brokers)
    for broker in sorted(previously_up - currently_up):
        yield (EventKind.BROKER_LEFT, broker, BrokerState.MISSING, None)
    for broker in sorted(currently_up - previously_up):
        yield (EventKind.BROKER_JOINED, broker, BrokerState.UP, None)


def _up_broker_ids(brokers: Mapping[int, Broker]) -> set[int]:
    return {broker.id for broker in brokers.values() if broker.state is BrokerState.UP}
