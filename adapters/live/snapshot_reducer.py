"""Reduces the events of all sources to cluster snapshots, and decides which source supplies each field.

Each source's topics and brokers are kept, and the snapshot shows those of the best source that is not stale. A
better source can therefore fail and recover without anything being requested twice.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final, assert_never

from ktui.adapters.cluster.broker_registry import BrokerRegistry, merge_polled_brokers
from ktui.adapters.cluster.cluster_mode import ClusterModeTracker
from ktui.adapters.cluster.disk_sizes import SizeStore
from ktui.adapters.cluster.dual_write import without_lost_controller
from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.events import (
    AclsChanged,
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    ControllersProbed,
    EligibleLeadersObserved,
    FeaturesChanged,
    Gap,
    LogDirsObserved,
    MovingChanged,
    PartitionsChanged,
    QuorumObserved,
    SettingsChanged,
    SourceName,
    SourceState,
    Stamp,
    TopicsReplaced,
    VersionsInferred,
)
from ktui.adapters.cluster.min_isr import any_strict_min_isr
from ktui.adapters.cluster.misreported_brokers import absent_brokers
from ktui.adapters.cluster.model import (
    NO_BROKER,
    Broker,
    BrokerState,
    ClusterSnapshot,
    Controller,
    Mode,
    is_same_snapshot,
)
from ktui.adapters.cluster.problem_times import PartitionProblemTracker
from ktui.adapters.cluster.problems.node_states import without_down_controller
from ktui.adapters.cluster.reassigning import AddingReplicas
from ktui.adapters.cluster.reducer_observer import ReducerObserver
from ktui.adapters.cluster.served_topics import ServedTopics
from ktui.adapters.cluster.source_states import SourceStateStore
from ktui.adapters.cluster.source_topics import TopicDiff
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.frozen import mutable

CONTROLLER_SOURCE_PRIORITY: Final = ("quorum", "zookeeper", "metadata")
ZOOKEEPER_CONTROLLER_SOURCE_PRIORITY: Final = ("zookeeper", "metadata", "quorum")
_CANNOT_ASK: Final = (FailureKind.UNSUPPORTED, FailureKind.DENIED)


@mutable
class _ControllerReport:
    """The active controller according to one origin: the quorum, ZooKeeper or broker metadata."""

    controller: Controller | None
    reason: str | None
    is_absent: bool
    kind: FailureKind | None = None


_NO_REPORT: Final = _ControllerReport(None, None, is_absent=False)


class SnapshotReducer:
    """A reducer that applies cluster events and holds the latest snapshot.

    It keeps no history, but a subclass can follow the changes with an observer. Long computations yield to the
    UI.
    """

    def __init__(
        self, snapshot: ClusterSnapshot | None = None, *, screen: ScreenPriority | None = None
    ) -> None:
        screen = screen or ScreenPriority()
        self.snapshot = snapshot or ClusterSnapshot()
        self._sources = SourceStateStore(screen)
        self._settings: dict[str, TopicSettings] = {}
        self._is_min_isr_strict = False
        """Whether any running broker rejects writes if there are fewer replicas than min.insync.replicas."""
        self._moving: Mapping[str, tuple[int, ...]] = {}
        self._adding: Mapping[str, AddingReplicas] = {}
        self._controllers: dict[str, _ControllerReport] = {}
        self.last_controller: Controller | None = None
        """The last known controller, which is kept while there is none during an election."""
        self._may_have_missed_election = False
        """Whether there has been a gap or a lost connection since a controller was last reported."""
        self._candidates: CandidatesByTopic = {}
        self._modes = ClusterModeTracker()
        self.brokers = BrokerRegistry()
        self._sizes = SizeStore(screen)
        self._served = ServedTopics(screen)
        self.problems = PartitionProblemTracker(screen)
        self._observer = ReducerObserver()

    def apply(self, events: Sequence[ClusterEvent]) -> ClusterSnapshot:
        """Apply a batch of events in one pass, and return the new snapshot, or the same object if nothing changed."""
        if not events:
            return self.snapshot
        before = self.snapshot
        seen_at = events[-1].stamp.seen_at
        identity = before
        for event in events:
            identity = self._apply_event(event, identity)
        self.snapshot = self._build_snapshot(identity, before, seen_at)
        if self.snapshot.is_unanswered:
            self._may_have_missed_election = True
        self.settle()
        return self.snapshot

    def settle(self) -> None:
        """Notify the observer that time has passed, so that the timeline can release buffered entries."""
        self._observer.settle(self.snapshot)

    def _apply_event(self, event: ClusterEvent, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Apply one event, and return the snapshot with any identity or quorum fields updated."""
        mode = snapshot.mode
        match event:
            case ClusterIdentified():
                return self._apply_identity(event, snapshot)
            case TopicsReplaced() | PartitionsChanged():
                self._apply_topics(event)
            case MovingChanged():
                self._apply_reassignments(event)
            case EligibleLeadersObserved(candidates=candidates):
                self._candidates = candidates
                self._observer.eligible_leaders(candidates)
            case SettingsChanged():
                self._apply_settings(event)
            case BrokersChanged():
                self._apply_brokers(event, mode)
            case VersionsInferred(versions=versions):
                self.brokers.versions.update(versions)
                self._update_min_isr_strictness(event.stamp)
            case ControllerChanged():
                self._apply_controller(event, mode)
            case QuorumObserved(quorum=quorum):
                if quorum is not None:
                    self._observer.quorum(event.stamp, quorum)
                return snapshot if quorum == snapshot.quorum else replace(snapshot, quorum=quorum)
            case ControllersProbed(controllers=controllers):
                return replace(snapshot, controllers=controllers)
            case LogDirsObserved():
                self._sizes.take(event)
            case SourceState():
                self._sources.take_fault(event)
                self._observer.source(event, mode)
            case ConfigsChanged() | AclsChanged() | FeaturesChanged() | Gap():
                self._may_have_missed_election |= isinstance(event, Gap)
                self._observer.other(event)
            case _:
                assert_never(event)
        return snapshot

    def _apply_identity(self, event: ClusterIdentified, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        if self._modes.is_another_cluster(event):
            self._reset_for_new_cluster(event.stamp)
        if event.mode is Mode.KRAFT and self._sources.is_stale(SourceName.ZOOKEEPER, "cluster id"):
            self._modes.forget_zookeeper()  # It cannot report the end of the migration any more.
        updated = self._modes.take(snapshot, event)
        if (snapshot.mode, updated.mode) == (Mode.MIGRATING, Mode.ZOOKEEPER):
            self._controllers.pop("quorum", None)  # The migration was rolled back.
        self._observer.identity(event.stamp, snapshot, updated)
        return updated

    def _reset_for_new_cluster(self, stamp: Stamp) -> None:
        """Forget the old cluster's brokers and quorum epoch when another cluster replaces it.

        The reports about the controller stay. A source may have sent the new cluster's before its ID, and does not
        repeat a controller that has the same ID as the old one.
        """
        report = self._controllers.get("quorum")
        if report is not None and report.controller is not None:
            self._controllers["quorum"] = replace(
                report, controller=replace(report.controller, epoch=None, since=None)
            )
        self.last_controller = None
        self.brokers.keep_only(())
        self._candidates = {}
        self._may_have_missed_election = True
        self._observer.cluster_replaced(stamp)

    def _apply_brokers(self, event: BrokersChanged, mode: Mode) -> None:
        """Store the brokers that a source reports as registered."""
        self._sources.registered[event.stamp.source] = tuple(sorted(event.brokers, key=lambda b: b.id))
        if event.is_complete:
            self.brokers.keep_only([broker.id for broker in event.brokers])
        self._observer.brokers(event.stamp, mode, is_fresh=True)
        self._update_min_isr_strictness(event.stamp)

    def _update_min_isr_strictness(self, stamp: Stamp) -> None:
        """Update all topic settings if the releases of the running brokers change how min.insync.replicas is
        enforced.

        Only brokers that are up count, because only they can lead.
        """
        registered = (broker for brokers in self._sources.registered.values() for broker in brokers)
        up = {broker.id for broker in registered if broker.state is BrokerState.UP}
        is_min_isr_strict = any_strict_min_isr(self.brokers.versions.get(broker) for broker in up)
        if is_min_isr_strict is not self._is_min_isr_strict:
            self._is_min_isr_strict = is_min_isr_strict
            self._store_settings(
                stamp, {name: self._with_strictness(settings) for name, settings in self._settings.items()}
            )

    def _with_strictness(self, settings: TopicSettings) -> TopicSettings:
        """Return the settings with `is_min_isr_strict` set according to the brokers' releases."""
        is_min_isr_strict = self._is_min_isr_strict and (settings.min_isr or 0) > 1
        return (
            settings
            if settings.is_min_isr_strict is is_min_isr_strict
            else replace(settings, is_min_isr_strict=is_min_isr_strict)
        )

    def forget_topics(self) -> None:
        """Discard all sources' topics after events were lost. The old topics are shown until the sources report
        again.
        """
        self._sources.views.clear()

    def forget_broker(self, broker: int) -> None:
        """Stop expecting a broker that ktui has unregistered. Brokers before Kafka 4.0 do not report this."""
        self.brokers.forget(broker)

    def _apply_topics(self, event: TopicsReplaced | PartitionsChanged) -> None:
        """Apply a topic or partition event to its source's topics, and notify the observer.

        While the metadata log reports all topics, they are not polled, so the last polled topics are dropped.
        """
        source = event.stamp.source
        view = self._sources.view(source)
        before = view.topics
        diffs = view.take(event, self._settings, self._moving, self._adding)
        is_complete = isinstance(event, TopicsReplaced) and event.is_complete
        unclean = event.unclean if isinstance(event, TopicsReplaced) else ()
        permission_changes = event.permission_changes if isinstance(event, TopicsReplaced) else ()
        real_changes = (
            [diff for diff in diffs if not _is_permission_change(diff, permission_changes)]
            if permission_changes
            else diffs
        )
        changes = {source: (before, real_changes)}
        self._observer.topics(event.stamp, changes, is_fresh=is_complete, unclean=unclean)
        self._forget_settings(diff.before.name for diff in diffs if diff.before and diff.after is None)
        is_live_log = source is SourceName.METADATA_LOG and not self._sources.is_stale(source, "topics")
        if is_complete and is_live_log:
            self._sources.views.pop(SourceName.POLL, None)

    def _forget_settings(self, removed: Iterable[str]) -> None:
        """Drop the settings of these topics, unless another source still reports them."""
        views = self._sources.views.values()
        for name in removed:
            if all(view.topics.get(name) is None for view in views):
                self._settings.pop(name, None)

    def _apply_reassignments(self, event: MovingChanged) -> None:
        """Apply the list of running reassignments to every source's topics."""
        moving = event.moving
        adding = event.adding
        changed = {
            name
            for name in moving.keys() | self._moving.keys()
            if (moving.get(name), adding.get(name)) != (self._moving.get(name), self._adding.get(name))
        }
        self._moving = moving
        self._adding = adding
        updates = {name: moving.get(name, ()) for name in changed}
        changes = {
            source: (view.topics, view.set_moving(updates, adding))
            for source, view in self._sources.views.items()
        }
        self._observer.topics(event.stamp, changes)
        self._observer.moves_listed(event.stamp)

    def _apply_settings(self, event: SettingsChanged) -> None:
        """Report new topic settings to the observer and store them."""
        settings = {name: self._with_strictness(value) for name, value in event.settings.items()}
        self._observer.settings(event.stamp, self._settings, settings)
        self._store_settings(event.stamp, settings)

    def _store_settings(self, stamp: Stamp, settings: Mapping[str, TopicSettings]) -> None:
        """Store the topic settings that have changed, and apply them to every source's topics."""
        changed = {name: value for name, value in settings.items() if self._settings.get(name) != value}
        self._settings.update(changed)
        changes = {
            source: (view.topics, view.set_settings(changed)) for source, view in self._sources.views.items()
        }
        self._observer.topics(stamp, changes)

    def _apply_controller(self, event: ControllerChanged, mode: Mode) -> None:
        """Store a report about the active controller, unless it is from an older quorum epoch."""
        origin = event.controller.source if event.controller else _controller_origin(event.stamp.source, mode)
        if origin == "zookeeper" and event.stamp.source is SourceName.POLL:
            origin = "quorum"  # A poller reads `/controller` only in place of the quorum.
        previous = self._controllers.get(origin)
        if (
            previous
            and previous.controller
            and event.controller
            and _is_outdated(event.controller, previous.controller)
        ):
            return
        controller = event.controller and self._dated(event.controller, (previous or _NO_REPORT).controller)
        self._controllers[origin] = _ControllerReport(controller, event.reason, event.is_absent, event.kind)
        if (
            origin == "metadata"
            and (quorum_report := self._controllers.get("quorum"))
            and quorum_report.controller is None
        ):
            del self._controllers["quorum"]  # the brokers are now queried instead
        report = self._best_controller_report(mode)
        if event.leaderless_s:
            self._observer.leaderless(event.stamp.seen_at - event.leaderless_s)
        if not event.is_electing:
            self._observer.controller(event.stamp, report.controller, is_absent=report.is_absent)

    def _dated(self, reported: Controller, previous: Controller | None) -> Controller:
        """Return a report with the start that its origin gave earlier, or marked if ktui may have missed that."""
        was_blind = self._may_have_missed_election
        self._may_have_missed_election = False
        if reported.since is not None:
            return reported
        if previous is not None and previous.since is not None and _is_same_controller(previous, reported):
            return replace(reported, since=previous.since)
        return replace(reported, may_be_earlier=True) if was_blind else reported

    def _build_snapshot(
        self, identity: ClusterSnapshot, before: ClusterSnapshot, seen_at: float
    ) -> ClusterSnapshot:
        """Build the next snapshot from the best source for each field, or return `before` if nothing has changed."""
        mode = identity.mode
        loaded = self._sources.loaded
        is_loaded = before.is_loaded or bool(loaded)
        owner = self._sources.topics_owner(loaded if is_loaded else self._sources.views)
        reported_topics = self._sources.views[owner].topics if owner else before.topics
        brokers_owner = self._sources.brokers_owner(mode)
        if owner is SourceName.METADATA_LOG and not self._sources.is_stale(SourceName.POLL, "topics"):
            # Until a fallback has polled the topics, newer brokers would make their old leaders look offline.
            brokers_owner = owner if owner in self._sources.registered else brokers_owner
        registered = self._sources.brokers_of(brokers_owner) if brokers_owner else None
        if brokers_owner is SourceName.METADATA_LOG and registered is not None:
            registered = merge_polled_brokers(registered, self._sources.registered.get(SourceName.POLL))
        if brokers_owner is SourceName.POLL and registered is not None and self._are_all_brokers_down(before):
            registered = tuple(replace(broker, state=BrokerState.MISSING) for broker in registered)
        brokers = self.brokers.update(registered, reported_topics.shares if is_loaded else {}, seen_at)
        faults = self._sources.current_faults()
        topics = self._served.follow(reported_topics, absent_brokers(brokers, faults))
        self.problems.follow(topics, seen_at, is_first_snapshot=not before.is_loaded)
        if forgotten := {broker.id for broker in before.brokers}.difference(broker.id for broker in brokers):
            self._observer.brokers_forgotten(forgotten)
        report = self._resolve_controller(mode, brokers, seen_at)
        candidate = replace(
            identity,
            topics=topics,
            reported_topics=None if topics is reported_topics else reported_topics,
            is_loaded=is_loaded,
            brokers=before.brokers if brokers == before.brokers else brokers,
            brokers_loaded=registered is not None,
            controller=report.controller,
            controller_reason=report.reason,
            controller_failure_kind=report.kind,
            has_no_controller=report.is_absent,
            sources=tuple(sorted(self._sources.in_use({*self._sources.views, *self._sources.registered}))),
            sizes=self._sizes.follow(reported_topics),
            faults=faults,
            problem_since=self.problems.current,
            leader_candidates=self._candidates,
            unclean_elections=self._observer.unclean_elections,
        )
        candidate = without_lost_controller(without_down_controller(candidate), seen_at)
        if is_same_snapshot(candidate, before):
            return before
        return replace(candidate, revision=before.revision + 1, taken_at=seen_at)

    def _are_all_brokers_down(self, before: ClusterSnapshot) -> bool:
        """Return whether no broker responds, and this outage has shown that the network is not the cause."""
        if not self._sources.is_unanswered:
            return False
        kind = self._sources.faults[(SourceName.POLL, *NO_BROKER)].kind
        was_down = before.is_unanswered and all(each.state is BrokerState.MISSING for each in before.brokers)
        return was_down or kind is None or not kind.is_inconclusive

    def _resolve_controller(self, mode: Mode, brokers: Sequence[Broker], seen_at: float) -> _ControllerReport:
        """Return the active controller, the reason if it is unknown, and whether there is known to be none."""
        report = self._best_controller_report(mode)
        if report.controller is None:
            return report
        self.last_controller = self._complete_controller(
            report.controller, self.last_controller, brokers, seen_at
        )
        return _ControllerReport(self.last_controller, None, is_absent=False)

    def _best_controller_report(self, mode: Mode) -> _ControllerReport:
        """Return the most authoritative controller report. A quorum that has not taken over yet ranks last."""
        order = ZOOKEEPER_CONTROLLER_SOURCE_PRIORITY if mode is Mode.ZOOKEEPER else CONTROLLER_SOURCE_PRIORITY
        reports = dict(self._controllers)
        if self._sources.is_stale(SourceName.ZOOKEEPER, "controller"):
            reports.pop("zookeeper", None)
        if mode is Mode.MIGRATING:
            reports.pop("metadata", None)
            if "zookeeper" in reports and reports.get("quorum", _NO_REPORT).kind in _CANNOT_ASK:
                del reports["quorum"]
        return next((reports[origin] for origin in order if origin in reports), _NO_REPORT)

    def _complete_controller(
        self, controller: Controller, previous: Controller | None, brokers: Sequence[Broker], seen_at: float
    ) -> Controller:
        """Return the controller with its endpoint and the time since it has been active filled in, where known."""
        endpoint = controller.endpoint
        if endpoint is None and controller.source != "quorum":
            broker = next((b for b in brokers if b.id == controller.id and b.host), None)
            endpoint = f"{broker.host}:{broker.port}" if broker else None
        if previous is not None and _is_same_controller(previous, controller):
            since = controller.since or previous.since
            may_be_earlier = previous.may_be_earlier
        else:
            since = controller.since or (seen_at if previous is not None else None)
            may_be_earlier = controller.may_be_earlier
        may_be_earlier = may_be_earlier and controller.since is None
        return replace(controller, endpoint=endpoint, since=since, may_be_earlier=may_be_earlier)


def _is_permission_change(diff: TopicDiff, names: Collection[str]) -> bool:
    """Return whether a topic appeared or disappeared only because the principal's permissions changed."""
    added = diff.after if diff.before is None else None
    removed = diff.before if diff.after is None else None
    topic = added or removed
    return topic is not None and topic.name in names


def _is_same_controller(previous: Controller, reported: Controller) -> bool:
    """Return whether two reports name the same controller and epoch. Brokers report no epoch, which matches any."""
    return previous.id == reported.id and (
        None in (previous.epoch, reported.epoch) or previous.epoch == reported.epoch
    )


def _is_outdated(reported: Controller, previous: Controller) -> bool:
    """Return whether a quorum report has an older epoch than the previous one."""
    return reported.source == "quorum" and (reported.epoch or 0) < (previous.epoch or 0)


def _controller_origin(source: SourceName, mode: Mode) -> str:
    """Return which authority a source relies on for the controller: "zookeeper", "metadata" or "quorum"."""
    if source is SourceName.ZOOKEEPER:
        return "zookeeper"
    return "metadata" if mode is Mode.ZOOKEEPER else "quorum"
