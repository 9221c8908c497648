"""The reducer of long-running commands: it also feeds a timeline, and a recording can save and restore its state."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterEvent,
    ControllerChanged,
    ControllersAsked,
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
from ktui.adapters.cluster.reducer_memory import Memory
from ktui.adapters.cluster.source_states import BEST_FIRST
from ktui.adapters.common.yield_to_screen import ScreenPriority
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
from ktui.adapters.timeline.feed import TimelineFeed
from ktui.adapters.timeline.timeline import Timeline


class Reducer(SnapshotReducer):
    """Reports each change to the timeline, event by event."""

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
        self._observer = TimelineFeed(self._held, self.timeline)

    def memory(self) -> Memory:
        """All that the next snapshots depend on."""
        held = self.snapshot
        return Memory(
            tuple(self._told(held)),
            held.revision,
            held.taken_at,
            self._brokers.seen,
            self._last_controller,
            self._problems.troubles(),
            held.unclean_elections,
        )

    @staticmethod
    def recalling(memory: Memory, timeline: Timeline | None = None) -> Reducer:
        """A reducer that goes on where another one was, with a timeline that begins there."""
        reducer = Reducer(timeline=timeline)
        reducer._last_controller = memory.controller
        reducer._brokers.recall(memory.brokers)
        reducer._problems.recall(memory.troubles)
        reducer.timeline.elections.record(memory.unclean_elections)
        snapshot = reducer.apply(memory.events)
        reducer.timeline.forget(memory.taken_at)
        reducer.snapshot = replace(snapshot, revision=memory.revision, taken_at=memory.taken_at)
        return reducer

    def _told(self, held: ClusterSnapshot) -> Iterator[ClusterEvent]:
        """Events for all that is still true; settings and moves come first, so that topics are built once."""

        def stamp(source: SourceName = SourceName.POLL) -> Stamp:
            return Stamp(source, held.taken_at)

        yield from self._kinds.told(held)
        yield MovingChanged(stamp(), self._moving)
        yield SettingsChanged(stamp(), dict(self._settings))
        for source in BEST_FIRST:  # what brokers said is not kept where the log comes after it
            if source in self._held.views:
                yield self._held.views[source].told(stamp(source))
        if held.leader_candidates:
            yield EligibleLeadersObserved(stamp(), held.leader_candidates)
        for source, brokers in self._held.registered.items():
            yield BrokersChanged(stamp(source), brokers)
        yield VersionsInferred(stamp(), dict(self._brokers.versions))
        for witness, named in self._controllers.items():
            by = SourceName.ZOOKEEPER if witness == "zookeeper" else SourceName.POLL
            yield ControllerChanged(stamp(by), named.controller, named.reason, named.is_absent)
        yield QuorumObserved(stamp(), held.quorum)
        yield ControllersAsked(stamp(), held.controllers)
        for broker, (directories, sizes) in self._sizes.told().items():
            yield LogDirsObserved(stamp(), broker, directories, sizes)
        for (source, what, where), fault in self._held.faults.items():
            told = (fault.reason, fault.blocks, fault.until, fault.is_urgent)
            yield SourceState(Stamp(source, fault.since), what, where, *told)
