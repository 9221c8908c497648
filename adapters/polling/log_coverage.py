"""Tracks whether the metadata log is being followed, so that pollers can skip the data that it provides."""

import time
from collections.abc import Callable
from enum import StrEnum
from typing import Final

from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS

HEAD_START_S: Final = 1.0
"""The time allowed for finding a controller before brokers are polled for everything."""


class LogState(StrEnum):
    """The progress of following the metadata log."""

    OFF = "off"
    """The metadata log is not used."""
    STARTING = "starting"
    """No controller has responded yet."""
    LOADING = "loading"
    LIVE = "live"
    STALE = "stale"
    """Access was denied, no controller responds, or ktui is behind. A fault gives the reason."""


class LogCoverage:
    """The state of the metadata log, which its follower writes and the pollers read, both on the feed's event loop."""

    def __init__(self, *, is_wanted: bool = False, on_change: Callable[[], None] = lambda: None) -> None:
        self.state = LogState.STARTING if is_wanted else LogState.OFF
        self._on_change = on_change
        self.defaults = UNKNOWN_SETTINGS
        """The topic defaults in the brokers' config files, which the log does not contain."""
        self._started_at = time.monotonic()
        self.has_polled_topics = False

    @property
    def is_wanted(self) -> bool:
        """Return whether following the metadata log is enabled."""
        return self.state is not LogState.OFF

    def set_state(self, state: LogState) -> None:
        """Set the state, and call `on_change` if it changed."""
        if state is not self.state:
            self.state = state
            self._on_change()

    @property
    def is_live(self) -> bool:
        return self.state is LogState.LIVE

    @property
    def is_pending(self) -> bool:
        """Return whether the log is still starting or loading."""
        return self.state in (LogState.STARTING, LogState.LOADING)

    @property
    def covers(self) -> bool:
        """Return whether the log provides topics, configs and reassignments, so that they need not be polled."""
        if self.state is LogState.STARTING:
            return time.monotonic() - self._started_at < HEAD_START_S
        # Topics that were already polled are on display until the log replaces them, so they must stay current.
        return self.is_live or (self.state is LogState.LOADING and not self.has_polled_topics)
