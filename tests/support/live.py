"""Runs the feed without a console, so that tests can wait for snapshots."""

import threading
import time
from collections.abc import Callable
from types import TracebackType
from typing import Self

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.events.event_group import EMPTY_TIMELINE
from ktui.adapters.live.feed import Feed
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.snapshot import EMPTY_RATES
from tests.support.patience import patient


def target(
    brokers: str | None = None, *, controllers: str | None = None, zookeeper: str | None = None
) -> ConnectionConfig:
    return ConnectionConfig(
        bootstrap_servers=parse_addresses(brokers, "brokers") if brokers else (),
        bootstrap_controllers=parse_addresses(controllers, "controllers") if controllers else (),
        zookeeper=zookeeper,
    )


class Live:
    """A context manager that runs a feed and keeps its latest state."""

    def __init__(self, of: ConnectionConfig) -> None:
        self.feed = Feed(of)
        self.snapshot = ClusterSnapshot()
        self.rates = EMPTY_RATES
        self.timeline = EMPTY_TIMELINE
        self.count = 0
        self.on_state: Callable[[ClusterState], None] = lambda state: None
        self._updated = threading.Condition()

    def __enter__(self) -> Self:
        self.feed.start(self._take)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.feed.stop()

    def _take(self, picture: ClusterState) -> None:
        self.on_state(picture)
        with self._updated:
            self.snapshot = picture.snapshot
            self.rates = picture.rates
            self.timeline = picture.timeline
            self.count += 1
            self._updated.notify_all()

    def wait(self, fact: Callable[[ClusterSnapshot], bool], within_s: float = 20.0) -> ClusterSnapshot:
        """Return the first snapshot that satisfies the condition.

        Raises AssertionError with the last one on timeout.
        """
        within_s = patient(within_s)
        until = time.monotonic() + within_s
        with self._updated:
            while not fact(self.snapshot):
                if not self._updated.wait(until - time.monotonic()) and not fact(self.snapshot):
                    raise AssertionError(
                        f"condition not met within {within_s} s: {_short(self.snapshot)}; {self.feed.last_error()}"
                    )
            return self.snapshot


def is_fully_loaded(snapshot: ClusterSnapshot) -> bool:
    """Return whether the brokers, the controller, and the topics with their configs are all loaded."""
    return (
        snapshot.is_loaded
        and snapshot.brokers_loaded
        and snapshot.controller is not None
        and all(topic.settings.min_isr is not None for topic in snapshot.topics)
    )


def _short(snapshot: ClusterSnapshot) -> str:
    brokers = {broker.id: str(broker.state) for broker in snapshot.brokers}
    return (
        f"mode {snapshot.mode}, controller {snapshot.controller} ({snapshot.controller_reason}), brokers {brokers}, "
        f"{len(snapshot.topics)} topics, {snapshot.topics.health}, faults {snapshot.faults}"
    )
