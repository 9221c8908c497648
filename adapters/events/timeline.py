"""Turn the reducer's steps into event groups. Only the source that owns a field reports its changes."""

import time
from base64 import urlsafe_b64encode
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from itertools import chain
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.model import Broker, BrokerState, Controller, Quorum
from ktui.adapters.cluster.source_topics import TopicDiff
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.connectors.model import Connector
from ktui.adapters.events.broker_changes import BrokerChangeDetector
from ktui.adapters.events.changes import ChangeBlockBuilder
from ktui.adapters.events.connector_changes import ConnectorIncidentTracker
from ktui.adapters.events.controller_changes import ControllerChangeDetector
from ktui.adapters.events.differ import TopicDiffer
from ktui.adapters.events.elections import ElectionTracker
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.events.incident_tracker import CONTROLLER, EntryListener, IncidentTracker
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.partition_changes import NO_CAUSES, PossibleCauses
from ktui.adapters.events.reassignments import ReassignmentDetector, ReassignmentTransition
from ktui.adapters.events.voter_changes import voter_changes
from ktui.frozen import mutable

LIMIT_BYTES: Final = 32 * 1024 * 1024
"""The memory limit for events. The oldest are dropped, so that repeated failures cannot exhaust memory."""
BURST_S: Final = 1.0
"""The longest gap between config, ACL or feature changes that still form one event group."""
QUORUM: Final = "quorum"
_FIRST_READ_S: Final = 30.0
"""The time in which the topics of a replacement cluster are read. Later differences are real changes."""


class Timeline:
    """The history of a cluster's events, grouped by cause.

    Only the feed's thread updates it. Any thread may read `view`.
    """

    def __init__(
        self,
        *,
        clock: Callable[[], float] = time.monotonic,
        limit_bytes: int = LIMIT_BYTES,
        screen: ScreenPriority | None = None,
    ) -> None:
        self._screen = screen or ScreenPriority()
        self._clock = clock
        self._limit_bytes = limit_bytes
        self._incidents = IncidentTracker(clock, limit_bytes)
        self._topics = TopicChangeDetector()
        self._brokers = BrokerChangeDetector()
        self._controller = ControllerChangeDetector()
        self._leaderless_since: float | None = None
        self._quorum: Quorum | None = None
        self._replaced_at: float | None = None
        """When another cluster took over, until its topics have been read."""
        self._connectors = ConnectorIncidentTracker()
        self._reassignments = ReassignmentDetector()
        self.elections = ElectionTracker()
        self._lists_reassignments = False
        self._levels: dict[str, int] = {}
        self._new_topics: set[str] = set()
        """Newly created topics, whose first configuration is not a change."""
        self.view = TimelineSnapshot()

    def listen(self, listener: EntryListener) -> None:
        """Register a listener for each batch of reported entries. A cause is always reported before its effects."""
        self._incidents.listeners.append(listener)

    def clear(self, since: float) -> None:
        """Discard all events, and restart the timeline at `since` with the current state as the baseline."""
        listeners = self._incidents.listeners
        self._incidents = IncidentTracker(self._clock, self._limit_bytes)
        self._incidents.listeners = listeners
        if self.is_watching:
            self._incidents.store.begin(since)
        self.view = self._incidents.store.snapshot()

    @property
    def incidents(self) -> IncidentTracker:
        """Return the tracker, for a source that has changes but no states to compare."""
        return self._incidents

    @property
    def due(self) -> float | None:
        """Return the clock time by which `settle` must be called, or None if no entry is held back."""
        return self._incidents.due

    @property
    def is_watching(self) -> bool:
        """Return whether the first load is complete, so that differences count as changes."""
        return self._topics.source is not None

    @property
    def topics_source(self) -> SourceName | None:
        """Return the source that last reported topics, or None before the first load."""
        return self._topics.source

    # -- updates from the reducer -----------------------------------------------------------------------

    def topics_changed(
        self,
        stamp: Stamp,
        owner: SourceName,
        before: TopicMap,
        after: TopicMap,
        pairs: Sequence[TopicDiff],
        *,
        may_take_over: bool,
        unclean: Collection[tuple[str, int]] = (),
    ) -> None:
        """Record the topic and partition changes of one event, given the owning source's topics before and after it."""
        was_watching = self.is_watching
        pairs = self._topics.update(owner, before, after, pairs, may_take_over=may_take_over)
        if not was_watching:
            self._incidents.store.begin(stamp.seen_at)
        if not pairs:
            return
        self._reassignments.is_noting = owner is SourceName.POLL and self._lists_reassignments
        differ = TopicDiffer(stamp, self._reassignments, unclean, self.elections)
        for pair in self._screen.iterate(pairs):
            differ.add_topic(pair)
        replaced_at = self._replaced_at
        self._replaced_at = None
        if replaced_at is not None and stamp.seen_at - replaced_at <= _FIRST_READ_S:
            self._incidents.end_reassignments(differ.gone)
            return  # Nobody has deleted the other cluster's topics.
        self.elections.drop_topics(differ.gone)
        self.elections.record(differ.unclean)
        self._new_topics.update(differ.fresh)
        for old, new in differ.recreated:
            ids = (format_topic_id(old.id), format_topic_id(new.id))
            self._incidents.add(
                TimelineEntry(EventKind.TOPIC_RECREATED, stamp, topic=new.name, before=ids[0], after=ids[1]),
                "recreated",
            )
        self._incidents.add_changes(differ.build())
        self._incidents.end_reassignments(differ.gone)

    def reassignments_listed(self, stamp: Stamp, topics: TopicMap) -> None:
        """Record the reassignments that have ended, after polling has updated `topics` with those in progress."""
        self._lists_reassignments = True
        steps = list(self._reassignments.drain_ended(topics))
        if steps:
            self._incidents.add_changes(
                [(PossibleCauses(is_moving=True), _reassignment_rows(steps).build(stamp))]
            )

    def brokers_changed(
        self, stamp: Stamp, owner: SourceName, brokers: Iterable[Broker], *, is_fresh: bool
    ) -> None:
        """Record the changes in the owning source's broker list. `is_fresh` means that the source has just
        reported it.
        """
        previous_owner = self._brokers.source
        if not is_fresh and (previous_owner is None or owner is SourceName.POLL):
            return
        for kind, broker, state, detail in self._brokers.update(owner, {b.id: b for b in brokers}):
            self._incidents.add_broker_event(TimelineEntry(kind, stamp, broker=broker, detail=detail), state)

    def date_outages(self, brokers: Iterable[Broker]) -> None:
        """Give each broker's incident the same start and state as its problem."""
        for broker in brokers:
            if broker.state is not BrokerState.UP:
                self._incidents.set_missing(broker.id, is_missing=broker.state is BrokerState.MISSING)
            if broker.first_failed_at is not None:
                self._incidents.date_outage(broker.id, broker.first_failed_at)

    def brokers_forgotten(self, brokers: Iterable[int]) -> None:
        """Close the incidents of brokers that no longer belong to the cluster."""
        self._incidents.end_brokers(brokers)

    def cluster_replaced(self, stamp: Stamp) -> None:
        """Record a gap because a different cluster is responding, and take its state as the new baseline."""
        self._controller.start_over()
        self._replaced_at = stamp.seen_at
        self._quorum = None
        self.elections = ElectionTracker()
        self.gap(stamp, "a different cluster is now responding at this address")

    def leaderless(self, since: float) -> None:
        """Note when the quorum lost its leader. That becomes a failover, a quorum loss or nothing at all."""
        self._leaderless_since = self._leaderless_since or since

    def controller_changed(self, stamp: Stamp, controller: Controller | None, *, is_absent: bool) -> None:
        """Record a controller move, or the loss or recovery of the quorum, as reported by the best source."""
        since = self._leaderless_since
        self._leaderless_since = None
        for kind, before, after, detail in self._controller.update(controller, is_absent=is_absent):
            entry = TimelineEntry(kind, stamp, before=before, after=after, detail=detail)
            if kind is EventKind.QUORUM_LOST:
                self._incidents.open(entry, QUORUM)
            elif kind is EventKind.QUORUM_REGAINED:
                self._incidents.close(entry, QUORUM)
            else:
                if since is not None:
                    entry = replace(entry, detail=f"{detail}, failover in {stamp.seen_at - since:.1f} s")
                is_broker = before is not None and self._brokers.has_seen(before)
                causes = PossibleCauses(away=(before,)) if is_broker and before is not None else NO_CAUSES
                self._incidents.add_with_causes(entry, causes, CONTROLLER, opened=QUORUM)

    def quorum_observed(self, stamp: Stamp, quorum: Quorum) -> None:
        """Record the voters that were added or removed since the leader last reported the quorum."""
        before = self._quorum
        self._quorum = quorum
        for entry in voter_changes(stamp, before or quorum, quorum):
            self._incidents.add(entry, "voters")

    def config_changed(
        self, stamp: Stamp, resource_type: str, name: str, before: Mapping[str, str | None],
        after: Mapping[str, str | None],
    ) -> None:  # fmt: skip
        """Record one entry for each changed config of a resource. `before` holds the previous values, where known."""
        topic = name if resource_type == "topic" and name else None
        broker = int(name) if resource_type == "broker" and name.isdecimal() else None
        suffix = (
            "" if topic is not None or broker is not None else f" of {resource_type} {name or '(default)'}"
        )
        for setting, value in after.items():
            entry = TimelineEntry(
                EventKind.CONFIG_CHANGED, stamp, broker=broker, topic=topic,
                before=before.get(setting), after=value, detail=f"{setting}{suffix}",
            )  # fmt: skip
            self._incidents.add(entry, "config", joins_s=BURST_S)

    def settings_changed(
        self, stamp: Stamp, topic: str, before: TopicSettings | None, after: TopicSettings
    ) -> None:
        """Record the changes between two polls of a topic's settings. A value that becomes known is not a change."""
        if before is None or before == after or topic in self._new_topics:
            self._new_topics.discard(topic)
            return
        previous = _settings_as_configs(before)
        current = _settings_as_configs(after)
        changed = {
            name: value
            for name, value in current.items()
            if value is not None and previous[name] is not None and value != previous[name]
        }
        if self.is_watching:
            self.config_changed(stamp, "topic", topic, previous, changed)

    def acls_changed(self, stamp: Stamp, added: Iterable[str], removed: Iterable[str]) -> None:
        """Record one entry for each removed and each added ACL."""
        for acl in removed:
            self._incidents.add(
                TimelineEntry(EventKind.ACL_CHANGED, stamp, before=acl), "acl", joins_s=BURST_S
            )
        for acl in added:
            self._incidents.add(
                TimelineEntry(EventKind.ACL_CHANGED, stamp, after=acl), "acl", joins_s=BURST_S
            )

    def features_changed(self, stamp: Stamp, levels: Mapping[str, int]) -> None:
        """Record the new level of each feature, with its previous level if known."""
        for name, level in levels.items():
            before = self._levels.get(name)
            self._levels[name] = level
            entry = TimelineEntry(EventKind.FEATURE_CHANGED, stamp, before=before, after=level, detail=name)
            self._incidents.add(entry, "feature", joins_s=BURST_S)

    def metadata_version_changed(self, stamp: Stamp, before: str, after: str) -> None:
        """Record a change of metadata.version as a feature change."""
        entry = TimelineEntry(
            EventKind.FEATURE_CHANGED, stamp, before=before, after=after, detail="metadata.version"
        )
        self._incidents.add(entry, "feature", joins_s=BURST_S)

    def connectors_changed(self, stamp: Stamp, connectors: Iterable[Connector]) -> None:
        """Record connector failures and recoveries, given the complete current list of connectors."""
        self._connectors.update(self._incidents, stamp, connectors)

    def source_stale(self, stamp: Stamp, reason: str | None) -> None:
        """Record that a source has become stale, or that it has resumed if `reason` is None."""
        group = f"source {stamp.source}"
        if reason is None:
            self._incidents.close(
                TimelineEntry(EventKind.SOURCE_RESUMED, stamp, detail=str(stamp.source)), group
            )
        else:
            self._incidents.open(
                TimelineEntry(EventKind.SOURCE_STALE, stamp, detail=f"{stamp.source}: {reason}"), group
            )

    def gap(self, stamp: Stamp, reason: str) -> None:
        """Record that events may have been missed, and why."""
        self._incidents.add(TimelineEntry(EventKind.GAP, stamp, detail=reason), "gap")

    def settle(self, shares: Mapping[int, BrokerShare]) -> None:
        """Close healed incidents, report the entries that are due, and publish a new `view`.

        Call it after each batch of events, and when `due` is reached.
        """
        self._incidents.close_healed(shares)
        self._incidents.settle()
        self.view = self._incidents.store.snapshot()


def _reassignment_rows(steps: Iterable[ReassignmentTransition]) -> ChangeBlockBuilder:
    """Return a block builder with one row for each started or ended reassignment."""
    rows = ChangeBlockBuilder([])
    for step in steps:
        rows.add(step.kind, step.topic, step.index, step.before, step.after, 0)
    return rows


def _settings_as_configs(settings: TopicSettings) -> dict[str, str | None]:
    """Return a topic's settings as Kafka config names and string values."""
    values = {
        "min.insync.replicas": settings.min_isr,
        "retention.ms": settings.retention_ms,
        "retention.bytes": settings.retention_bytes,
        "cleanup.policy": settings.cleanup_policy,
    }
    return {name: None if value is None else str(value) for name, value in values.items()}


def format_topic_id(topic_id: bytes | None) -> str | None:
    """Format a topic ID as unpadded URL-safe Base64, as Kafka's own tools do."""
    return None if topic_id is None else urlsafe_b64encode(topic_id).rstrip(b"=").decode("ascii")


@mutable
class TopicChangeDetector:
    """A detector of topic changes that handles a change of the source that owns topics.

    While one source owns the topics, its changes are passed through. When another source takes over, the two
    are compared once, so that a lagging or differing source does not cause a burst of changes. `source` is None
    before the first complete load, which is not a change.
    """

    source: SourceName | None = None
    _topics: TopicMap = field(default_factory=TopicMap)
    _unlisted: tuple[Topic, ...] = ()
    """The topics that were marked for deletion when polling took over. Brokers do not list such topics."""

    def update(
        self,
        owner: SourceName,
        before: TopicMap,
        after: TopicMap,
        pairs: Sequence[TopicDiff],
        *,
        may_take_over: bool,
    ) -> Sequence[TopicDiff]:
        """Return the changed topics, given the owner's topics `before` and `after` an event and its changed `pairs`.

        `may_take_over` means that a new owner is known to be up to date.
        """
        if owner is self.source and self._topics is before:
            self._topics = after
            return pairs
        if self.source is None:
            self.source = owner
            self._topics = after
            return ()
        if owner is not self.source and not may_take_over:
            return ()
        previous = self._topics
        self.source = owner
        self._topics = after
        pairs = list(_diff_topics(chain(self._unlisted, previous), after))
        if owner is not SourceName.POLL:
            self._unlisted = ()
            return pairs
        self._unlisted = tuple(old for old, new, _ in pairs if new is None and old and old.is_deleting)
        unlisted = {topic.name for topic in self._unlisted}
        return [pair for pair in pairs if pair.before is None or pair.before.name not in unlisted]


def _diff_topics(previous: Iterable[Topic], topics: TopicMap) -> Iterator[TopicDiff]:
    """Yield an (old, new) pair for each topic that was added, replaced or removed between two topic maps."""
    remaining = {topic.name: topic for topic in previous}
    for topic in topics:
        old = remaining.pop(topic.name, None)
        if old is not topic:
            yield TopicDiff(old, topic)
    for old in remaining.values():
        yield TopicDiff(old, None)
