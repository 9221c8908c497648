"""Formats timestamps in local time or UTC."""

from dataclasses import replace
from datetime import UTC, datetime, tzinfo
from typing import Final

from ktui.frozen import frozen

MAX_TIMESTAMP_S: Final = 250_000_000_000
"""A timestamp close to the latest date that Python supports. Records exceed it if their producer writes
microseconds or nanoseconds.
"""


@frozen
class TimeFormatter:
    """A formatter for timestamps (seconds since the epoch) in local time or UTC."""

    is_utc: bool = False
    zone: tzinfo | None = None
    """The local time zone, or None for the system's."""

    def toggled(self) -> TimeFormatter:
        """Return a copy that is switched between UTC and local time."""
        return replace(self, is_utc=not self.is_utc)

    @property
    def name(self) -> str:
        """Return `UTC` or `local time`."""
        return "UTC" if self.is_utc else "local time"

    @property
    def shown_zone(self) -> tzinfo | None:
        """Return the zone in which times are displayed and typed times are parsed, or None for the system's."""
        return UTC if self.is_utc else self.zone

    def to_datetime(self, at: float) -> datetime:
        """Convert a timestamp to a datetime in the displayed zone."""
        return datetime.fromtimestamp(at, UTC).astimezone(self.shown_zone)

    def short(self, at: float, now: float) -> str:
        """Format a timestamp in at most eight cells: `13:58:29` today, `Nov 12` this year, or else `2024-11`."""
        if at > MAX_TIMESTAMP_S:
            return "?"
        when = self.to_datetime(at)
        today = self.to_datetime(now)
        if when.date() == today.date():
            return f"{when:%H:%M:%S}"
        return f"{when:%b %d}" if when.year == today.year else f"{when:%Y-%m}"

    def clock(self, at: float) -> str:
        """Format a timestamp as `13:58:29`, followed by `Z` in UTC."""
        return f"{self.to_datetime(at):%H:%M:%S}{'Z' if self.is_utc else ''}"

    def exact(self, at: float, now: float) -> str:
        """Format a timestamp in at most twelve cells: `13:58:29.002` today, `Nov 12 13:58` this year, or else
        `2024-11-12`.
        """
        if at > MAX_TIMESTAMP_S:
            return "?"
        when = self.to_datetime(at)
        today = self.to_datetime(now)
        if when.date() == today.date():
            return f"{when:%H:%M:%S}.{when.microsecond // 1000:03}"
        return f"{when:%b %d %H:%M}" if when.year == today.year else f"{when:%Y-%m-%d}"

    def full(self, at: float) -> str:
        """Format a timestamp with its date and zone, as in `2026-11-23 13:58:29 CET`."""
        return f"{self.to_datetime(at):%Y-%m-%d %H:%M:%S %Z}"
