"""The interfaces that the console requires of the live feed and the replay player."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from concurrent.futures import Future
from typing import Protocol

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.live.state_publisher import StateCallback
from ktui.adapters.recordings.playback_status import PlaybackStatus
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.records.reading.start import TailedCluster


class RecordSource(Protocol):
    """The part of a feed that reading records requires."""

    def submit[T](self, work: Callable[[TailedCluster], Awaitable[T]]) -> Future[T]:
        """Schedule `work` with the cluster to read from, and return a future for its result."""


class FeedPort(Protocol):
    """The interface to the feed of updates for one cluster, which runs on its own thread."""

    @property
    def screen(self) -> ScreenPriority:
        """Return the UI priority flag that the feed's long computations give way to."""

    def start(self, on_state: StateCallback, on_notice: Callable[[str], None]) -> None:
        """Start the feed. On its own thread, it calls `on_state` with each new cluster state and `on_notice` with
        messages for the user.
        """

    def stop(self, limit_s: float = 1.0) -> None:
        """Stop the feed, waiting at most `limit_s` seconds."""

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Set the visible topics, which are polled more often."""

    def pin(self, topics: Sequence[str]) -> None:
        """Set the topics whose partitions retain their rate history while not visible."""

    def end_rest(self) -> None:
        """Poll at the full rate, because the user is active."""

    def refresh(self) -> None:
        """Poll the cluster now."""

    def retry_now(self) -> None:
        """Reconnect immediately, retrying authentication once if it was rejected."""

    def login_wait_s(self) -> float:
        """Return the seconds until rejected authentication is retried: 0 if none was rejected, or infinity if never."""

    def pace(self, factor: float) -> None:
        """Set the polling intervals to `factor` times their defaults."""

    def heard_at(self) -> float | None:
        """Return the monotonic time of the cluster's last response, or None if there was none."""

    def last_error(self) -> str | None:
        """Return the reason that the cluster cannot be read at the moment, or None if it can."""

    def period_s(self) -> float:
        """Return the expected interval between updates, in seconds."""

    def set_group_interest(self, wanted: GroupInterest) -> None:
        """Set which consumer group data to poll for the current view."""

    def submit[T](self, work: Callable[[LiveCluster], Awaitable[T]]) -> Future[T]:
        """Schedule `work` on the feed's thread with the connected cluster, and return a future for its result."""


class PlayerPort(Protocol):
    """The playback controls of a replay. The same object is also the feed, and times are seconds since the epoch."""

    @property
    def playing(self) -> PlaybackStatus:
        """Return the playback status, including the position and the time range of the recording."""

    def clock(self) -> float:
        """Return the current playback time."""

    def toggle(self) -> None:
        """Pause or resume playback."""

    def scale_speed(self, factor: float) -> float:
        """Multiply the playback speed by `factor` and return the new speed."""

    def step(self) -> None:
        """Step to the next change in the recording."""

    def step_back(self) -> None:
        """Step to the previous change in the recording."""

    def next_problem(self) -> None:
        """Jump to the next problem and pause."""

    def seek(self, at: float) -> None:
        """Jump to a timestamp."""

    def seek_by(self, seconds: float) -> None:
        """Skip forward by this many seconds, or backward if the number is negative."""
