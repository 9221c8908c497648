"""The recorder, which writes a cluster's updates as one frame per second, and periodically starts a new chapter."""

import logging
import time
from collections.abc import Callable, Sequence
from typing import Final

from ktui import __version__
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.common.errors import WrongClusterError
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.rates.store import RateStore
from ktui.adapters.recordings.derived.codec import DerivedStateWriter
from ktui.adapters.recordings.documents import SourceHealth, StepsWriter, encode_chapter_state
from ktui.adapters.recordings.rates_codec import encode_rates_delta
from ktui.adapters.recordings.skimming.skimmer import Skimmer
from ktui.adapters.recordings.writer import RecordingStore
from ktui.frozen import frozen

log = logging.getLogger(__name__)

FRAME_INTERVAL_S: Final = 1.0
"""The longest time before a recorded update reaches the file."""
MIN_CHAPTER_S: Final = 60.0
MAX_CHAPTER_S: Final = 900.0
SMALL_CHAPTER_S: Final = 240.0
SMALL_STATE_BYTES: Final = 400_000
"""The state size up to which chapters are kept short, because a seek replays its chapter from the start."""
CHAPTER_STATES: Final = 2
"""The length of a chapter as a multiple of its state's, so that states make up at most a third of a recording."""
SYNC_INTERVAL_S: Final = 15.0


@frozen
class RecorderProgress:
    """The size, chapter count and write status of a recording in progress."""

    bytes: int
    chapters: int
    dropped_bytes: int
    failed: str | None
    """The reason why writing currently fails, or None if it works."""


class _ForwardClock:
    """A wall clock that keeps advancing when the system clock is set back.

    Timestamps in a recording must be in order, because seeking relies on that.
    """

    def __init__(self, clock: Callable[[], float], steady: Callable[[], float], at: float) -> None:
        self._clock = clock
        self._steady = steady
        self._at = at
        self._steady_at = steady()

    def __call__(self) -> float:
        """Return the wall-clock time, or advance by the monotonic clock while the wall clock is behind."""
        now = self._clock()
        steady_at = self._steady()
        self._at = now if now >= self._at else self._at + steady_at - self._steady_at
        self._steady_at = steady_at
        return self._at


class Recorder:
    """A writer that encodes cluster updates as frames and chapters. It is not thread-safe.

    Call `events`, `rates` and `state` as updates arrive, and `tick` once per second.
    """

    def __init__(
        self,
        file: RecordingStore,
        name: str,
        reducer: TimelineReducer,
        store: RateStore,
        *,
        clock: Callable[[], float] = time.time,
        steady: Callable[[], float] = time.monotonic,
    ) -> None:
        self._file = file
        self._name = name
        self._reducer = reducer
        self._clock = _ForwardClock(clock, steady, file.earlier_ends_at or 0.0)
        self._frames = store.histories
        for frames in self._frames:
            frames.drain_changes()
        self._pending = StepsWriter()
        self._rates: RatesSnapshot = EMPTY_RATES
        self._shown = DerivedStateWriter()
        self._skimmer = Skimmer()
        self._batch_at: float | None = None
        """The time of the last event batch, until the cluster state for that batch arrives."""
        self._chapter_at: float | None = None
        self._needs_chapter = True
        self._follows_gap = True
        self._synced_at = self._clock()
        self._failed: str | None = None
        self._dropped = 0
        self._chapters = 0

    def events(self, events: Sequence[ClusterEvent]) -> None:
        """Buffer a batch of events that has just been reduced."""
        if not self._needs_chapter:
            self._batch_at = self._clock()
            self._pending.add_events(self._batch_at, events)

    def on_state(self, state: ClusterState) -> None:
        """Buffer the changes to groups, connectors and problems in a new cluster state.

        They get the same timestamp as the events that produced the state.
        """
        at = self._batch_at or self._clock()
        self._batch_at = None
        delta = self._shown.encode_delta(state, [] if self._needs_chapter else self._pending.blobs, at)
        if delta and not self._needs_chapter:
            self._pending.add_shown(at, delta)

    def rates(self, view: RatesSnapshot) -> None:
        """Buffer the difference between a new rates snapshot and the previous one."""
        edits = [frames.drain_changes() for frames in self._frames]
        if not self._needs_chapter:
            delta = encode_rates_delta(view, self._rates, edits, self._pending.blobs)
            self._pending.add_rates(self._clock(), delta)
        self._rates = view

    def tick(self, source_health: SourceHealth) -> None:
        """Write the buffered steps as a frame, and start a new chapter if one is due.

        Call this once per second. Write errors are reported in `progress`. Raises `WrongClusterError` if the file is
        a recording of another cluster.
        """
        now = self._clock()
        try:
            if not self._needs_chapter:
                self._pending.add_source_health(now, source_health)
                self._write_frame(now)
            if self._is_chapter_due(now):
                self._begin_chapter(now, source_health)
            self._failed = None
        except OSError as error:
            # The chapter's zlib stream now has a gap, so a new chapter must start.
            self._failed = error.strerror or str(error)
            self._needs_chapter = self._follows_gap = True
            self._pending = StepsWriter()

    def _is_chapter_due(self, now: float) -> bool:
        """Return whether a new chapter is required, or the current one is old or large enough to end."""
        if self._needs_chapter or self._chapter_at is None or self._file.needs_chapter(now):
            return True
        file = self._file
        age_s = now - self._chapter_at
        steps_bytes = file.chapter_bytes - file.state_bytes
        is_long = steps_bytes > CHAPTER_STATES * file.state_bytes or steps_bytes > file.limit_bytes / 8
        max_age_s = SMALL_CHAPTER_S if file.state_bytes <= SMALL_STATE_BYTES else MAX_CHAPTER_S
        return age_s >= max_age_s or (age_s >= MIN_CHAPTER_S and is_long)

    def _begin_chapter(self, now: float, health: SourceHealth) -> None:
        """Free space and write the full state as a new chapter. Do nothing until the cluster has loaded."""
        reducer = self._reducer
        if not (reducer.snapshot.brokers_loaded or reducer.snapshot.is_loaded):
            return
        self._check_cluster_id(reducer.snapshot.cluster_id)
        self._dropped += self._file.free_space(now)
        payload = encode_chapter_state(
            self._name, __version__, reducer.checkpoint(), self._rates, health, self._shown
        )
        self._file.begin_chapter(now, payload, follows_gap=self._follows_gap)
        self._chapter_at = now
        self._chapters += 1
        self._needs_chapter = self._follows_gap = False
        self._skimmer = Skimmer()

    def _check_cluster_id(self, cluster_id: str | None) -> None:
        """Raise `WrongClusterError` if the file already holds a recording of another cluster."""
        recorded_id = self._file.cluster_id
        if recorded_id is not None and cluster_id is not None and cluster_id != recorded_id:
            raise WrongClusterError(
                f"{self._file.path} is a recording of cluster {recorded_id}, not {cluster_id}; use another file"
            )

    def _write_frame(self, now: float) -> None:
        """Write the buffered steps as one frame, and sync the file if that is due."""
        pending = self._pending
        self._pending = StepsWriter()
        self._file.add(now, pending.payload(), is_routine=self._skimmer.is_routine(pending.steps))
        if now - self._synced_at >= SYNC_INTERVAL_S:
            self._synced_at = now
            self._file.sync()

    @property
    def progress(self) -> RecorderProgress:
        return RecorderProgress(self._file.size, self._chapters, self._dropped, self._failed)

    def close(self) -> None:
        """Write the buffered steps and close the file. The file is valid even if this is never called."""
        try:
            if self._pending and not self._needs_chapter:
                self._write_frame(self._clock())
                self._file.sync()
        except OSError as error:
            self._failed = error.strerror or str(error)
            raise
        finally:
            self._needs_chapter = True  # updates may still arrive
            self._file.close()
