"""Reduces the events of all sources to cluster snapshots, and decides which source supplies each field.

Each source's topics and brokers are kept, and the snapshot shows those of the best source that is not stale. A
better source can therefore fail and recover without anything being requested twice.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, assert_never

from ktui.adapters.cluster.broker_registry import BrokerRegistry, as_seen_by_us
from ktui.adapters.cluster.cluster_mode import KindsTold
from ktui.adapters.cluster.disk_sizes import SizeStore
from ktui.adapters.cluster.elections import CandidatesByTopic
from ktui.adapters.cluster.events import (
    AclsChanged,
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    ControllersAsked,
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
from ktui.adapters.cluster.min_isr import any_strict
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Controller, Mode, is_same
from ktui.adapters.cluster.problem_times import ProblemTimes
from ktui.adapters.cluster.reducer_observer import ReducerObserver
from ktui.adapters.cluster.served import ServedTopics
from ktui.adapters.cluster.source_states import SourcesHeld
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.cluster.topics_of_source import Pair
from ktui.adapters.common.yield_to_screen import ScreenPriority

CONTROLLER_BEST_FIRST: Final = ("quorum", "zookeeper", "metadata")
BEFORE_A_MIGRATION: Final = ("zookeeper", "metadata", "quorum")


@dataclass(slots=True)
class _Named:
    """The active controller according to one origin: the quorum, ZooKeeper or broker metadata."""

    controller: Controller | None
    reason: str | None
    is_absent: bool


_NOBODY: Final = _Named(None, None, is_absent=False)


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
        self._held = SourcesHeld(screen)
        self._settings: dict[str, TopicSettings] = {}
        self._is_strict = False
        """Whether any running broker rejects writes if there are fewer replicas than min.insync.replicas."""
        self._moving: Mapping[str, tuple[int, ...]] = {}
        self._controllers: dict[str, _Named] = {}
        self._last_controller: Controller | None = None
        """The last known controller, which is kept while there is none during an election."""
        self._candidates: CandidatesByTopic = {}
        self._kinds = KindsTold()
        self._brokers = BrokerRegistry()
        self._sizes = SizeStore(screen)
        self._served = ServedTopics(screen)
        self._problems = ProblemTimes(screen)
        self._observer = ReducerObserver()

    def apply(self, events: Sequence[ClusterEvent]) -> ClusterSnapshot:
        """Apply a batch of events in one pass, and return the new snapshot, or the same object if nothing changed."""
        if not events:
            return self.snapshot
        before, seen_at = self.snapshot, events[-1].stamp.seen_at
        identity = before
        for event in events:
            identity = self._take(event, identity)
        self.snapshot = self._assembled(identity, before, seen_at)
        self.settle()
        return self.snapshot

    def settle(self) -> None:
        """Notify the observer that time has passed, so that the timeline can release buffered entries."""
        self._observer.settle(self.snapshot)

    def _take(self, event: ClusterEvent, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Apply one event to the reducer's state, and return the snapshot with any identity or quorum fields updated."""
        mode = snapshot.mode
        match event:
            case ClusterIdentified():
                if self._kinds.is_another_cluster(event):
                    self._begin_anew(event.stamp)
                fresh = self._kinds.take(snapshot, event)
                self._observer.identity(event.stamp, snapshot, fresh)
                return fresh
            case TopicsReplaced() | PartitionsChanged():
                self._take_topics(event)
            case MovingChanged():
                self._take_moving(event)
            case EligibleLeadersObserved(candidates=candidates):
                self._candidates = candidates
                self._observer.eligible_leaders(candidates)
            case SettingsChanged():
                self._take_settings(event)
            case BrokersChanged():
                self._take_brokers(event, mode)
            case VersionsInferred(versions=versions):
                self._brokers.versions.update(versions)
                self._follow_releases(event.stamp)
            case ControllerChanged():
                self._take_controller(event, mode)
            case QuorumObserved(quorum=quorum):
                return snapshot if quorum == snapshot.quorum else replace(snapshot, quorum=quorum)
            case ControllersAsked(controllers=controllers):
                return replace(snapshot, controllers=controllers)
            case LogDirsObserved():
                self._sizes.take(event)
            case SourceState():
                self._held.take_fault(event)
                self._observer.source(event, mode)
            case ConfigsChanged() | AclsChanged() | FeaturesChanged() | Gap():
                self._observer.other(event)
            case _:
                assert_never(event)
        return snapshot

    def _begin_anew(self, stamp: Stamp) -> None:
        """Forget the old cluster's controllers and brokers when another cluster replaces it, because epochs
        restart at 1.
        """
        self._controllers.clear()
        self._brokers.keep_only(())
        self._candidates = {}
        self._observer.cluster_replaced(stamp)

    def _take_brokers(self, event: BrokersChanged, mode: Mode) -> None:
        """Store the brokers that a source reports as registered."""
        self._held.registered[event.stamp.source] = tuple(sorted(event.brokers, key=lambda b: b.id))
        if event.is_whole:
            self._brokers.keep_only([broker.id for broker in event.brokers])
        self._observer.brokers(event.stamp, mode, is_fresh=True)
        self._follow_releases(event.stamp)

    def _follow_releases(self, stamp: Stamp) -> None:
        """Update all topic settings if the releases of the running brokers change how min.insync.replicas is
        enforced.

        Only brokers that are up count, because only they can lead.
        """
        told = (broker for brokers in self._held.registered.values() for broker in brokers)
        up = {broker.id for broker in told if broker.state is BrokerState.UP}
        is_strict = any_strict(self._brokers.versions.get(broker) for broker in up)
        if is_strict is not self._is_strict:
            self._is_strict = is_strict
            self._put_settings(stamp, {name: self._as_ruled(held) for name, held in self._settings.items()})

    def _as_ruled(self, settings: TopicSettings) -> TopicSettings:
        """Return the settings with `is_strict` set according to the brokers' releases."""
        is_strict = self._is_strict and (settings.min_isr or 0) > 1
        return settings if settings.is_strict is is_strict else replace(settings, is_strict=is_strict)

    def forget_topics(self) -> None:
        """Discard all sources' topics after events were lost. The old topics are shown until the sources report
        again.
        """
        self._held.views.clear()

    def forget_broker(self, broker: int) -> None:
        """Stop expecting a broker that ktui has unregistered. Brokers before Kafka 4.0 do not report this."""
        self._brokers.forget(broker)

    def _take_topics(self, event: TopicsReplaced | PartitionsChanged) -> None:
        """Apply a topic or partition event to its source's topics, and notify the observer.

        While the metadata log reports all topics, they are not polled, so the last polled topics are dropped.
        """
        source = event.stamp.source
        view = self._held.view(source)
        before = view.topics
        pairs = view.take(event, self._settings, self._moving)
        is_whole = isinstance(event, TopicsReplaced) and event.is_complete
        unclean = event.unclean if isinstance(event, TopicsReplaced) else ()
        by_rights = event.by_rights if isinstance(event, TopicsReplaced) else ()
        told = [pair for pair in pairs if not _is_by_rights(pair, by_rights)] if by_rights else pairs
        steps = {source: (before, told)}
        self._observer.topics(event.stamp, steps, is_fresh=is_whole, unclean=unclean)
        self._forget_settings(pair.before.name for pair in pairs if pair.before and pair.after is None)
        is_live_log = source is SourceName.METADATA_LOG and not self._held.is_stale(source, "topics")
        if is_whole and is_live_log:
            self._held.views.pop(SourceName.POLL, None)

    def _forget_settings(self, gone: Iterable[str]) -> None:
        """Drop the settings of these topics, unless another source still reports them."""
        views = self._held.views.values()
        for name in gone:
            if all(view.topics.get(name) is None for view in views):
                self._settings.pop(name, None)

    def _take_moving(self, event: MovingChanged) -> None:
        """Apply the list of running reassignments to every source's topics."""
        moving = event.moving
        changed = {
            name for name in moving.keys() | self._moving.keys() if moving.get(name) != self._moving.get(name)
        }
        self._moving = moving
        fresh = {name: moving.get(name, ()) for name in changed}
        steps = {source: (view.topics, view.set_moving(fresh)) for source, view in self._held.views.items()}
        self._observer.topics(event.stamp, steps)
        self._observer.moves_listed(event.stamp)

    def _take_settings(self, event: SettingsChanged) -> None:
        """Report new topic settings to the observer and store them."""
        told = {name: self._as_ruled(value) for name, value in event.settings.items()}
        self._observer.settings(event.stamp, self._settings, told)
        self._put_settings(event.stamp, told)

    def _put_settings(self, stamp: Stamp, told: Mapping[str, TopicSettings]) -> None:
        """Store the topic settings that have changed, and apply them to every source's topics."""
        changed = {name: value for name, value in told.items() if self._settings.get(name) != value}
        self._settings.update(changed)
        steps = {
            source: (view.topics, view.set_settings(changed)) for source, view in self._held.views.items()
        }
        self._observer.topics(stamp, steps)

    def _take_controller(self, event: ControllerChanged, mode: Mode) -> None:
        """Store a report about the active controller, unless it is from an older quorum epoch."""
        witness = event.controller.source if event.controller else _witness(event.stamp.source, mode)
        held = self._controllers.get(witness)
        if held and held.controller and event.controller and _is_past(event.controller, held.controller):
            return
        self._controllers[witness] = _Named(event.controller, event.reason, event.is_absent)
        if witness == "metadata" and (asked := self._controllers.get("quorum")) and asked.controller is None:
            del self._controllers["quorum"]  # the brokers are now queried instead
        named = self._best_named(mode)
        self._observer.controller(event.stamp, named.controller, is_absent=named.is_absent)

    def _assembled(
        self, identity: ClusterSnapshot, before: ClusterSnapshot, seen_at: float
    ) -> ClusterSnapshot:
        """Build the next snapshot from the best source for each field, or return `before` if nothing has changed."""
        mode = identity.mode
        loaded = self._held.loaded
        is_loaded = before.is_loaded or bool(loaded)
        owner = self._held.topics_owner(loaded if is_loaded else self._held.views)
        told = self._held.views[owner].topics if owner else before.topics
        brokers_owner = self._held.brokers_owner(mode)
        registered = self._held.registered[brokers_owner] if brokers_owner else None
        if brokers_owner is SourceName.METADATA_LOG and registered is not None:
            registered = as_seen_by_us(registered, self._held.registered.get(SourceName.POLL))
        if brokers_owner is SourceName.POLL and registered is not None and self._held.is_unanswered:
            registered = tuple(replace(broker, state=BrokerState.MISSING) for broker in registered)
        brokers = self._brokers.call(registered, told.shares if is_loaded else {}, seen_at)
        gone = {broker.id for broker in brokers if broker.state is BrokerState.MISSING}
        topics = self._served.follow(told, gone)
        self._problems.follow(topics, seen_at, is_first_look=not before.is_loaded)
        if forgotten := {broker.id for broker in before.brokers}.difference(broker.id for broker in brokers):
            self._observer.brokers_forgotten(forgotten)
        controller, reason, is_absent = self._controller(mode, brokers, seen_at)
        candidate = replace(
            identity,
            topics=topics,
            is_loaded=is_loaded,
            brokers=before.brokers if brokers == before.brokers else brokers,
            brokers_loaded=registered is not None,
            controller=controller,
            controller_reason=reason,
            has_no_controller=is_absent,
            sources=tuple(sorted({*self._held.views, *self._held.registered})),
            sizes=self._sizes.follow(told),
            faults=tuple(sorted(self._held.faults.values(), key=lambda fault: (fault.what, fault.where))),
            problem_since=self._problems.current,
            leader_candidates=self._candidates,
            unclean_elections=self._observer.unclean_elections,
        )
        if is_same(candidate, before):
            return before
        return replace(candidate, revision=before.revision + 1, taken_at=seen_at)

    def _controller(
        self, mode: Mode, brokers: Sequence[Broker], seen_at: float
    ) -> tuple[Controller | None, str | None, bool]:
        """Return the active controller, the reason if it is unknown, and whether there is known to be none."""
        named = self._best_named(mode)
        if named.controller is None:
            return None, named.reason, named.is_absent
        self._last_controller = self._dated(named.controller, self._last_controller, brokers, seen_at)
        return self._last_controller, None, False

    def _best_named(self, mode: Mode) -> _Named:
        """Return the most authoritative report about the controller. A quorum that has not taken over yet ranks last."""
        order = BEFORE_A_MIGRATION if mode is Mode.ZOOKEEPER else CONTROLLER_BEST_FIRST
        for witness in order:
            named = self._controllers.get(witness)
            is_stale = witness == "zookeeper" and self._held.is_stale(SourceName.ZOOKEEPER, "controller")
            if named is not None and not is_stale:
                return named
        return _NOBODY

    def _dated(
        self, controller: Controller, held: Controller | None, brokers: Sequence[Broker], seen_at: float
    ) -> Controller:
        """Return the controller with its endpoint and the time since it has been active filled in, where known."""
        endpoint = controller.endpoint
        if endpoint is None and controller.source != "quorum":
            broker = next((b for b in brokers if b.id == controller.id and b.host), None)
            endpoint = f"{broker.host}:{broker.port}" if broker else None
        if held is not None and _is_same(held, controller):
            since = controller.since or held.since
        else:
            since = controller.since or (seen_at if held is not None else None)
        return replace(controller, endpoint=endpoint, since=since)


def _is_by_rights(pair: Pair, names: Collection[str]) -> bool:
    """Return whether a topic appeared or disappeared only because the principal's permissions changed."""
    came = pair.after if pair.before is None else None
    went = pair.before if pair.after is None else None
    seen = came or went
    return seen is not None and seen.name in names


def _is_same(held: Controller, told: Controller) -> bool:
    """Return whether two reports name the same controller and epoch. Brokers report no epoch, which matches any."""
    return held.id == told.id and (None in (held.epoch, told.epoch) or held.epoch == told.epoch)


def _is_past(told: Controller, held: Controller) -> bool:
    """Return whether a quorum report has an older epoch than the previous one."""
    return told.source == "quorum" and (told.epoch or 0) < (held.epoch or 0)


def _witness(source: SourceName, mode: Mode) -> str:
    """Return which authority a source relies on for the controller: "zookeeper", "metadata" or "quorum"."""
    if source is SourceName.ZOOKEEPER:
        return "zookeeper"
    return "metadata" if mode is Mode.ZOOKEEPER else "quorum"
