"""From what the sources of a cluster tell to one picture of it; the newest wins.

A large cluster takes some tenths of a second. The console has that done on a thread beside the loop that asks: no
answer waits for it, and nothing of it is cut in pieces. One picture is made at a time, of all that came until then.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Sequence
from dataclasses import field
from functools import partial
from math import inf
from typing import Final, Protocol

from ktui.adapters.cluster.events import ClusterEvent, SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.garbage import WORTH_KEEPING, keep_what_is_loaded, kept
from ktui.adapters.common.yield_to_screen import ScreenPriority
from ktui.adapters.connectors.model import NOT_ASKED, ConnectorsView
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.adapters.live.problems import ProblemWatch
from ktui.adapters.live.reducer import Reducer
from ktui.adapters.live.snapshot_maker import BATCH_S as BATCH_S
from ktui.adapters.live.snapshot_maker import HELD_S, MOMENT_S, SnapshotMaker
from ktui.adapters.problems.book import NOT_LOOKED, ProblemsView
from ktui.adapters.problems.limits import OwnLimits
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.adapters.timeline.story import EMPTY_TIMELINE, TimelineView
from ktui.adapters.timeline.timeline import Timeline
from ktui.frozen import frozen

log = logging.getLogger(__name__)

LOST_S: Final = 2.0
"""After an error of ours we wait this long and ask for everything again; each further failure doubles it."""
MOST_LOST_S: Final = 60.0


@frozen
class ClusterPicture:
    """Everything that the screens show of a cluster. A part that is not new is the same object as before."""

    snapshot: ClusterSnapshot = field(default_factory=ClusterSnapshot)
    rates: RatesView = EMPTY_VIEW
    groups: GroupsView = EMPTY_GROUPS
    timeline: TimelineView = EMPTY_TIMELINE
    connectors: ConnectorsView = NOT_ASKED
    problems: ProblemsView = NOT_LOOKED
    """All that is wrong: follows from the rest."""

    def is_same(self, other: ClusterPicture) -> bool:
        return (
            self.snapshot is other.snapshot
            and self.rates is other.rates
            and self.groups is other.groups
            and self.timeline is other.timeline
            and self.connectors is other.connectors
            and self.problems is other.problems
        )

    def is_only_later(self, before: ClusterPicture) -> bool:
        """Whether nothing moves: all but the snapshot is as before, or says the same of another second."""
        return (
            self.groups is before.groups
            and self.timeline is before.timeline
            and self.connectors is before.connectors
            and self.problems is before.problems
            and self.rates.is_like(before.rates)
        )


OnPicture = Callable[[ClusterPicture], None]


class PictureListener(Protocol):
    """Receives every event that goes into a picture, after it was taken in."""

    def events(self, events: Sequence[ClusterEvent]) -> None: ...

    def rates(self, view: RatesView) -> None: ...

    def picture(self, picture: ClusterPicture) -> None:
        """After the events that it was made of; it may be the one before."""


@frozen
class _News:
    """What came since the last picture was begun."""

    events: Sequence[ClusterEvent]
    rates: RatesView
    groups: GroupsView
    connectors: ConnectorsView
    seen_at: float


class PictureMaker(SnapshotMaker):
    """The sink of every source, on their loop; tells of a new picture at most every 50 ms."""

    reducer: Reducer

    def __init__(
        self,
        on_picture: OnPicture = lambda picture: None,
        *,
        screen: ScreenPriority | None = None,
        is_beside: bool = False,
    ) -> None:
        """`is_beside`: pictures are made on a thread beside the loop, which nobody has to wait for."""
        screen = screen or ScreenPriority()
        super().__init__(reducer=Reducer(screen=screen))
        self.problems = ProblemWatch(screen)
        self.picture = ClusterPicture()
        self._on_picture = on_picture
        self._listeners: list[PictureListener] = []
        self._rates, self._groups = self.picture.rates, self.picture.groups
        self._connectors = self.picture.connectors
        self._is_beside = is_beside
        self._is_at_work = False
        """Whether a picture is being made beside the loop: until then that thread alone may use the reducer."""
        self._afterwards: list[Callable[[], None]] = []
        self._later: asyncio.TimerHandle | None = None
        self._asking_again: asyncio.TimerHandle | None = None
        self._lost_s = LOST_S
        self._asked_again_at = -inf
        self._judging: asyncio.TimerHandle | None = None

    @property
    def timeline(self) -> Timeline:
        return self.reducer.timeline

    def set_limits(self, limits: OwnLimits) -> None:
        """Apply the profile's limits to the list of problems."""
        self.problems.limits = limits

    def listen(self, listener: PictureListener) -> None:
        self._listeners.append(listener)

    def stop_telling(self, listener: PictureListener) -> None:
        self._listeners = [each for each in self._listeners if each is not listener]

    def take_rates(self, view: RatesView) -> None:
        self._rates = view
        for listener in self._listeners:
            listener.rates(view)
        self._make_soon()

    def take_groups(self, view: GroupsView) -> None:
        self._groups = view
        self._make_soon()

    def take_connectors(self, view: ConnectorsView) -> None:
        self._connectors = view
        self._make_soon()

    def between_pictures(self, work: Callable[[], None]) -> None:
        """Run short work that needs the reducer: now, or when the picture in progress is done."""
        if self._is_at_work:
            self._afterwards.append(work)
        else:
            work()

    def _make_soon(self) -> None:
        is_due, self._is_due = self._is_due, True
        if not (is_due or self._is_at_work):
            loop = asyncio.get_running_loop()
            loop.call_at(max(loop.time() + MOMENT_S, self._next_at), self._make)

    def _make(self) -> None:
        if self._is_at_work or not self._is_due:
            return
        if self.is_held():
            asyncio.get_running_loop().call_later(HELD_S, self._make)
        elif self._is_beside:
            self._is_due, self._is_at_work, news = False, True, self._news()
            made = daemon_thread.start(partial(self._made_of, news), "ktui-picture")
            made.add_done_callback(partial(self._take_over, news))
        else:
            self.flush()

    def flush(self) -> None:
        """Make a picture of the waiting events now, and announce it if it is new."""
        self._is_due, news = False, self._news()
        self._tell(news, *self._made_of(news))

    def _take_over(self, news: _News, made: asyncio.Future[tuple[ClusterPicture, bool] | Exception]) -> None:
        """The thread beside is done."""
        self._is_at_work = False
        if made.cancelled():
            return
        if isinstance(outcome := made.result(), Exception):
            log.error("failed to build the cluster state", exc_info=outcome)
            outcome = self.picture, False
        afterwards, self._afterwards = self._afterwards, []
        try:
            for work in afterwards:
                work()
            self._tell(news, *outcome)
        finally:
            if self._is_due:
                asyncio.get_running_loop().call_at(self._next_at, self._make)

    def _news(self) -> _News:
        events, self._waiting = self._waiting, []
        return _News(events, self._rates, self._groups, self._connectors, time.time())

    @kept(least=WORTH_KEEPING)
    def _made_of(self, news: _News) -> tuple[ClusterPicture, bool]:
        """The next picture, and whether all events could be taken in. On any thread: nothing of the loop is used."""
        reducer, before = self.reducer, self.picture
        is_whole = True
        try:
            connectors = news.connectors.connectors
            if connectors is not None and connectors is not before.connectors.connectors:
                reducer.timeline.connectors_changed(Stamp(SourceName.POLL, news.seen_at), connectors)
            if news.events:
                reducer.apply(news.events)
            else:
                reducer.settle()
        except Exception:
            log.exception("failed to apply metadata updates")
            is_whole = False
        snapshot, timeline = reducer.snapshot, reducer.timeline.view
        try:
            problems = self.problems.look(snapshot, news.groups, news.connectors, now=news.seen_at)
        except Exception:
            log.exception("failed to check for problems")
            problems = before.problems.outdated()
        picture = ClusterPicture(snapshot, news.rates, news.groups, timeline, news.connectors, problems)
        return before if picture.is_same(before) else prepared(picture), is_whole

    def _tell(self, news: _News, picture: ClusterPicture, is_whole: bool) -> None:
        loop, before = asyncio.get_running_loop(), self.picture
        self._next_at = loop.time() + BATCH_S
        if not is_whole and self._asking_again is None:
            has_failed_again = loop.time() - self._asked_again_at < MOST_LOST_S
            self._lost_s = min(2 * self._lost_s, MOST_LOST_S) if has_failed_again else LOST_S
            self._asking_again = loop.call_later(self._lost_s, self._ask_again)
        self._look_again()
        self._judge_again()
        for listener in self._listeners:
            if news.events:
                listener.events(news.events)
            listener.picture(picture)
        if picture is before:
            return
        self.picture = picture
        if picture.snapshot.is_loaded and not before.snapshot.is_loaded:
            keep_what_is_loaded()
        self._on_picture(picture)

    def _judge_again(self) -> None:
        """Time alone can make something a problem, even when no event arrives."""
        if self._judging is not None:
            self._judging.cancel()
        pause, self._judging = self.problems.changes_at - time.time(), None
        if pause < inf:
            self._judging = asyncio.get_running_loop().call_later(max(0.0, pause), self._make_soon)

    def _ask_again(self) -> None:
        """Sources tell only what changes: without this a partition would keep its old leader on the screen."""
        self._asking_again, self._asked_again_at = None, asyncio.get_running_loop().time()
        self.between_pictures(self.reducer.forget_topics)
        self.on_lost()

    def _look_again(self) -> None:
        """Release what the timeline holds back in time, even when no event arrives."""
        due = self.reducer.timeline.due
        if due is not None and self._later is None:
            pause = max(0.0, due - time.monotonic())
            self._later = asyncio.get_running_loop().call_later(pause, self._settle)

    def _settle(self) -> None:
        self._later = None
        self._make_soon()


def prepared(picture: ClusterPicture) -> ClusterPicture:
    """Compute the sums over all topics on this thread, so that the screen does not wait for them."""
    topics = picture.snapshot.topics
    _ = topics.partition_count, topics.health, topics.shares, len(topics)
    return picture
