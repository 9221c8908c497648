"""Formats a consumer group's history as a summary, a lag chart and a table of events."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.groups.history.events import GroupEvent, GroupEventKind, group_events, members_at
from ktui.adapters.groups.history.lag import GroupHistory, LagPeriod
from ktui.adapters.groups.model import Member
from ktui.tui.cells.values import time_cell
from ktui.tui.text.formats import UNKNOWN, age, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.groups.history.lag_chart import LagChartSize, draw_lag_chart
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("at", "TIME", 12),
    ColumnSpec("members", "MEMBERS", 7, Align.RIGHT),
    ColumnSpec("what", "EVENT", 60, grow=True, min_width=20),
)
_MAX_LISTED_MEMBERS: Final = 3
"""The maximum number of members named in one line."""
_MAX_CHART_MARKERS: Final = 6


def summary_lines(
    history: GroupHistory, times: TimeFormatter, since: float | None = None
) -> tuple[Line, ...]:
    """Return lines that say when the group lagged, when its history starts and what could not be read.

    `since` is the start time from the problem list, if the group is lagging now.
    """
    past = history.past
    if past.whole_from is None:
        reason = safe(past.reason or "the log is empty").removesuffix(".")
        return (
            (TextRun(f"▲ Cannot read the group's history: {reason}. Showing live data only.", Tone.WARN),),
        )
    now = past.read_at / 1000
    lines: list[Line] = [_status_line(history, times, now, since)]
    if past.reason:
        lines.append((TextRun(f"▲ {safe(past.reason)}", Tone.WARN),))
    lines += [(TextRun(f"▲ {safe(error)}", Tone.WARN),) for error in history.errors]
    if not history.errors and not (history.points and history.points[-1].is_behind):
        lines += [(TextRun(f"▲ {caveat}", Tone.WARN),) for caveat in history.doubts]
    return tuple(lines)


def _status_line(history: GroupHistory, times: TimeFormatter, now: float, since: float | None) -> Line:
    """Return a line with the group's lag status, its latest lag period, its rebalance count and the history's start."""
    rebalances = sum(event.kind is GroupEventKind.REBALANCED for event in group_events(history))
    known_from = _format_to_second((history.past.whole_from or 0) / 1000, times, now)
    overview = TextRun(f"   {counted(rebalances, 'rebalance')}   history starts {known_from}", Tone.MUTED)
    if not history.points:
        return (TextRun("No commits", Tone.MUTED), overview)
    lag = TextRun(f", lag {number(None if history.errors else history.points[-1].lag)}")
    newest = history.behind[-1] if history.behind else None
    if newest is None:
        return (_non_lagging_status(history, since), lag, overview)
    if newest.ended_ms is None:
        began = newest.began_ms / 1000 if since is None else since
        start_text = (
            _format_lag_start(newest, times, now) if since is None else _format_to_second(since, times, now)
        )
        text = f"Lagging since {start_text}, for {age(now - began)}"
        return (TextRun(text, Tone.BAD), lag, overview)
    until = _format_to_second(newest.ended_ms / 1000, times, now)
    start_text = _format_lag_start(newest, times, now)
    last_period = f"   lagged from {start_text} to {until}, peak lag {number(newest.peak.lag)}"
    return (_non_lagging_status(history, since), lag, TextRun(last_period, Tone.WARN), overview)


def _non_lagging_status(history: GroupHistory, since: float | None) -> TextRun:
    """Describe a group that the history does not show as lagging now. Such a group is not necessarily healthy."""
    if history.errors:
        return TextRun("Lag history is incomplete", Tone.WARN)
    members = members_at(history.past.generations, history.past.read_at)
    lag = history.points[-1].lag
    if members == 0:
        return TextRun("No members", Tone.MUTED if lag == 0 else Tone.WARN)
    if history.doubts or lag is None or since is not None:
        return TextRun("Current status unknown", Tone.WARN)
    if members is None:
        return TextRun("Not lagging now")
    never_lagged = not history.behind and all(point.lag is not None for point in history.points)
    return TextRun("Kept up throughout" if never_lagged else "Keeping up", Tone.GOOD)


def _format_to_second(at: float, times: TimeFormatter, now: float) -> str:
    """Format a timestamp without fractions of a second, because it comes from a binary search."""
    return times.exact(at, now).partition(".")[0]


def _format_lag_start(period: LagPeriod, times: TimeFormatter, now: float) -> str:
    """Format the start of a lag period, adding "or earlier" if the group was already lagging by then."""
    text = _format_to_second(period.began_ms / 1000, times, now)
    return f"{text} or earlier" if period.was_so_before else text


def history_lag_chart(history: GroupHistory, times: TimeFormatter, size: LagChartSize) -> tuple[Line, ...]:
    """Draw a group's lag over time, with markers where it fell behind and where members joined or left."""
    points = [(point.at_ms / 1000, point.lag) for point in history.points]
    return draw_lag_chart(points, _chart_markers(history), times, size)


def _chart_markers(history: GroupHistory) -> Sequence[ChartEvent]:
    """Return chart markers for the most recent membership changes and starts of lag."""
    marks = []
    for event in group_events(history):
        if event.kind is GroupEventKind.FELL_BEHIND:
            marks.append(ChartEvent(event.at_ms / 1000, "lagging", Tone.BAD))
        elif event.joined or event.left:
            marks.append(
                ChartEvent(
                    event.at_ms / 1000, _format_member_delta(event), Tone.WARN if event.left else Tone.MUTED
                )
            )
    return marks[-_MAX_CHART_MARKERS:]


def _format_member_delta(event: GroupEvent) -> str:
    """Format the numbers of members that joined and left, such as `+2 -1`."""
    deltas = [f"+{len(event.joined)}"] if event.joined else []
    deltas += [f"-{len(event.left)}"] if event.left else []
    return " ".join(deltas)


def event_rows(history: GroupHistory, times: TimeFormatter) -> list[Row]:
    """Return a row for each group event, newest first. Stable keys keep the cursor in place as events are added."""
    now = history.past.read_at / 1000
    rows = [
        Row(
            (event.at_ms, event.kind, event.generation),
            (
                time_cell(times.exact(event.at_ms / 1000, now), event.at_ms / 1000),
                member_count_cell(history, event),
                describe_group_event(event),
            ),
        )
        for event in group_events(history)
    ]
    return rows[::-1]


def member_count_cell(history: GroupHistory, event: GroupEvent) -> TextRun:
    """Return a cell with the number of members that the group had after an event."""
    count = members_at(history.past.generations, event.at_ms)
    return TextRun(UNKNOWN if count is None else str(count), Tone.BAD if count == 0 else Tone.NORMAL)


def describe_group_event(event: GroupEvent) -> Line:
    """Return a one-line description of an event in a group's history."""
    match event.kind:
        case GroupEventKind.FELL_BEHIND:
            return (TextRun(f"fell behind: peak lag {number(event.lag)}", Tone.BAD),)
        case GroupEventKind.CAUGHT_UP:
            return (TextRun("caught up", Tone.GOOD),)
        case GroupEventKind.CREATED:
            return (TextRun("the group was created"),)
        case GroupEventKind.DELETED:
            return (TextRun("the group was deleted", Tone.WARN),)
        case GroupEventKind.RESTARTED:
            return (
                TextRun(f"restarted: {_format_members(event.joined)}   "),
                TextRun("no rebalance", Tone.MUTED),
            )
    runs = []
    if event.new_type is not None:
        runs.append(TextRun(f"type changed to {event.new_type}   "))
    if event.left:
        runs.append(TextRun(f"left: {_format_members(event.left)}   ", Tone.WARN))
    if event.joined:
        runs.append(TextRun(f"joined: {_format_members(event.joined)}   ", Tone.GOOD))
    if event.members == 0:
        runs.append(TextRun("no members remain   ", Tone.BAD))
    return (*runs, TextRun(f"rebalance {event.generation}", Tone.MUTED if runs else Tone.NORMAL))


def _format_members(members: Sequence[Member]) -> str:
    """Format the client IDs and hosts of the first few members, followed by a count of the rest."""
    shown = ", ".join(
        f"{safe(member.client_id)} ({safe(member.host)})" for member in members[:_MAX_LISTED_MEMBERS]
    )
    return shown + and_more(len(members) - _MAX_LISTED_MEMBERS)
