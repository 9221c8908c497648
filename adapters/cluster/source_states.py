"""Stores the latest state from each source, and selects the best source that is not stale for each field."""

from collections.abc import Iterable
from dataclasses import field, replace
from typing import Final

from ktui.adapters.cluster.events import SourceName, SourceState
from ktui.adapters.cluster.model import LEFT_ZOOKEEPER, NO_BROKER, Broker, BrokerState, Mode, ReadFailure
from ktui.adapters.cluster.source_topics import SourceTopics
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.frozen import mutable

SOURCE_PRIORITY: Final = (SourceName.METADATA_LOG, SourceName.ZOOKEEPER, SourceName.POLL)


@mutable
class SourceStateStore:
    """A store of the topics, registered brokers and read failures that each source has reported."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    views: dict[SourceName, SourceTopics] = field(default_factory=dict)
    registered: dict[SourceName, tuple[Broker, ...]] = field(default_factory=dict)
    faults: dict[tuple[SourceName, str, str], ReadFailure] = field(default_factory=dict)

    def view(self, source: SourceName) -> SourceTopics:
        """Return the topics that a source has reported, creating an empty entry on first use."""
        return self.views.setdefault(source, SourceTopics(self.screen))

    def take_fault(self, event: SourceState) -> None:
        """Record the event's failure, keeping its original start time, or clear it if the event has no reason."""
        key = (event.stamp.source, event.what, event.where)
        if event.reason is None:
            self.faults.pop(key, None)
            return
        previous = self.faults.get(key)
        since = previous.since if previous else event.stamp.seen_at
        if event.kind is FailureKind.NOT_REFRESHED:
            since = event.stamp.happened_at or since
        self.faults[key] = ReadFailure(
            what=event.what,
            where=event.where,
            reason=event.reason,
            since=since,
            blocks=event.blocks,
            until=event.until,
            is_urgent=event.is_urgent,
            kind=event.kind,
        )

    def in_use(self, sources: Iterable[SourceName]) -> list[SourceName]:
        """Return the sources without a ZooKeeper that the brokers have left. A rollback brings it back."""
        has_left = (SourceName.ZOOKEEPER, *LEFT_ZOOKEEPER) in self.faults
        return [source for source in sources if not (has_left and source is SourceName.ZOOKEEPER)]

    def current_faults(self) -> tuple[ReadFailure, ...]:
        """Return the sorted failures of the sources that are in use."""
        in_use = self.in_use(SOURCE_PRIORITY)
        faults = (fault for (source, _, _), fault in self.faults.items() if source in in_use)
        return tuple(sorted(faults, key=lambda fault: (fault.what, fault.where)))

    def is_stale(self, source: SourceName, what: str) -> bool:
        """Return whether a source currently fails to read `what`, or has a failure that blocks all reads."""
        return any(
            key[0] is source and (key[1] == what or fault.blocks) for key, fault in self.faults.items()
        )

    @property
    def is_unanswered(self) -> bool:
        """Return whether no broker is responding, as opposed to rejecting ktui's credentials."""
        failure = self.faults.get((SourceName.POLL, *NO_BROKER))
        return failure is not None and failure.blocks and not failure.is_authentication

    @property
    def loaded(self) -> list[SourceName]:
        """Return the sources that have reported every topic."""
        return self.in_use(source for source, view in self.views.items() if view.is_complete)

    def topics_owner(self, holders: Iterable[SourceName]) -> SourceName | None:
        """Return the source among `holders` whose topics should be shown, or None if there is none."""
        return self._best_source(holders, "topics", SOURCE_PRIORITY)

    def brokers_owner(self, mode: Mode) -> SourceName | None:
        """Return the source whose brokers should be shown. During a migration, ZooKeeper knows only some of them."""
        order = SOURCE_PRIORITY
        if mode is Mode.MIGRATING:
            order = (SourceName.METADATA_LOG, SourceName.POLL, SourceName.ZOOKEEPER)
        return self._best_source(self.registered, "brokers", order)

    def brokers_of(self, source: SourceName) -> tuple[Broker, ...]:
        """Return a source's brokers, corrected for those that polling has found to be silent or dead.

        ZooKeeper and the quorum renew every session when they return, including those of dead brokers.
        """
        polled = self.registered.get(SourceName.POLL, ())
        silent = {broker.id: broker for broker in polled if broker.silent_since is not None}
        return tuple(
            replace(broker, state=found.state, silent_since=found.silent_since, is_refusing=found.is_refusing)
            if broker.state is BrokerState.UP and (found := silent.get(broker.id))
            else broker
            for broker in self.registered[source]
        )

    def _best_source(
        self, holders: Iterable[SourceName], what: str, order: tuple[SourceName, ...]
    ) -> SourceName | None:
        """Return the first of `holders` in `order` that is not stale, or the first one if all are stale."""
        available = self.in_use(holders)
        candidates = [source for source in order if source in available]
        fresh = [source for source in candidates if not self.is_stale(source, what)]
        return next(iter(fresh or candidates), None)
