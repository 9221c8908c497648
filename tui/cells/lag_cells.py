"""Table cells for consumer lag, time lag, trend, catch-up time and status."""

from collections.abc import Sequence
from math import ceil, inf
from typing import Final

from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import (
    NORMAL_TIME_LAG_S,
    PAST_STEPS,
    GroupDetail,
    GroupPartition,
    LagStatus,
    LagTimeline,
)
from ktui.adapters.groups.verdict import group_status, stuck_before_first_commit
from ktui.tui.text.formats import UNKNOWN, age, number, rate
from ktui.widgets.charts.sparklines import Values, render_sparkline
from ktui.widgets.text.cells import Cell, TextRun, Tone

READING: Final = "…"
"""The placeholder for a value that is still loading or has not been observed for long enough."""
NONE: Final = "-"
STEADY_THRESHOLD: Final = 0.05
"""The rate in records per second below which lag counts as neither growing nor shrinking."""
HELD_STEPS: Final = 9
"""The number of steps for which a lag sample is carried forward. Groups that are not visible are polled once
every three steps.
"""

STATUS_TONE: Final = {
    LagStatus.OK: Tone.MUTED,
    LagStatus.WARNING: Tone.WARN,
    LagStatus.REWIND: Tone.WARN,
    LagStatus.OPEN_TRANSACTION: Tone.WARN,
    LagStatus.STALLED: Tone.BAD,
    LagStatus.STOPPED: Tone.WARN,
    LagStatus.BEYOND_END: Tone.BAD,
}
STATUS_WORDS: Final = {
    LagStatus.OK: "keeping up",
    LagStatus.WARNING: "FALLING BEHIND",
    LagStatus.REWIND: "REWOUND",
    LagStatus.OPEN_TRANSACTION: "OPEN TRANSACTION",
    LagStatus.STALLED: "STUCK",
    LagStatus.STOPPED: "NO CONSUMERS",
    LagStatus.BEYOND_END: "BEYOND END",
}
CATCHES_UP: Final = "catching up"
_DEFAULT_COMMIT_INTERVAL_S: Final = 5.0
_MIN_LAG_CHANGE: Final = 100
_UNDECIDED: Final = (None, LagStatus.OK, LagStatus.WARNING)
"""The statuses that can outlast a group's consumers by a minute."""
_TREND_MEMORY_S: Final = 90.0
"""How long after the last member was seen its commits can still shape the trend."""
LATE: Final = "lagging"
NO_MEMBERS: Final = "no members"
"""Kafka's `Empty`, for a group that has not been found to be stopped with records waiting."""
NO_CONSUMERS: Final = STATUS_WORDS[LagStatus.STOPPED].lower()
"""The status of a stopped group where it is muted, or where all states are in lowercase."""
_EMPTY_STATUS: Final = TextRun(NO_MEMBERS, Tone.MUTED)


def lag_cell(detail: GroupDetail | None) -> TextRun:
    """Format a group's total lag as a cell, with `-` if nothing was committed and `?` if the lag is unknown."""
    if detail is None or (detail.partitions is None and detail.reason is None):
        return TextRun(READING, Tone.MUTED)
    if detail.partitions is None or detail.is_partial:
        return TextRun(UNKNOWN, Tone.MUTED)
    if not any(part.committed is not None for part in detail.partitions):
        return TextRun(NONE, Tone.MUTED)
    if detail.uncommitted and detail.lag is not None:
        return TextRun(f"≥{number(detail.lag)}" if detail.lag else UNKNOWN, value=detail.lag)
    if detail.lag is None and (known := sum(part.lag or 0 for part in detail.partitions)):
        return TextRun(f"≥{number(known)}", value=known)
    return _format_lag(detail.lag)


def part_lag_cell(part: GroupPartition) -> TextRun:
    """Format one partition's lag as a cell, or a placeholder if it has no committed offset."""
    return committed_cell(part) if part.committed is None else _format_lag(part.lag)


def committed_cell(part: GroupPartition) -> TextRun:
    """Format a partition's committed offset as a cell, with `-` if nothing was committed and `?` if it is hidden."""
    placeholder = UNKNOWN if part.is_hidden else NONE
    return TextRun(placeholder if part.committed is None else number(part.committed), Tone.MUTED)


def _format_lag(lag: int | None) -> TextRun:
    """Format a lag value as a cell, muted if it is zero or unknown."""
    return TextRun(number(lag), Tone.MUTED if not lag else Tone.NORMAL)


def is_late(seen: GroupDetail | GroupPartition) -> bool:
    """Return whether the first unread record is older than the interval between two commits."""
    seen = as_consumed(seen) if isinstance(seen, GroupDetail) else seen
    return seen.behind_s is not None and seen.behind_s >= NORMAL_TIME_LAG_S


def is_behind(detail: GroupDetail) -> bool:
    """Return whether a group counts as lagging: its status is not OK, its time lag is high or it has lost records.

    Every count of lagging groups uses this definition.
    """
    detail = as_consumed(detail)
    is_lagging = detail.standby_of is None and (is_late(detail) or bool(stuck_before_first_commit(detail)))
    return detail.status not in (None, LagStatus.OK) or is_lagging or bool(detail.lost)


def is_keeping_up(detail: GroupDetail) -> bool:
    """Return whether there is evidence that the group has members and is not late."""
    detail = as_consumed(detail)
    is_fresh = not detail.lag or (detail.behind_s is not None and not is_late(detail))
    is_ok = detail.status is LagStatus.OK and not detail.lost and not _owns_uncommitted(detail)
    return is_ok and is_fresh and has_members(detail)


def _owns_uncommitted(detail: GroupDetail) -> bool:
    """Return whether a member is assigned a non-empty partition without an offset, on which it may be stuck."""
    keys = set(detail.uncommitted)
    return bool(keys) and any(
        part.member and (part.topic, part.index) in keys for part in detail.partitions or ()
    )


def time_lag_cell(seen: GroupDetail | GroupPartition | None) -> TextRun:
    """Format the age of the first unread record as a cell, with `?` if that record may exist but its age is unknown.

    A lower bound ends in `+`.
    """
    if isinstance(seen, GroupDetail) and (seen.is_partial or seen.may_hide_all_lag):
        return TextRun(UNKNOWN, Tone.MUTED)
    if seen is None or (isinstance(seen, GroupDetail) and seen.partitions == ()):
        return TextRun("", Tone.MUTED)
    seen = as_consumed(seen) if isinstance(seen, GroupDetail) else seen
    seconds = seen.behind_s
    is_lower_bound = seen.is_behind_at_least or (isinstance(seen, GroupDetail) and bool(seen.uncommitted))
    if seconds is None:
        parts = (seen.partitions or ()) if isinstance(seen, GroupDetail) else (seen,)
        seconds = max((part.behind_s or 0.0 for part in parts), default=0.0)
        is_lower_bound = True
        has_lag_data = seen.lag is not None or any(part.committed is not None for part in parts)
        # A small bound would reassure, although the rest may be hours behind.
        if seconds < NORMAL_TIME_LAG_S:
            return TextRun(UNKNOWN if has_lag_data else "", Tone.MUTED)
    text = ("<1s" if 0 < seconds < 1 else age(seconds)) + ("+" if is_lower_bound else "")
    return TextRun(text, Tone.NORMAL if seconds >= NORMAL_TIME_LAG_S else Tone.MUTED, value=seconds)


def trend_cell(trend: float | None, lag: int | None) -> TextRun:
    """Format the rate at which lag changes as a cell: `+12/s` if it grows, `-3.4/s` if it shrinks."""
    if lag is None or trend is None:
        return TextRun(READING if lag is not None else "", Tone.MUTED)
    if abs(trend) < STEADY_THRESHOLD:
        return TextRun("0", Tone.MUTED, value=trend)
    text = f"{'+' if trend > 0 else '-'}{rate(abs(trend))}/s"
    return TextRun(text, Tone.WARN if trend > 0 else Tone.MUTED, value=trend)


def pace_cells(detail: GroupDetail | None) -> tuple[TextRun, TextRun]:
    """Return the cells for a group's consume rate and the produce rate of its partitions, per second.

    The cells are blank if nothing was committed.
    """
    pace = None if detail is None else as_consumed(detail).pace
    if pace is None:
        unknown = TextRun(READING if detail is not None and detail.lag is not None else "", Tone.MUTED)
        return unknown, unknown
    read, written = (
        TextRun(
            f"{rate(per_second)}/s" if per_second else "0",
            Tone.NORMAL if per_second else Tone.MUTED,
            value=per_second,
        )
        for per_second in pace
    )
    return read, written


def catch_up_cell(detail: GroupDetail | None) -> TextRun:
    """Format the estimated time until the lag reaches zero as a cell.

    The cell shows `never` while the lag grows, and `-` while it is steady or the group is keeping up or has left.
    """
    detail = detail and as_consumed(detail)
    if detail is None or not detail.lag:
        return TextRun("", Tone.MUTED)
    if _has_left(detail):
        return TextRun(NONE, Tone.MUTED)
    trend = detail.trend
    seconds = detail.catch_up_s
    if trend is None:
        return TextRun(READING, Tone.MUTED)
    if abs(trend) < STEADY_THRESHOLD or seconds is None:
        # The lag of a healthy group goes up and down between commits.
        is_ok = detail.status is LagStatus.OK and not is_late(detail)
        return (
            TextRun("never", Tone.WARN, value=inf)
            if trend >= STEADY_THRESHOLD and not is_ok
            else TextRun(NONE, Tone.MUTED)
        )
    return TextRun(age(seconds), Tone.MUTED, value=seconds)


def status_cell(seen: GroupDetail | GroupPartition | None, *, is_empty: bool = False) -> TextRun:
    """Format the lag status of a group or partition as a cell, such as `keeping up` or `STUCK`.

    For a partition, `is_empty` says whether its group has no members.
    """
    seen = as_consumed(seen) if isinstance(seen, GroupDetail) else seen
    status = group_status(seen) if isinstance(seen, GroupDetail) else seen.status if seen else None
    if seen is None or (status is None and seen.lag is None):
        return TextRun("", Tone.MUTED)
    if status in _UNDECIDED and isinstance(seen, GroupDetail) and _has_left(seen) and not seen.lost:
        return _EMPTY_STATUS
    if status is None:
        return TextRun(LATE, Tone.WARN) if is_late(seen) else TextRun(READING, Tone.MUTED)
    if status is LagStatus.OK and isinstance(seen, GroupDetail) and seen.standby_of and not seen.lost:
        return TextRun("standby", Tone.MUTED)
    if status is LagStatus.OK and is_late(seen):
        return TextRun(CATCHES_UP if _is_catching_up(seen) else LATE, Tone.NORMAL)
    if status is LagStatus.OK:
        if seen.lost:
            return TextRun("RECORDS LOST", Tone.BAD)
        if is_empty or (isinstance(seen, GroupDetail) and not has_members(seen)):
            return _EMPTY_STATUS
        if isinstance(seen, GroupDetail) and _owns_uncommitted(seen):
            return TextRun("lag unknown", Tone.MUTED)
        if seen.lag and seen.behind_s is None:
            # The lag dipped, but the group may still be hours behind.
            return TextRun(CATCHES_UP if _is_catching_up(seen) else READING, Tone.MUTED)
    return TextRun(STATUS_WORDS[status], STATUS_TONE[status])


def _has_left(detail: GroupDetail) -> bool:
    """Return whether a group's members are gone, and no consumer without membership has taken over."""
    if detail.last_member_at is None or detail.standby_of is not None or has_members(detail):
        return False
    return (
        detail.read_at or 0.0
    ) - detail.last_member_at < _TREND_MEMORY_S or detail.status is LagStatus.STOPPED


def _is_catching_up(seen: GroupDetail | GroupPartition) -> bool:
    """Return whether the lag is shrinking and offsets still advance. The trend outlasts consumers that have died."""
    parts = (seen.partitions or ()) if isinstance(seen, GroupDetail) else (seen,)
    stalls = (part.stall for part in parts if part.lag)
    return (seen.trend or 0) < 0 and any(
        stall is None or stall.for_s < 2 * max(_DEFAULT_COMMIT_INTERVAL_S, stall.paused_s or 0.0)
        for stall in stalls
    )


def lag_history_cell(past: LagTimeline, width: int) -> Cell:
    """Render the last ten minutes of lag as a sparkline cell, which is blank until there are two samples.

    Its value is the highest lag.
    """
    if len(past) < 2 or width <= 0:
        return TextRun("", Tone.MUTED)
    first, _ = past[0]
    newest, _ = past[-1]
    values = _resample_lag(past)
    used_width = max(1, width * (newest - first + 1) // PAST_STEPS)
    drawn = render_sparkline(values, used_width).rjust(width)
    lags = [lag for _, lag in past]
    return (TextRun(drawn, Tone.ACCENT if _has_lag_changed(lags) else Tone.STEADY, value=max(lags)),)


def _has_lag_changed(lags: Sequence[int]) -> bool:
    """Return whether the peaks of a lag doubled or halved. A healthy lag rises and falls between commits."""
    third = ceil(len(lags) / 3)
    peaks = max(lags[:third]), max(lags[third:-third] or lags), max(lags[-third:])
    return max(peaks) >= max(2 * min(peaks), min(peaks) + _MIN_LAG_CHANGE)


def _resample_lag(history: LagTimeline) -> Values:
    """Return one lag value per step, carrying each sample forward for a limited time and using None for longer gaps."""
    known = dict(history)
    values: list[float | None] = []
    held = 0
    until = 0
    for step in range(history[0][0], history[-1][0] + 1):
        if step in known:
            held = known[step]
            until = step + HELD_STEPS
        values.append(held if step < until else None)
    return tuple(values)
