"""Counts the times that a problem has returned, so that its alert says so and gives no early all-clear."""

import time
from dataclasses import dataclass, field
from typing import Any, Final

MAX_UPTIME_S: Final = 600.0
"""The time without a problem after which its earlier episodes no longer count."""
_UPTIME_MARGIN: Final = 1.5
"""The intervals of a crash loop vary, so a broker must stay up this many times longer than it recently has."""
_RECENT_UPTIMES: Final = 3
_DAY_S: Final = 86_400


@dataclass(slots=True)
class Episodes:
    """The episodes of one problem. Only a confirmed recovery separates two of them."""

    since: float
    count: int = 1
    uptimes_s: list[float] = field(default_factory=list)
    """The latest intervals between two episodes."""
    ended_at: float | None = None
    """When the latest episode ended, or None while it lasts."""

    def resume(self, now: float, min_uptime_s: float) -> None:
        """Note that the problem is present. After a shorter break than `min_uptime_s`, it has only flickered."""
        if self.ended_at is not None and now - self.ended_at >= min_uptime_s:
            self.count += 1
            self.uptimes_s = [*self.uptimes_s, now - self.ended_at][-_RECENT_UPTIMES:]
        self.ended_at = None

    def is_over(self, now: float) -> bool:
        """Return whether the next episode would be the first again."""
        return self.ended_at is not None and now - self.ended_at >= MAX_UPTIME_S

    @property
    def convincing_uptime_s(self) -> float:
        """Return how long the problem must be gone before it is unlikely to return."""
        return min(MAX_UPTIME_S, _UPTIME_MARGIN * max(self.uptimes_s, default=0.0))

    def describe(self, now: float) -> str:
        """Return a phrase such as `4 times since 18:48 UTC`, or nothing for a single episode."""
        if self.count < 2:
            return ""
        layout = "%H:%M" if now - self.since < _DAY_S else "%Y-%m-%d %H:%M"
        return f"{self.count:,} times since {time.strftime(layout, time.gmtime(self.since))} UTC"

    def document(self) -> object:
        """Return the episodes as a JSON-serializable object."""
        return {
            "since": self.since,
            "count": self.count,
            "uptimes_s": self.uptimes_s,
            "ended_at": self.ended_at,
        }

    @classmethod
    def from_document(cls, stored: Any) -> Episodes:
        """Restore the output of `document()`. Raises LookupError, TypeError or ValueError."""
        ended_at = None if stored["ended_at"] is None else float(stored["ended_at"])
        return cls(
            float(stored["since"]), int(stored["count"]), list(map(float, stored["uptimes_s"])), ended_at
        )
