"""Takes what the feed takes, and writes it: once a second a frame, now and then a chapter."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Sequence
from typing import Final

from ktui import __version__
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.common.errors import WrongCluster
from ktui.adapters.live.picture import ClusterPicture
from ktui.adapters.live.reducer import Reducer
from ktui.adapters.rates.store import RateStore
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.adapters.recordings.documents import SourceHealth, StepsWriter, write_opening
from ktui.adapters.recordings.rates_codec import write_moment
from ktui.adapters.recordings.shown.views import ShownWriter
from ktui.adapters.recordings.skimming.skimmer import Skimmer
from ktui.adapters.recordings.writer import Store
from ktui.frozen import frozen

log = logging.getLogger(__name__)

FRAME_S: Final = 1.0
"""What was recorded reaches the file within this time."""
CHAPTER_LEAST_S: Final = 60.0
CHAPTER_MOST_S: Final = 900.0
SMALL_CHAPTER_S: Final = 240.0
SMALL_STATE_BYTES: Final = 400_000
"""Where states cost little, chapters are short: a jump plays its chapter from the beginning."""
CHAPTER_STATES: Final = 2
"""The length of a chapter as a multiple of its state's, so that states make up at most a third of a recording."""
SYNC_S: Final = 15.0


@frozen
class Progress:
    """How far a recorder is."""

    bytes: int
    chapters: int
    dropped_bytes: int
    failed: str | None
    """Why nothing can be written now; None: it can."""


class _Onward:
    """A clock that goes on where it is set back: moments in a recording are found by their order."""

    def __init__(self, clock: Callable[[], float], steady: Callable[[], float], at: float) -> None:
        self._clock, self._steady = clock, steady
        self._at, self._steady_at = at, steady()

    def __call__(self) -> float:
        now, steady_at = self._clock(), self._steady()
        self._at = now if now >= self._at else self._at + steady_at - self._steady_at
        self._steady_at = steady_at
        return self._at


class Recorder:
    """Used on one thread. `events`, `rates` and `picture` are called with what comes, `beat` once a second."""

    def __init__(
        self,
        file: Store,
        name: str,
        reducer: Reducer,
        store: RateStore,
        *,
        clock: Callable[[], float] = time.time,
        steady: Callable[[], float] = time.monotonic,
    ) -> None:
        self._file, self._name, self._reducer = file, name, reducer
        self._clock = _Onward(clock, steady, file.earlier_ends_at or 0.0)
        self._frames = (store.topics.frames, store.totals.slots.frames)
        for frames in self._frames:
            frames.changes()
        self._waiting = StepsWriter()
        self._rates: RatesView = EMPTY_VIEW
        self._shown = ShownWriter()
        self._skimmer = Skimmer()
        self._batch_at: float | None = None
        """Of events whose picture has not come yet."""
        self._chapter_at: float | None = None
        self._needs_chapter = True
        self._begins_anew = True
        self._synced_at = self._clock()
        self._failed: str | None = None
        self._dropped = 0
        self._chapters = 0

    def events(self, events: Sequence[ClusterEvent]) -> None:
        """A batch that has just been reduced."""
        if not self._needs_chapter:
            self._batch_at = self._clock()
            self._waiting.add_events(self._batch_at, events)

    def picture(self, picture: ClusterPicture) -> None:
        """Its groups, connectors and problems; of the same moment as the events that it was made of."""
        at, self._batch_at = self._batch_at or self._clock(), None
        written = self._shown.take(picture, [] if self._needs_chapter else self._waiting.blobs, at)
        if written and not self._needs_chapter:
            self._waiting.add_shown(at, written)

    def rates(self, view: RatesView) -> None:
        """A new view of the rates."""
        notes = [frames.changes() for frames in self._frames]
        if not self._needs_chapter:
            written = write_moment(view, self._rates, notes[0], notes[1], self._waiting.blobs)
            self._waiting.add_rates(self._clock(), written)
        self._rates = view

    def beat(self, pulse: SourceHealth) -> None:
        """A second is over: write. WrongCluster when the file is about another cluster."""
        now = self._clock()
        try:
            if not self._needs_chapter:
                self._waiting.add_pulse(now, pulse)
                self._write(now)
            if self._is_chapter_due(now):
                self._begin_chapter(now, pulse)
            self._failed = None
        except OSError as error:
            # What was not written is missing in the stream of this chapter: another one has to begin.
            self._failed = error.strerror or str(error)
            self._needs_chapter = self._begins_anew = True
            self._waiting = StepsWriter()

    def _is_chapter_due(self, now: float) -> bool:
        if self._needs_chapter or self._chapter_at is None or self._file.needs_chapter(now):
            return True
        file, age_s = self._file, now - self._chapter_at
        grown = file.chapter_bytes - file.state_bytes
        is_long = grown > CHAPTER_STATES * file.state_bytes or grown > file.limit_bytes / 8
        most_s = SMALL_CHAPTER_S if file.state_bytes <= SMALL_STATE_BYTES else CHAPTER_MOST_S
        return age_s >= most_s or (age_s >= CHAPTER_LEAST_S and is_long)

    def _begin_chapter(self, now: float, pulse: SourceHealth) -> None:
        reducer = self._reducer
        if not (reducer.snapshot.brokers_loaded or reducer.snapshot.is_loaded):
            return
        self._refuse_other_cluster(reducer.snapshot.cluster_id)
        self._dropped += self._file.make_room(now)
        payload = write_opening(self._name, __version__, reducer.memory(), self._rates, pulse, self._shown)
        self._file.begin_chapter(now, payload, begins_anew=self._begins_anew)
        self._chapter_at, self._chapters = now, self._chapters + 1
        self._needs_chapter = self._begins_anew = False
        self._skimmer = Skimmer()

    def _refuse_other_cluster(self, cluster_id: str | None) -> None:
        earlier = self._file.cluster_id
        if earlier is not None and cluster_id is not None and cluster_id != earlier:
            raise WrongCluster(
                f"{self._file.path} is a recording of cluster {earlier}, not {cluster_id}; use another file"
            )

    def _write(self, now: float) -> None:
        waiting, self._waiting = self._waiting, StepsWriter()
        self._file.add(now, waiting.payload(), is_routine=self._skimmer.is_routine(waiting.steps))
        if now - self._synced_at >= SYNC_S:
            self._synced_at = now
            self._file.sync()

    @property
    def progress(self) -> Progress:
        return Progress(self._file.size, self._chapters, self._dropped, self._failed)

    def close(self) -> None:
        """Write what waits; the file is whole without."""
        try:
            if self._waiting and not self._needs_chapter:
                self._write(self._clock())
                self._file.sync()
        finally:
            self._needs_chapter = True  # pictures may still come
            self._file.close()
