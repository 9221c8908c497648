"""Provides the reducer for long-running commands, which also feeds a timeline and can be saved and restored."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterEvent,
    ControllerChanged,
    ControllersProbed,
    EligibleLeadersObserved,
    LogDirsObserved,
    MovingChanged,
    QuorumObserved,
    SettingsChanged,
    SourceName,
    SourceState,
    Stamp,
    VersionsInferred,
)
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.reducer_checkpoint import ReducerCheckpoint
from ktui.adapters.cluster.source_states import SOURCE_PRIORITY
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.events.feed import TimelineFeed
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.live.snapshot_reducer import SnapshotReducer


class TimelineReducer(SnapshotReducer):
    """A snapshot reducer that also records each change in a timeline, event by event."""

    def __init__(
        self,
        snapshot: ClusterSnapshot | None = None,
        timeline: Timeline | None = None,
        *,
        screen: ScreenPriority | None = None,
    ) -> None:
        screen = screen or ScreenPriority()
        super().__init__(snapshot, screen=screen)
        self.timeline = timeline or Timeline(screen=screen)
        self._observer = TimelineFeed(self._sources, self.timeline)

    def checkpoint(self) -> ReducerCheckpoint:
        """Return all state that future snapshots depend on, so that another reducer can resume from it."""
        snapshot = self.snapshot
        return ReducerCheckpoint(
            tuple(self._state_as_events(snapshot)),
            snapshot.revision,
            snapshot.taken_at,
            self.brokers.seen,
            self.last_controller,
            self.problems.unhealthy_partitions(),
            snapshot.unclean_elections,
        )

    @staticmethod
    def from_checkpoint(memory: ReducerCheckpoint, timeline: Timeline | None = None) -> TimelineReducer:
        """Create a reducer that resumes from saved state, with a timeline that starts at that point."""
        reducer = TimelineReducer(timeline=timeline)
        reducer.last_controller = memory.controller
        reducer.brokers.recall(memory.brokers)
        reducer.problems.recall(memory.unhealthy_partitions)
        reducer.timeline.elections.record(memory.unclean_elections)
        snapshot = reducer.apply(memory.events)
        reducer.timeline.clear(memory.taken_at)
        reducer.snapshot = replace(snapshot, revision=memory.revision, taken_at=memory.taken_at)
        return reducer

    def _state_as_events(self, snapshot: ClusterSnapshot) -> Iterator[ClusterEvent]:
        """Yield the events that rebuild the current state. Settings and reassignments come first, so topics are
        built once.
        """

        def stamp(source: SourceName = SourceName.POLL) -> Stamp:
            return Stamp(source, snapshot.taken_at)

        yield from self._modes.to_events(snapshot)
        yield MovingChanged(stamp(), self._moving, self._adding)
        yield SettingsChanged(stamp(), dict(self._settings))
        for source in SOURCE_PRIORITY:  # polled topics would be dropped if the metadata log came after them
            if source in self._sources.views:
                yield self._sources.views[source].to_event(stamp(source))
        if snapshot.leader_candidates:
            yield EligibleLeadersObserved(stamp(), snapshot.leader_candidates)
        for source, brokers in self._sources.registered.items():
            yield BrokersChanged(stamp(source), brokers)
        yield VersionsInferred(stamp(), dict(self.brokers.versions))
        for origin, report in self._controllers.items():
            reporter = SourceName.ZOOKEEPER if origin == "zookeeper" else SourceName.POLL
            yield ControllerChanged(
                stamp(reporter), report.controller, report.reason, report.is_absent, kind=report.kind
            )
        yield QuorumObserved(stamp(), snapshot.quorum)
        yield ControllersProbed(stamp(), snapshot.controllers)
        for broker, (directories, sizes) in self._sizes.latest_reports().items():
            yield LogDirsObserved(stamp(), broker, directories, sizes)
        for (source, what, where), fault in self._sources.faults.items():
            details = (fault.reason, fault.blocks, fault.until, fault.is_urgent, fault.kind)
            yield SourceState(Stamp(source, fault.since), what, where, *details)
