"""A recording in the place of a cluster: what the console needs of a feed, and the buttons of a player."""

from __future__ import annotations

import logging
import queue
import threading
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from concurrent.futures import Future
from dataclasses import replace
from typing import TYPE_CHECKING, Final, TypeVar

from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.yield_to_screen import ScreenPriority
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView, Wanted
from ktui.adapters.live.picture import ClusterPicture, OnPicture, prepared
from ktui.adapters.live.problems import ProblemWatch
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.playing import Playing
from ktui.adapters.recordings.shown.in_sight import readers_of

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

log = logging.getLogger(__name__)

T = TypeVar("T")
TICK_S: Final = 0.05
LEAST_SPEED: Final = 0.25
MOST_SPEED: Final = 1_024.0
LATE_S: Final = 0.25
"""More time than this between two ticks is not played: the machine slept, or a step took long."""


class ReplayFeed:
    """Made and used by the thread of the terminal; plays on its own."""

    def __init__(
        self,
        player: Player,
        *,
        speed: float = 1.0,
        is_running: bool = True,
        loops: bool = False,
        greeting: str = "",
    ) -> None:
        self._player = player
        self._loops = loops
        self._starts_at = player.at
        self._greeting = greeting
        """What is said at the beginning."""
        self._orders: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self._thread: threading.Thread | None = None
        self.screen = ScreenPriority()
        self._on_picture: OnPicture = lambda picture: None
        self._say: Callable[[str], None] = lambda sentence: None
        self._shown = ClusterPicture()
        self._problems = ProblemWatch()
        self._readers_topic: str | None = None
        self._groups: tuple[GroupsView, str | None, GroupsView] = (EMPTY_GROUPS, None, EMPTY_GROUPS)
        """As recorded, a topic, and the same with its readers."""
        self._header: tuple[object, ...] = ()
        """What was told of the replay itself."""
        self._silent_s = player.silent_s
        tape = player.tape
        self._playing = Playing(player.at, tape.begins_at, tape.ends_at, speed, is_running)
        self._told_at = time.monotonic()

    # The feed

    def start(self, on_picture: OnPicture, say: Callable[[str], None] = lambda sentence: None) -> None:
        """Begin; both are called on the player's thread: with pictures, and with what came of a button."""
        self._on_picture, self._say = on_picture, say
        self._thread = threading.Thread(target=self._run, name="ktui-replay", daemon=True)
        self._thread.start()

    def stop(self, limit_s: float = 1.0) -> None:
        self._orders.put(None)
        if self._thread is not None:
            self._thread.join(limit_s)

    def look_at(self, topics: Collection[str]) -> None:
        """Everything has been recorded already."""

    def pin(self, topics: Sequence[str]) -> None:
        """Which partitions have a history was settled when it was recorded."""

    def refresh(self) -> None:
        """There is nobody to ask."""

    def wish(self) -> None:
        """Nor to log in to."""

    def login_wait_s(self) -> float:
        return 0.0

    def pace(self, factor: float) -> None:
        """See `play_at`."""

    def heard_at(self) -> float | None:
        """By this machine's `time.monotonic()`, as if the cluster had been heard then."""
        silent_s = self._silent_s
        return None if silent_s is None else time.monotonic() - silent_s

    def last_error(self) -> str | None:
        """What the recorder could not reach then."""
        return self._player.pulse.error

    def period_s(self) -> float:
        return self._player.pulse.period_s

    def look_at_groups(self, wanted: Wanted) -> None:
        """All that was recorded of them is there; only who reads a topic has to be looked up."""
        if wanted.topic != self._readers_topic:
            self._readers_topic = wanted.topic
            self._orders.put(lambda: None)

    def submit(self, work: Callable[[Cluster], Awaitable[T]]) -> Future[T]:
        """Nothing can be asked of a recording."""
        failed: Future[T] = Future()
        failed.set_exception(NoResponseError("not available in a replay, because this data was not recorded"))
        return failed

    # The player

    @property
    def playing(self) -> Playing:
        """As of the last tick."""
        return self._playing

    def clock(self) -> float:
        """The time in the recording, which passes with the speed; seconds since the epoch."""
        now = self._playing
        if not now.is_running:
            return now.at
        passed = min(time.monotonic() - self._told_at, LATE_S)
        return min(now.at + passed * now.speed, now.ends_at)

    def toggle(self) -> None:
        """Play or pause; from the end it begins anew."""
        self._orders.put(self._toggle)

    def play_at(self, factor: float) -> float:
        """Multiply the speed; gives the new one."""
        speed = min(MOST_SPEED, max(LEAST_SPEED, self._playing.speed * factor))
        self._orders.put(lambda: self._tell(speed=speed))
        return speed

    def step(self) -> None:
        """To the next change, and pause there."""
        self._orders.put(lambda: self._find(self._player.step, "There are no later changes."))

    def step_back(self) -> None:
        """To the change before, and pause there."""
        self._orders.put(lambda: self._find(self._player.step_back, "There are no earlier changes."))

    def next_problem(self) -> None:
        """To the next moment at which something is wrong that was not, and pause there."""
        self._orders.put(lambda: self._tell(is_searching=True, is_running=False))

    def seek(self, at: float) -> None:
        """To this moment, and go on as before."""
        self._orders.put(lambda: self._seek(at))

    def leap(self, seconds: float) -> None:
        """Jump forward or back; two jumps at once go twice as far."""
        self._orders.put(lambda: self._seek(self._player.at + seconds))

    # On its own thread

    def _run(self) -> None:
        try:
            self._publish()
            if self._greeting:
                self._say(self._greeting)
            while self._obey():
                self._advance()
                self._publish()
        except Exception:
            log.exception("the replay ended")
            self._say("The replay failed; see the log for details.")

    def _obey(self) -> bool:
        """Do what was asked for; without anything to play, wait for it. False: leave."""
        is_busy = self._playing.is_searching or self._player.lacks_past
        wait_s: float | None = TICK_S if self._playing.is_running else 0.0 if is_busy else None
        while True:
            try:
                order = self._orders.get(timeout=wait_s) if wait_s != 0.0 else self._orders.get_nowait()
            except queue.Empty:
                return True
            if order is None:
                return False
            self._tell(is_searching=False)
            try:
                order()
            except AdapterError as error:
                self._tell(is_searching=False)
                self._say(str(error))
            self._publish()
            wait_s = 0.0

    def _advance(self) -> None:
        now = self._playing
        if now.is_searching:
            found = self._player.look_for_problem()
            if found is not None:
                self._stand(found, "There are no more problems.")
            return
        if self._player.lacks_past:  # the moment is on the screen already, and no other jump waits
            self._player.recall()
            return
        if not now.is_running:
            return
        passed = min(time.monotonic() - self._told_at, LATE_S)
        hole_ends_at = self._player.hole_ends_at
        self._player.play_until(hole_ends_at or now.at + passed * now.speed)
        if self._player.is_at_end and self._player.at >= now.ends_at:
            self._end()

    def _end(self) -> None:
        if self._loops:
            self._player.seek(self._starts_at)
            self._say("The replay has restarted.")
        else:
            self._tell(is_running=False)

    def _toggle(self) -> None:
        if self._playing.is_at_end and not self._playing.is_running:
            self._player.seek(self._player.tape.begins_at)
            self._tell(is_running=True)
        else:
            self._tell(is_running=not self._playing.is_running)

    def _seek(self, at: float) -> None:
        self._tell(is_searching=True)
        self._player.seek(at, with_past=False)
        self._tell(is_searching=False)

    def _find(self, look: Callable[[], bool], otherwise: str) -> None:
        self._tell(is_searching=True)
        self._stand(look(), otherwise)

    def _stand(self, is_found: bool, otherwise: str) -> None:
        self._tell(is_running=False, is_searching=False)
        if not is_found:
            self._say(otherwise)

    def _tell(self, **changed: bool | float) -> None:
        now = self._playing
        self._playing = Playing(
            self._player.at,
            now.begins_at,
            now.ends_at,
            float(changed.get("speed", now.speed)),
            bool(changed.get("is_running", now.is_running)),
            bool(changed.get("is_searching", now.is_searching)),
            self._player.is_at_end and self._player.at >= now.ends_at,
        )
        self._told_at = time.monotonic()

    def _with_readers(self) -> GroupsView:
        groups, topic = self._player.shown.groups(), self._readers_topic
        if topic is None or groups is EMPTY_GROUPS:
            return groups
        if (groups, topic) != self._groups[:2]:
            self._groups = (groups, topic, replace(groups, readers=readers_of(topic, groups)))
        return self._groups[2]

    def _publish(self) -> None:
        """The picture, where a part of it or of what the header says of the replay is new."""
        self._tell()
        player, playing = self._player, self._playing
        self._silent_s = player.silent_s
        snapshot, connectors = player.snapshot, player.shown.connectors()
        problems = player.shown.problems() or self._problems.look(snapshot, now=snapshot.taken_at)
        picture = ClusterPicture(
            snapshot, player.rates(), self._with_readers(), player.timeline(), connectors, problems
        )
        header = (int(playing.at), replace(playing, at=0.0))
        if header != self._header or not picture.is_same(self._shown):
            self._header, self._shown = header, picture
            self._on_picture(prepared(picture))
