"""The player, which tracks the position and cluster state in a tape, and seeks and steps through it.

It has no clock or thread of its own.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import Gap, SourceName, Stamp
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.derived.codec import DerivedState
from ktui.adapters.recordings.documents import (
    CatchUpStep,
    ChapterState,
    DataLossStep,
    DerivedStep,
    EventsStep,
    HealthStep,
    RatesStep,
    SourceHealth,
    Step,
)
from ktui.adapters.recordings.rates_state import RatesState
from ktui.adapters.recordings.skimming.skimmer import SKIPPED
from ktui.adapters.recordings.tape import Tape

HISTORY_S: Final = 1_800.0
"""The time before its target that a seek also plays, so that the timeline shows recent events."""
SHORT_SEEK_S: Final = 120.0
"""The span that is played in full instead of skimmed, and that is searched first for the previous change."""
MIN_GAP_S: Final = 30.0
"""The shortest gap in a recording that playback jumps over."""


class _ComparableState(NamedTuple):
    """The parts of the replayed state that are compared to detect a change."""

    snapshot: ClusterSnapshot
    problems: frozenset[str]
    """The keys of the recorded problems."""

    def differs(self, before: _ComparableState) -> bool:
        """Return whether the problems or the snapshot have changed significantly since `before`."""
        return self.problems != before.problems or is_change(before.snapshot, self.snapshot)

    def all_problems(self) -> frozenset[str]:
        """Return the keys of the recorded problems and of the problems found in the snapshot."""
        return problem_keys(self.snapshot) | self.problems


class Player:
    """A cursor over a tape that rebuilds the cluster state at any recorded time. It is not thread-safe."""

    def __init__(self, tape: Tape) -> None:
        """Start at the beginning of the tape. Raises AdapterError if nothing can be played."""
        self.tape = tape
        self.reducer = TimelineReducer()
        self.source_health = SourceHealth()
        self._health_at = tape.begins_at
        self.at = tape.begins_at
        """The current playback time."""
        self.shown = DerivedState()
        """The groups, connectors and problems at the playback time."""
        self._rates = RatesState()
        self._rates_snapshot: RatesSnapshot | None = EMPTY_RATES
        self._steps: Iterator[Step] = iter(())
        self._next: Step | None = None
        self._last_at = self.at
        """The time of the last step that was played."""
        self._loss_reason: str | None = None
        self._known_problems: frozenset[str] | None = None
        """The problems that existed when a search for the next problem was interrupted."""
        self.lacks_past = False
        """Whether the timeline is missing earlier events that `load_history` would load."""
        self.unknown = 0
        """The number of played events whose type this version does not know."""
        self._start_at(tape.begins_at)

    # Current state

    @property
    def snapshot(self) -> ClusterSnapshot:
        return self.reducer.snapshot

    def rates(self) -> RatesSnapshot:
        """Return the current rates. The same object is returned until they change."""
        if self._rates_snapshot is None:
            self._rates_snapshot = self._rates.view() if self._rates.at else EMPTY_RATES
        return self._rates_snapshot

    @property
    def is_at_end(self) -> bool:
        """Return whether all steps have been played."""
        return self._next is None

    @property
    def gap_ends_at(self) -> float | None:
        """Return the time at which the recording resumes if playback is at a long gap, or None otherwise."""
        if self._next is None or self._next.at - max(self.at, self._last_at) < MIN_GAP_S:
            return None
        return self._next.at

    @property
    def silent_s(self) -> float | None:
        """Return the seconds from the cluster's last response to the playback time, or None if that was not recorded.

        The value keeps growing during gaps in the recording.
        """
        recorded_s = self.source_health.silent_s
        return None if recorded_s is None else recorded_s + max(0.0, self.at - self._health_at)

    def timeline(self) -> TimelineSnapshot:
        """Return the events since the chapter at which playback started.

        The same object is returned until there is a new event.
        """
        return self.reducer.timeline.view

    # Navigation

    def play_until(self, at: float) -> None:
        """Play all steps up to the time `at`."""
        while self._next is not None and self._next.at <= at:
            self._play_next_step()
        self.at = max(self.at, min(at, self.tape.ends_at))
        self._known_problems = None
        self._flush_timeline()

    def step(self) -> bool:
        """Advance to the next significant change, and return whether there was one."""
        before = self._comparable_state()
        while self._next is not None:
            self._play_next_step()
            if self._comparable_state().differs(before):
                self._stop_at_last_step()
                return True
        self.at = self.tape.ends_at
        return False

    def find_next_problem(self, most: int = 1_000) -> bool | None:
        """Advance to the next time at which a new problem appears, playing at most `most` steps.

        Return True if a problem was found, False at the end of the tape, or None if the step limit was reached.
        Call the method again to continue the search.
        """
        known = (
            self._comparable_state().all_problems() if self._known_problems is None else self._known_problems
        )
        for _ in range(most):
            if self._next is None:
                self.at = self.tape.ends_at
                self._known_problems = None
                return False
            snapshot = self.snapshot
            problems = self.shown.problems()
            self._play_next_step()
            is_same = self.snapshot is snapshot and self.shown.problems() is problems
            current = known if is_same else self._comparable_state().all_problems()
            if not current <= known:
                self._stop_at_last_step()
                return True
            known = current
        self.at = self._last_at
        self._known_problems = known
        return None

    def go_to_first_broker(self) -> None:
        """Advance to the first time at which a broker is up, unless brokers are already known.

        If no broker ever comes up, return to the beginning.
        """
        if self.snapshot.brokers:
            return
        while self._next is not None:
            self._play_next_step()
            if any(broker.state is BrokerState.UP for broker in self.snapshot.brokers):
                self._stop_at_last_step()
                return
        self._start_at(self.tape.begins_at)

    def seek(self, at: float, *, with_past: bool = True) -> None:
        """Jump forward or back to the time `at`.

        Without `with_past`, the jump is fast, and the earlier timeline events are left for `load_history` to load.
        """
        at = min(max(at, self.tape.begins_at), self.tape.ends_at)
        target_chapter = self.tape.chapter_at(at)
        history_chapter = self.tape.chapter_at(at - HISTORY_S)
        is_far = (
            at < self.at or history_chapter > self._last_at or target_chapter > self._last_at + SHORT_SEEK_S
        )
        if is_far and (
            with_past or history_chapter == target_chapter or not self._try_start_at(target_chapter)
        ):
            self._start_at(history_chapter, target_chapter)
        self.play_until(at)

    def _try_start_at(self, chapter_at: float) -> bool:
        """Start at a chapter without loading earlier events, and return whether that succeeded.

        It fails if the chapter's state is corrupt. The state must then be rebuilt from the previous chapter.
        """
        with suppress(ProtocolError):
            self._start_at(chapter_at)
            self.lacks_past = self.at == chapter_at
        return self.lacks_past

    def load_history(self) -> None:
        """Load the timeline events from before the current chapter, keeping the playback time."""
        at = self.at
        self._start_at(self.tape.chapter_at(at - HISTORY_S), self.tape.chapter_at(at))
        self.play_until(at)

    def skim(self, since: float, until: float) -> Iterator[float]:
        """Play what the timeline needs from the chapter at `since` up to `until`, and yield the time of each step.

        The timeline starts again after a gap, with a new `reducer`.
        """
        self._start_at(self.tape.chapter_at(since), self.tape.chapter_at(until))
        yield self._last_at
        while self._next is not None and self._next.at <= until:
            self._play_next_step()
            yield self._last_at

    def step_back(self) -> bool:
        """Go back to the previous significant change, and return whether there was one."""
        end = self.at
        window_s = SHORT_SEEK_S
        changed_at = self._find_last_change(end - window_s, end)
        while changed_at is None and end - window_s > self.tape.begins_at:
            window_s *= 2
            changed_at = self._find_last_change(end - window_s, end)
        # The search played past the target, so make the seek start over.
        self.at = end
        self.seek(self.tape.begins_at if changed_at is None else changed_at)
        return changed_at is not None

    def _find_last_change(self, start: float, end: float) -> float | None:
        """Replay from the chapter that contains `start`, and return the time of the last change before `end`,
        or None.
        """
        self._start_at(self.tape.chapter_at(start))
        before = self._comparable_state()
        changed_at = None
        while self._next is not None and self._next.at < end:
            self._play_next_step()
            if (current := self._comparable_state()).differs(before):
                before = current
                changed_at = self._last_at
        return changed_at

    def _comparable_state(self) -> _ComparableState:
        """Return the current snapshot and problem keys, for detecting a change."""
        problems = self.shown.problems()
        return _ComparableState(
            self.snapshot,
            frozenset(problem.key for problem in (problems.counted_problems if problems else ())),
        )

    def _stop_at_last_step(self) -> None:
        """Set the playback time to the last step that was played, and reset the problem search."""
        self.at = self._last_at
        self._known_problems = None

    # Steps

    def _start_at(self, chapter_at: float, in_full_at: float = 0.0) -> None:
        """Restart playback at a chapter and load its state, skimming until `in_full_at`.

        Raises ProtocolError if no state can be read.
        """
        self._steps = self.tape.steps(chapter_at, in_full_at)
        self._loss_reason = None
        self._last_at = chapter_at
        self.lacks_past = False
        self._next = next(self._steps, None)
        while self._next is not None and not isinstance(self._next, ChapterState):
            self._play_next_step()
        if self._next is None:
            raise ProtocolError(self.tape.damage or f"{self.tape.name} contains no readable data")
        self._play_next_step(is_first=True)
        self.at = self._last_at
        self._known_problems = None

    def _play_next_step(self, *, is_first: bool = False) -> None:
        """Apply the next step to the replayed state, and read the step after it."""
        step = self._next
        assert step is not None
        before_at = self._last_at
        self._last_at = step.at
        match step:
            case ChapterState():
                self._load_chapter_state(step, None if is_first else before_at)
            case CatchUpStep(opening=opening):
                self._catch_up(opening)
            case EventsStep(events=events):
                self.unknown += step.unknown
                self.reducer.apply(events)
            case RatesStep():
                self._apply_rates(step)
            case DerivedStep():
                self._apply_derived(step)
            case HealthStep(source_health=source_health):
                self.source_health = source_health
                self._health_at = step.at
            case DataLossStep(message=message):
                self._loss_reason = message
        self._flush_timeline()
        self._next = next(self._steps, None)
        if isinstance(step, EventsStep) and isinstance(self._next, DerivedStep) and self._next.at == step.at:
            self._play_next_step()  # never stop between events and the problems they cause

    def _flush_timeline(self) -> None:
        """Publish the timeline's delayed events once they are due."""
        due = self.reducer.timeline.due
        if due is not None and due <= max(self.at, self._last_at):
            self.reducer.settle()

    def _apply_rates(self, step: RatesStep) -> None:
        """Apply a rates delta. A decoding error is saved and reported as lost data."""
        try:
            step.apply(self._rates)
        except ProtocolError as error:
            self._loss_reason = str(error)
        self._rates_snapshot = None

    def _apply_derived(self, step: DerivedStep) -> None:
        """Apply changes to groups, connectors and problems. A decoding error is saved and reported as lost data."""
        before = self.shown.connectors().connectors
        try:
            self.shown.apply_delta(step.written, step.blobs)
        except ProtocolError as error:
            self._loss_reason = str(error)
        if self.shown.connectors().connectors is not before:
            self._report_connectors(step.at)

    def _report_connectors(self, at: float) -> None:
        """Pass the connectors to the timeline, so that it shows failures and recoveries as it did live."""
        connectors = self.shown.connectors().connectors
        if connectors is not None:
            self.reducer.timeline.connectors_changed(Stamp(SourceName.POLL, at), connectors)
            self.reducer.settle()

    def _catch_up(self, opening: ChapterState) -> None:
        """Restore the data that skimming skipped from a chapter's full state."""
        memory = opening.memory
        snapshot = self.reducer.apply([event for event in memory.events if isinstance(event, SKIPPED)])
        self.reducer.snapshot = replace(snapshot, revision=memory.revision, taken_at=memory.taken_at)
        self._load_side_state(opening)

    def _load_side_state(self, opening: ChapterState) -> None:
        """Load the rates, connection health, groups, connectors and problems from a chapter's state."""
        self._rates = opening.rates
        self._rates_snapshot = None
        self.source_health = opening.source_health
        self._health_at = opening.at
        self.shown = opening.shown
        self._report_connectors(opening.at)

    def _load_chapter_state(self, opening: ChapterState, last_at: float | None) -> None:
        """Replace the replayed state with a chapter's state, and report any gap or lost data before it."""
        self.reducer = TimelineReducer.from_checkpoint(
            opening.memory, Timeline(clock=lambda: max(self.at, self._last_at))
        )
        self._load_side_state(opening)
        if last_at is None and self._loss_reason is None:
            return
        since = self.tape.begins_at if last_at is None else last_at
        reason = (
            self._loss_reason
            or f"nothing was recorded between {_format_utc(since)} and {_format_utc(opening.at)}"
        )
        self._loss_reason = None
        self.reducer.apply([Gap(Stamp(_primary_source(self.snapshot), opening.at), reason)])


def is_change(before: ClusterSnapshot, after: ClusterSnapshot) -> bool:
    """Return whether two snapshots differ in more than quorum offsets and disk usage."""
    return before is not after and (
        before.topics is not after.topics
        or before.brokers is not after.brokers
        or any(
            getattr(before, name) != getattr(after, name)
            for name in ("controller", "controller_reason", "faults", "mode", "metadata_version", "is_loaded")
        )
    )


def problem_keys(snapshot: ClusterSnapshot) -> frozenset[str]:
    """Return a key for each partition, broker or controller problem in a snapshot.

    A key stays the same for as long as its problem lasts.
    """
    health = snapshot.topics.health
    found = {
        name
        for name in ("offline", "under_min_isr", "at_min_isr", "under_replicated")
        if getattr(health, name)
    }
    found |= {
        f"broker {broker.id} {broker.state}"
        for broker in snapshot.brokers
        if broker.state in (BrokerState.MISSING, BrokerState.FENCED)
    }
    if snapshot.controller is None and snapshot.brokers_loaded:
        found.add("no controller" if snapshot.has_no_controller else "controller unknown")
    return frozenset(found)


def _primary_source(snapshot: ClusterSnapshot) -> SourceName:
    """Return the snapshot's first source, or polling if it has none."""
    return SourceName(snapshot.sources[0]) if snapshot.sources else SourceName.POLL


def _format_utc(at: float) -> str:
    """Format a timestamp as ISO 8601 in UTC."""
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="seconds").replace("+00:00", "Z")
