"""Track the brokers and controllers that are registered in the metadata log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Final

from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.metadata_log.decoding.records import (
    BrokerRegistered,
    BrokerStateChanged,
    BrokerUnregistered,
    ControllerRegistered,
    ControllerUnregistered,
    RegisteredListener,
)
from ktui.aliases import method_aliases

PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
"""The security protocols, indexed by their `SecurityProtocol` code in kafka-clients."""

MemberChange = (
    BrokerRegistered | BrokerUnregistered | BrokerStateChanged | ControllerRegistered | ControllerUnregistered
)


@method_aliases(take="apply", told="list_brokers", up="unfenced_ids")
@dataclass(slots=True)
class NodeRegistry:
    """The registered brokers and controllers.

    If a broker has several listeners, `protocol` is the security protocol of the listener to report.
    """

    protocol: str | None = None
    brokers: dict[int, BrokerRegistered] = field(default_factory=dict)
    controllers: dict[int, tuple[RegisteredListener, ...]] = field(default_factory=dict)
    _registered_at: dict[int, float] = field(default_factory=dict)
    _fenced_at: dict[int, float | None] = field(default_factory=dict)
    """The time at which each fenced broker was fenced. Registering again does not reset it."""

    def apply(self, change: MemberChange, at: float | None) -> bool:
        """Apply a registration or state change made at time `at` (None if unknown). Return whether the brokers
        changed.
        """
        match change:
            case BrokerRegistered():
                self.brokers[change.id] = change
                if at is None:
                    self._registered_at.pop(change.id, None)
                else:
                    self._registered_at[change.id] = at
                self._update_fenced_at(change, at)
            case BrokerUnregistered():
                self._registered_at.pop(change.id, None)
                self._fenced_at.pop(change.id, None)
                return self.brokers.pop(change.id, None) is not None
            case BrokerStateChanged():
                return self._apply_state_change(change, at)
            case ControllerRegistered():
                self.controllers[change.id] = change.listeners
                return False
            case ControllerUnregistered():
                self.controllers.pop(change.id, None)
                return False
        return True

    def unfenced_ids(self) -> frozenset[int]:
        """Return the IDs of the brokers that are registered and not fenced."""
        return frozenset(broker.id for broker in self.brokers.values() if not broker.is_fenced)

    def list_brokers(self) -> list[Broker]:
        """Return the registered brokers in the cluster model's form, sorted by ID."""
        return [self._to_broker(self.brokers[broker]) for broker in sorted(self.brokers)]

    def controller_endpoint(self, controller: int) -> str | None:
        """Return a controller's host:port, or None if it is not in the log (which has it from Kafka 3.7)."""
        listeners = self.controllers.get(controller)
        return f"{listeners[0].host}:{listeners[0].port}" if listeners else None

    def _update_fenced_at(self, broker: BrokerRegistered, at: float | None) -> None:
        """Record when a broker was first fenced, or clear the time if it is not fenced."""
        if broker.is_fenced:
            self._fenced_at.setdefault(broker.id, at)
        else:
            self._fenced_at.pop(broker.id, None)

    def _apply_state_change(self, change: BrokerStateChanged, at: float | None) -> bool:
        """Apply a fencing or shutdown change to a registered broker, and return whether its state changed."""
        previous = self.brokers.get(change.id)
        if previous is None:
            return False
        updated = replace(
            previous,
            is_fenced=previous.is_fenced if change.is_fenced is None else change.is_fenced,
            is_shutting_down=previous.is_shutting_down or bool(change.is_shutting_down),
        )
        self.brokers[change.id] = updated
        self._update_fenced_at(updated, at)
        return updated != previous

    def _to_broker(self, broker: BrokerRegistered) -> Broker:
        """Convert a broker registration to the cluster model's broker."""
        state = BrokerState.UP
        if broker.is_fenced:
            state = BrokerState.FENCED
        elif broker.is_shutting_down:
            state = BrokerState.SHUTTING_DOWN
        listener = self._select_listener(broker.listeners)
        return Broker(
            broker.id,
            listener.host if listener else None,
            listener.port if listener else None,
            broker.rack,
            state,
            self._fenced_at.get(broker.id),
            registered_at=self._registered_at.get(broker.id),
            epoch=broker.epoch,
        )

    def _select_listener(self, listeners: Sequence[RegisteredListener]) -> RegisteredListener | None:
        """Return the listener that uses the configured security protocol, or else the first listener."""
        for listener in listeners:
            code = listener.security_protocol
            if self.protocol is not None and PROTOCOLS[code : code + 1] == (self.protocol,):
                return listener
        return listeners[0] if listeners else None
