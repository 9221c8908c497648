"""Formats the causes of a group's lag as rows and detail lines, and finds the location that each one opens."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.groups.why.finding import Finding, LagCause
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.cells.values import time_cell
from ktui.tui.text.console_commands import wrap_around_commands
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.groups.why.explanations import TITLES, explain_finding, format_finding_position
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

_INDENT: Final = "  "
_CRITICAL_CAUSES: Final = frozenset(
    {
        LagCause.RECORDS_LOST,
        LagCause.BEYOND_END,
        LagCause.BROKER_PROBLEM,
        LagCause.NO_MEMBERS,
        LagCause.MISSING_SOURCE_TOPIC,
    }
)


TABLE: Final[Columns[Finding, Callable[[float], str]]] = Columns(
    Column(
        ColumnSpec("cause", "CAUSE", 30, min_width=26, holds_status=True),
        lambda finding, _: TextRun(
            TITLES[finding.cause], Tone.BAD if finding.cause in _CRITICAL_CAUSES else Tone.WARN
        ),
    ),
    Column(
        ColumnSpec("where", "LOCATION", 24, grow=True, min_width=16),
        lambda finding, _: TextRun(format_finding_position(finding)),
    ),
    Column(
        ColumnSpec("since", "SINCE", 8, Align.RIGHT),
        lambda finding, short: time_cell(
            "" if finding.since is None else short(finding.since), finding.since
        ),
        help="when the cause began, based on the group's commits",
    ),
)
"""The context formats a time."""


def rows(found: Sequence[Finding], times: TimeFormatter, now: float) -> list[Row]:
    """Return a row for each finding, keyed by its cause, topic and partition."""
    return [Row(finding_key(each), TABLE.cells(each, lambda at: times.short(at, now))) for each in found]


def finding_key(finding: Finding) -> tuple[LagCause, str | None, int | None]:
    """Return the row key of a finding: its cause, topic and partition."""
    return finding.cause, finding.topic, finding.partition


def finding_detail_lines(finding: Finding, now: float, width: int) -> Iterator[Line]:
    """Yield a heading and the finding's evidence and advice, wrapped to `width`."""
    yield heading((TextRun(TITLES[finding.cause], Tone.TITLE),), width)
    yield from wrap_around_commands(explain_finding(finding, now), width - 2 * len(_INDENT), _INDENT)


def finding_location(finding: Finding, group: str) -> Location:
    """Return the location that a finding opens: its record if it has one, or else its topic or group.

    A broker problem opens the cluster events. An open transaction opens the topic's producers, because its records
    cannot be read yet.
    """
    if finding.cause is LagCause.BROKER_PROBLEM:
        return Location(ScreenName.EVENTS)
    if finding.topic is None or finding.cause is LagCause.MISSING_SOURCE_TOPIC:
        return Location(ScreenName.GROUP, group)
    if finding.cause is LagCause.OPEN_TRANSACTION:
        return Location(ScreenName.TOPIC, finding.topic, "producers")
    if finding.partition is None:
        return Location(ScreenName.TOPIC, finding.topic)
    has_record = finding.offset is not None and finding.cause is not LagCause.BEYOND_END
    start = f"+{finding.offset}" if has_record else ""
    return Location(ScreenName.TAIL, finding.topic, f"partition={finding.partition}", start)
