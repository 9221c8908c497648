"""Defines a stall, and how long alerts and `group why` tolerate one. Does no I/O.

Both keep a partition's history in `activity.progress.Progress`, and differ only by their `StallPolicy`.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Final, NamedTuple
lazy from statistics import median

RECENT_COMMITS: Final = 20
"""The number of logged commits from which the usual pause is derived."""
MAX_ASSUMED_PAUSE_S: Final = 300.0
"""The longest pause that is excused without further evidence. During a longer one there may have been no records."""
MIN_OBSERVED_STALL_S: Final = 75.0
"""The shortest stall that raises an alert while the usual pause is unknown. A group may commit only once a minute."""
_UNOBSERVED_S: Final = 10.0
"""The part of a pause that alerts can miss: one poll interval at each end."""
_RECURRENCES: Final = 3
"""The number of logged pauses that must reach a length for the diagnosis to expect it again."""
_MAX_SPREAD: Final = 1.5
"""The multiple of the median pause up to which the diagnosis attributes a logged pause to a slow batch."""


class StallPolicy(NamedTuple):
    """How long records may wait without a commit before their consumer counts as stuck."""

    min_timeout_s: float
    pause_factor: float
    """The number of usual pauses for which a partition may stall."""
    default_timeout_s: float
    """The timeout while the usual pause is unknown."""
    choose_pause: Callable[[Sequence[float]], float]
    """Picks the usual one of the pauses in the commit log, which does not show whether records were waiting."""

    def timeout_s(self, pause_s: float | None) -> float:
        """Return how long a partition with this usual pause may stall."""
        if pause_s is None:
            return self.default_timeout_s
        return max(self.min_timeout_s, self.pause_factor * pause_s)

    def trusts_single_pause(self, pause_s: float) -> bool:
        """Return whether one pause may count as the usual one. It is no pattern, so it can only extend the timeout."""
        return self.pause_factor * pause_s >= self.default_timeout_s

    def logged_pause_s(self, moved_at: Sequence[float], complete_from: float) -> float | None:
        """Return the usual pause between the logged commits that moved an offset, or None if there are too few."""
        known = [at for at in moved_at[-RECENT_COMMITS:] if at >= complete_from]
        pauses = [after - before for before, after in pairwise(known)]
        is_known = len(pauses) > 1 or any(map(self.trusts_single_pause, pauses))
        return min(MAX_ASSUMED_PAUSE_S, self.choose_pause(pauses)) if is_known else None


def _long_recurring_pause(pauses: Sequence[float]) -> float:
    """Return a pause that uneven batches often reach. A rare or far longer one is probably an outage or idle time."""
    middle = median(pauses)
    recurring = min(sorted(pauses)[-_RECURRENCES:])
    return max(middle, min(recurring, _MAX_SPREAD * middle))


ALERTS: Final = StallPolicy(min_timeout_s=60.0, pause_factor=2.0, default_timeout_s=300.0, choose_pause=max)
"""The policy of the group list, the problem list, `ktui status` and `ktui watch`. A false alert wakes someone.

A dead member is detected after 45 s, and its replacement needs a little longer to commit.
"""
DIAGNOSIS: Final = StallPolicy(
    min_timeout_s=10.0, pause_factor=3.0, default_timeout_s=30.0, choose_pause=_long_recurring_pause
)
"""The policy of `group why`, whose user already suspects the group. Clients commit every 5 s by default."""


def diagnosis_timeout_s(pause_s: float | None, eviction_s: float) -> float:
    """Return how long `group why` lets a partition stall, which is never longer than alerts do.

    Within that limit, it also waits for `eviction_s`, the time that the coordinator needs to remove a dead member.
    """
    limit_s = MIN_OBSERVED_STALL_S if pause_s is None else ALERTS.timeout_s(pause_s - _UNOBSERVED_S)
    return min(limit_s, max(DIAGNOSIS.timeout_s(pause_s), eviction_s))


def stall_start(waiting_since: float, committed_at: float, written_at: float) -> float:
    """Return the time of the last commit or of the first unread record, whichever is later.

    Other machines' clocks give those times, so a wait that ktui has observed since `waiting_since` always counts.
    """
    return min(waiting_since, max(committed_at, written_at))
