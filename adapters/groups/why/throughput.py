"""Estimates from a member's commits how fast its partitions are produced and consumed. Does no I/O.

Lag rises and falls between commits, so it is compared only right after commits. A member may process its
partitions one after the other, so they are evaluated together.

A member is falling behind if its first unconsumed record is older than both `BEHIND_S` and two commit intervals, and
its lag has grown across successive commits by more than one commit interval's records.
"""

from bisect import bisect_right
from collections.abc import Sequence
from itertools import pairwise
from statistics import median
from typing import Final, NamedTuple

from ktui.adapters.groups.why.facts import MIN_COMMITS, PartitionFacts

WINDOW_S: Final = 300.0
MIN_WINDOW_S: Final = 6.0
"""The shortest span of commits from which rates are computed."""
BEHIND_S: Final = 10.0
"""The time lag that counts as being behind. A smaller one may be a single batch."""
_NEGLIGIBLE_LAG_S: Final = 4.0
_SLOW_SHARE: Final = 0.8
"""The fraction of the produce rate below which a member is too slow, if the two rates cover different periods."""
_POINTS: Final = 4
_MAX_POINTS: Final = 20
_SAME_COMMIT_S: Final = 0.2
"""Commits for several partitions within this time count as one commit."""


class MemberThroughput(NamedTuple):
    """The produce and consume rates, in records per second, of a member that keeps falling behind."""

    written: float
    read: float
    since: float | None
    """The last time when the member had almost no lag, or None if that precedes the known history."""


def throughput_if_falling_behind(parts: Sequence[PartitionFacts], now: float) -> MemberThroughput | None:
    """Return a member's rates if its lag keeps growing, or None if it keeps up, catches up or cannot be evaluated."""
    timestamps = commit_times(parts, now)
    if not has_enough_commits(timestamps):
        return _throughput_from_rare_commits(parts, now)
    pauses = [after - before for before, after in pairwise(timestamps)]
    if max(time_lag_s(part, now) for part in parts) < max(BEHIND_S, 2 * median(pauses)):
        return None
    lags = [_lag_at(parts, at) for at in _evenly_spaced(timestamps)]
    if any(after <= before for before, after in pairwise(lags)):
        return None
    first = timestamps[0]
    last = timestamps[-1]
    read = (_total_committed_at(parts, last) - _total_committed_at(parts, first)) / (last - first)
    written = read + (lags[-1] - lags[0]) / (last - first)
    if lags[-1] - lags[0] <= written * max(pauses):
        return None
    negligible_lag = written * MIN_WINDOW_S
    since = max(
        (at for at in _evenly_spaced(timestamps, _MAX_POINTS) if _lag_at(parts, at) <= negligible_lag),
        default=None,
    )
    return MemberThroughput(written, read, since)


def _throughput_from_rare_commits(parts: Sequence[PartitionFacts], now: float) -> MemberThroughput | None:
    """Compare the latest commits with the current produce rate, if they are too far apart for the window."""
    written = 0.0
    read = 0.0
    is_lagging = False
    for part in parts:
        pause_s = part.usual_pause_s
        if pause_s is None or pause_s < WINDOW_S / MIN_COMMITS or len(part.moves) < MIN_COMMITS:
            return None
        first = part.moves[-MIN_COMMITS]
        last = part.moves[-1]
        written = written + written_per_s(part)
        span_s = max(pause_s, last.at - first.at)
        read = read + (last.offset - first.offset) / span_s
        written_at = part.unread and part.unread.at
        is_lagging |= written_at is not None and now - written_at >= max(WINDOW_S, 2 * pause_s, span_s)
    return MemberThroughput(written, read, None) if is_lagging and 0 < read < _SLOW_SHARE * written else None


def has_enough_commits(times: Sequence[float]) -> bool:
    """Return whether these commit times are numerous enough, and span enough time, to compute rates."""
    return len(times) >= MIN_COMMITS and times[-1] - times[0] >= MIN_WINDOW_S


def may_fall_behind(parts: Sequence[PartitionFacts], times: Sequence[float]) -> bool:
    """Return whether the lag after the last commit exceeds both that after the first and a few seconds of writes."""
    lag = _lag_at(parts, times[-1])
    return lag > max(_lag_at(parts, times[0]), _NEGLIGIBLE_LAG_S * sum(map(written_per_s, parts)))


def commit_times(parts: Sequence[PartitionFacts], now: float) -> list[float]:
    """Return the times of a member's recent commits, as far back as the partitions' end offsets are known."""
    first = max([now - WINDOW_S, *(part.ends[0].at for part in parts if part.ends)])
    found: list[float] = []
    for at in sorted(move.at for part in parts for move in part.moves if move.at >= first):
        if found and at - found[-1] < _SAME_COMMIT_S:
            found[-1] = at
        else:
            found.append(at)
    return found


def time_lag_s(part: PartitionFacts, now: float) -> float:
    """Return how long ago the partition's end offset was at the group's current position, or 0 if unknown."""
    position = part.position
    if position is None or not part.lag or not part.ends or part.ends[-1].offset <= position:
        return 0.0
    for after, before in pairwise(reversed(part.ends)):
        if before.offset <= position:
            share = (position - before.offset) / (after.offset - before.offset)
            return now - (before.at + share * (after.at - before.at))
    return now - part.ends[0].at


def written_per_s(part: PartitionFacts) -> float:
    """Return the partition's average produce rate over the known history, in records per second."""
    if len(part.ends) < 2:
        return 0.0
    first = part.ends[0]
    last = part.ends[-1]
    return max(0.0, last.offset - first.offset) / max(1e-3, last.at - first.at)


def _evenly_spaced(timestamps: Sequence[float], max_points: int = _POINTS) -> list[float]:
    """Return the first and last timestamp, and some roughly evenly spaced ones in between."""
    points = min(max_points, len(timestamps))
    span_s = timestamps[-1] - timestamps[0]
    wanted = (timestamps[0] + span_s * number / (points - 1) for number in range(points))
    return sorted(
        {timestamps[0], timestamps[-1], *(timestamps[bisect_right(timestamps, at) - 1] for at in wanted)}
    )


def _lag_at(parts: Sequence[PartitionFacts], at: float) -> float:
    """Return the total lag of the partitions at a given time."""
    ends = sum(part.end_at(at) or 0 for part in parts if part.ends)
    return ends - _total_committed_at(parts, at)


def _total_committed_at(parts: Sequence[PartitionFacts], at: float) -> int:
    """Return the sum of the partitions' committed offsets at a given time."""
    return sum(_committed_at(part, at) for part in parts if part.ends)


def _committed_at(part: PartitionFacts, at: float) -> int:
    """Return the committed offset at a given time. Earlier times are approximated by the first known commit."""
    after = bisect_right(part.moves, at, key=lambda move: move.at)
    if part.moves:
        return part.moves[max(0, after - 1)].offset
    return part.committed or 0
