"""A feed that supplies the console from a recording instead of a cluster, and adds playback controls."""

import logging
import queue
import threading
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from concurrent.futures import Future
from dataclasses import replace
from typing import Final

from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupInterest, GroupsSnapshot
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.state_publisher import ClusterState, StateCallback, precompute_totals
from ktui.adapters.recordings.derived.group_selection import recorded_topic_consumers
from ktui.adapters.recordings.playback_status import PlaybackStatus
from ktui.adapters.recordings.player import Player
lazy from ktui.adapters.live.connect import LiveCluster

log = logging.getLogger(__name__)

TICK_S: Final = 0.05
MIN_SPEED: Final = 0.25
MAX_SPEED: Final = 1_024.0
MAX_TICK_S: Final = 0.25
"""The most time that is played per tick. A longer delay means that the machine slept or a step was slow."""


class ReplayFeed:
    """A console feed that plays a tape on a background thread. The UI thread creates and controls it."""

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
        """The message that is shown when the replay starts."""
        self._commands: queue.SimpleQueue[Callable[[], None] | None] = queue.SimpleQueue()
        self._thread: threading.Thread | None = None
        self.screen = ScreenPriority()
        self._on_state: StateCallback = lambda state: None
        self._notify: Callable[[str], None] = lambda message: None
        self._published_state = ClusterState()
        self._problems = ProblemDetector()
        self._selected_topic: str | None = None
        self._groups: tuple[GroupsSnapshot, str | None, GroupsSnapshot] = (EMPTY_GROUPS, None, EMPTY_GROUPS)
        """A cache of the recorded groups, a topic, and the same groups with that topic's consumers added."""
        self._published_status: tuple[object, ...] = ()
        """The playback status that was last published."""
        self._silent_s = player.silent_s
        tape = player.tape
        self._playing = PlaybackStatus(player.at, tape.begins_at, tape.ends_at, speed, is_running)
        self._status_updated_at = time.monotonic()

    # Feed interface

    def start(self, on_state: StateCallback, on_notice: Callable[[str], None] = lambda message: None) -> None:
        """Start the playback thread.

        That thread calls `on_state` with each new cluster state, and `on_notice` with messages about playback
        commands.
        """
        self._on_state = on_state
        self._notify = on_notice
        self._thread = threading.Thread(target=self._run, name="ktui-replay", daemon=True)
        self._thread.start()

    def stop(self, limit_s: float = 1.0) -> None:
        """Stop the playback thread, waiting up to `limit_s` seconds for it to exit."""
        self._commands.put(None)
        if self._thread is not None:
            self._thread.join(limit_s)

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Do nothing, because all topics have already been recorded."""

    def pin(self, topics: Sequence[str]) -> None:
        """Do nothing, because the partitions with a history were chosen at recording time."""

    def refresh(self) -> None:
        """Do nothing, because a replay has no cluster to query."""

    def retry_now(self) -> None:
        """Do nothing, because a replay has no authentication to retry."""

    def login_wait_s(self) -> float:
        """Return 0, because a replay never waits to authenticate."""
        return 0.0

    def pace(self, factor: float) -> None:
        """Do nothing. Use `scale_speed` to change the playback speed."""

    def heard_at(self) -> float | None:
        """Return the time of the cluster's last recorded response, mapped to `time.monotonic()`, or None if unknown."""
        silent_s = self._silent_s
        return None if silent_s is None else time.monotonic() - silent_s

    def last_error(self) -> str | None:
        """Return the connection error that was recorded at the playback time, if any."""
        return self._player.source_health.error

    def period_s(self) -> float:
        """Return the polling interval that was recorded at the playback time."""
        return self._player.source_health.period_s

    def end_rest(self) -> None:
        """Do nothing, because a replay does not poll."""

    def set_group_interest(self, wanted: GroupInterest) -> None:
        """Select the topic whose consumer groups are looked up. All recorded group data is already loaded."""
        if wanted.topic != self._selected_topic:
            self._selected_topic = wanted.topic
            self._commands.put(lambda: None)

    def submit[T](self, work: Callable[[LiveCluster], Awaitable[T]]) -> Future[T]:
        """Return a future that has failed with NoResponseError, because a recording cannot serve requests."""
        failed: Future[T] = Future()
        failed.set_exception(NoResponseError("not available in a replay, because this data was not recorded"))
        return failed

    # Playback controls

    @property
    def playing(self) -> PlaybackStatus:
        """Return the playback status as of the last tick."""
        return self._playing

    def clock(self) -> float:
        """Return the current time in the recording, in seconds since the epoch. It advances at the playback speed."""
        status = self._playing
        if not status.is_running:
            return status.at
        elapsed_s = min(time.monotonic() - self._status_updated_at, MAX_TICK_S)
        return min(status.at + elapsed_s * status.speed, status.ends_at)

    def toggle(self) -> None:
        """Pause or resume playback. At the end of the tape, restart from the beginning."""
        self._commands.put(self._toggle)

    def scale_speed(self, factor: float) -> float:
        """Multiply the playback speed by `factor`, within the limits, and return the new speed."""
        speed = min(MAX_SPEED, max(MIN_SPEED, self._playing.speed * factor))
        self._commands.put(lambda: self._update_status(speed=speed))
        return speed

    def step(self) -> None:
        """Jump to the next change and pause."""
        self._commands.put(lambda: self._run_search(self._player.step, "There are no later changes."))

    def step_back(self) -> None:
        """Jump to the previous change and pause."""
        self._commands.put(lambda: self._run_search(self._player.step_back, "There are no earlier changes."))

    def next_problem(self) -> None:
        """Jump to the next time at which a new problem appears, and pause."""
        self._commands.put(lambda: self._update_status(is_searching=True, is_running=False))

    def seek(self, at: float) -> None:
        """Jump to the time `at` without pausing or resuming playback."""
        self._commands.put(lambda: self._seek(at))

    def seek_by(self, seconds: float) -> None:
        """Jump forward or back by `seconds`. Jumps in quick succession add up."""
        self._commands.put(lambda: self._seek(self._player.at + seconds))

    # Playback thread

    def _run(self) -> None:
        """Run commands, advance playback and publish the state until the feed is stopped."""
        try:
            self._publish()
            if self._greeting:
                self._notify(self._greeting)
            while self._run_commands():
                self._advance()
                self._publish()
        except Exception:
            log.exception("the replay failed")
            self._notify("The replay failed; see the log for details.")

    def _run_commands(self) -> bool:
        """Run the queued commands, and return False if the thread should exit.

        Wait up to one tick for a command while playing, and indefinitely while idle.
        """
        is_busy = self._playing.is_searching or self._player.lacks_past
        wait_s: float | None = TICK_S if self._playing.is_running else 0.0 if is_busy else None
        while True:
            try:
                command = self._commands.get(timeout=wait_s) if wait_s != 0.0 else self._commands.get_nowait()
            except queue.Empty:
                return True
            if command is None:
                return False
            self._update_status(is_searching=False)
            try:
                command()
            except AdapterError as error:
                self._update_status(is_searching=False)
                self._notify(str(error))
            self._publish()
            wait_s = 0.0

    def _advance(self) -> None:
        """Do one tick of work: continue a problem search, load the timeline's history, or play the elapsed time."""
        status = self._playing
        if status.is_searching:
            found = self._player.find_next_problem()
            if found is not None:
                self._finish_search(found, "There are no more problems.")
            return
        if self._player.lacks_past:  # the seek target is on screen and no other seek is queued
            self._player.load_history()
            return
        if not status.is_running:
            return
        elapsed_s = min(time.monotonic() - self._status_updated_at, MAX_TICK_S)
        gap_ends_at = self._player.gap_ends_at
        self._player.play_until(gap_ends_at or status.at + elapsed_s * status.speed)
        if self._player.is_at_end and self._player.at >= status.ends_at:
            self._handle_end()

    def _handle_end(self) -> None:
        """Restart the replay if it loops, and pause it otherwise."""
        if self._loops:
            self._player.seek(self._starts_at)
            self._notify("The replay has restarted.")
        else:
            self._update_status(is_running=False)

    def _toggle(self) -> None:
        """Pause or resume on the playback thread, restarting if the tape has ended."""
        if self._playing.is_at_end and not self._playing.is_running:
            self._player.seek(self._player.tape.begins_at)
            self._update_status(is_running=True)
        else:
            self._update_status(is_running=not self._playing.is_running)

    def _seek(self, at: float) -> None:
        """Jump to `at` on the playback thread, leaving the timeline's history to be loaded later."""
        self._update_status(is_searching=True)
        self._player.seek(at, with_past=False)
        self._update_status(is_searching=False)

    def _run_search(self, search: Callable[[], bool], not_found_message: str) -> None:
        """Run a search and pause. Show `not_found_message` if it finds nothing."""
        self._update_status(is_searching=True)
        self._finish_search(search(), not_found_message)

    def _finish_search(self, is_found: bool, not_found_message: str) -> None:
        """Pause after a search, and show `not_found_message` if it found nothing."""
        self._update_status(is_running=False, is_searching=False)
        if not is_found:
            self._notify(not_found_message)

    def _update_status(self, **changed: bool | float) -> None:
        """Rebuild the playback status from the player's position and the given field values."""
        status = self._playing
        self._playing = PlaybackStatus(
            self._player.at,
            status.begins_at,
            status.ends_at,
            float(changed.get("speed", status.speed)),
            bool(changed.get("is_running", status.is_running)),
            bool(changed.get("is_searching", status.is_searching)),
            self._player.is_at_end and self._player.at >= status.ends_at,
        )
        self._status_updated_at = time.monotonic()

    def _groups_with_consumers(self) -> GroupsSnapshot:
        """Return the recorded groups, with the consumer groups of the selected topic added."""
        groups = self._player.shown.groups()
        topic = self._selected_topic
        if topic is None or groups is EMPTY_GROUPS:
            return groups
        if (groups, topic) != self._groups[:2]:
            self._groups = (groups, topic, replace(groups, readers=recorded_topic_consumers(topic, groups)))
        return self._groups[2]

    def _publish(self) -> None:
        """Publish the cluster state if it or the playback status has changed."""
        self._update_status()
        player = self._player
        playing = self._playing
        self._silent_s = player.silent_s
        snapshot = player.snapshot
        connectors = player.shown.connectors()
        problems = player.shown.problems() or self._problems.check(snapshot, now=snapshot.taken_at)
        state = ClusterState(
            snapshot, player.rates(), self._groups_with_consumers(), player.timeline(), connectors, problems
        )
        header = (int(playing.at), replace(playing, at=0.0))
        if header != self._published_status or not state.is_same(self._published_state):
            self._published_status = header
            self._published_state = state
            self._on_state(precompute_totals(state))
