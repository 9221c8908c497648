"""The table that lists problems of every kind."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from math import isinf
from typing import Final

from ktui.adapters.problems.model import Problem, ProblemKind, Severity, SuggestedAction
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.values import time_cell
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.problems.descriptions import (
    SEVERITY_SIGN,
    SEVERITY_TONE,
    problem_title,
    subject_names,
)
from ktui.tui.problems.fitted_title import fit_problem_title
from ktui.tui.problems.lines import HintLookup, next_step_runs, short_effect
from ktui.tui.problems.reason import describe_reason
from ktui.tui.text.formats import UNKNOWN, age
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.tables.columns import GAP, lay_out
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, text_width

BARS_MIN_WIDTH: Final = 140
"""The table width from which each row has a duration bar on a shared time axis."""
BAR_WIDTH: Final = 36
_DAY_S: Final = 86_400.0
SPANS_S: Final = (300.0, 900.0, 3_600.0, 6 * 3_600.0, _DAY_S, 7 * _DAY_S)
_MIN_TITLE_WIDTH: Final = 27
_TITLE_MARGIN: Final = 2
"""The extra space after the longest title, so that the title and the impact do not read as one sentence."""
_SCROLLBAR_WIDTH: Final = 1
_MAX_MEASURED_PROBLEMS: Final = 100
_SINCE: Final = ColumnSpec("since", "SINCE", 8)
_IMPACT: Final = ColumnSpec("does", "IMPACT", 26, min_width=16, grow=True, max_width=70, rank=1)
"""The impact column, which is dropped first when space is short.

The impact is repeated below the table, whereas the next step appears nowhere else in the list.
"""
_NEXT: Final = ColumnSpec("next", "NEXT", 14, grow=True, max_width=28)


def listed_problems(problems: ProblemsSnapshot, name_filter: NameFilter) -> Sequence[Problem]:
    """Return the problems that get a row: the root causes, or every match if there is a filter.

    Without a filter, a problem that another one explains appears only in the details of its cause.
    """
    if name_filter.is_empty:
        return [problem for problem in problems.problems if problem.explained_by is None]
    return [problem for problem in problems.problems if name_filter.matches(problem_title(problem))]


def axis_span(problems: Sequence[Problem], now: float) -> float:
    """Return the shortest span in seconds for the time axis that includes the start of most problems."""
    ages = sorted(now - problem.since for problem in problems if problem.since is not None)
    median_age = ages[len(ages) // 2] if ages else 0.0
    return next((span for span in SPANS_S if span > 1.2 * median_age), SPANS_S[-1])


def columns(room: int, axis: str = "") -> tuple[ColumnSpec, ...]:
    """Return the columns for a table that is `room` cells wide. `axis` is the heading of the duration bars."""
    name = ColumnSpec("what", "PROBLEM", max(_MIN_TITLE_WIDTH, min(44, room // 4)), holds_status=True)
    bar = (ColumnSpec("bar", axis, BAR_WIDTH, label="duration", unit="s"),) if room >= BARS_MIN_WIDTH else ()
    return (_SINCE, name, _IMPACT, *bar, _NEXT)


def _fit_columns(
    room: int, axis: str, title: int, impact: int, step: int, note: int
) -> tuple[ColumnSpec, ...]:
    """Return the columns for rows whose title, impact and next step need the given widths.

    The duration bars are shown only if they cut no text. A long title also takes the space that is left over.
    `note` is the width of the longest reason that a note shows as its impact, which gets only what the titles leave.
    """
    since, name, *_ = columns(room)
    impact = max(impact, _IMPACT.narrowest_width)
    step = max(min(step, _NEXT.max_width), _NEXT.width)
    free = room - GUTTER - _SCROLLBAR_WIDTH - since.width - impact - step - 3 * GAP
    extra = max(0, min(note - impact, free - max(title + _TITLE_MARGIN, name.width)))
    impact = impact + extra
    free = free - extra
    if free < name.width and room < BARS_MIN_WIDTH:
        # The impact is repeated below the table, so it shrinks before the next step does.
        shared = free - name.width + impact + step
        step = max(_NEXT.width, min(step, shared - _IMPACT.narrowest_width))
        impact = max(_IMPACT.narrowest_width, shared - step)
        return (since, name, replace(_IMPACT, width=impact), replace(_NEXT, width=step))
    title = max(title, _MIN_TITLE_WIDTH)
    has_bars = room >= BARS_MIN_WIDTH and title + GAP + BAR_WIDTH <= free
    if has_bars:
        free -= GAP + BAR_WIDTH
    spaced = max(title + _TITLE_MARGIN, name.width)
    return (
        since,
        replace(name, width=min(spaced, free if has_bars else max(free, name.width))),
        replace(_IMPACT, width=impact, max_width=max(impact, _IMPACT.max_width)),
        *((ColumnSpec("bar", axis, BAR_WIDTH),) if has_bars else ()),
        replace(_NEXT, width=step),
    )


def axis_title(times: TimeFormatter, now: float, span_s: float) -> str:
    """Format the start and end of the time axis, such as `13:45      14:00`. A start days ago is shown as a date."""
    begin = now - span_s
    begins = times.clock(begin)[:5] if span_s < _DAY_S else times.short(begin, now)
    ends = times.clock(now)[:5]
    return f"{begins}{ends:>{BAR_WIDTH - len(begins)}}"


class ProblemListRows(NamedRows):
    """A table model with one row per problem, keyed by the problem's key."""

    def __init__(
        self,
        problems: Sequence[Problem],
        room: int,
        times: TimeFormatter,
        now: float,
        key: HintLookup,
        snoozed_until: Callable[[str], float],
    ) -> None:
        self.problems = problems
        self._width = room
        self._times = times
        self._now = now
        self._key_hint = key
        self._snoozed_until = snoozed_until
        self._span_s = axis_span(problems, now)
        measured = problems[:_MAX_MEASURED_PROBLEMS]
        self._names = subject_names(problems)
        self.columns = _fit_columns(
            room,
            self.axis,
            max((text_width(problem_title(problem)) for problem in measured), default=0),
            max((text_width(_impact_text(each)) for each in measured if not _is_plain_note(each)), default=0),
            max((cell_width(self._next_step_cell(problem)) for problem in measured), default=0),
            max((text_width(_impact_text(each)) for each in measured if _is_plain_note(each)), default=0),
        )
        placed = lay_out(self.columns, room - GUTTER - _SCROLLBAR_WIDTH)
        self._impact_width = next((column.width for column in placed if column.spec.key == _IMPACT.key), None)
        self._index = {problem.key: index for index, problem in enumerate(problems)}

    @property
    def count(self) -> int:
        return len(self.problems)

    @property
    def axis(self) -> str:
        """Return the heading of the duration bar column."""
        return axis_title(self._times, self._now, self._span_s)

    def row(self, index: int) -> Row:
        problem = self.problems[index]
        tone = Tone.MUTED if problem.is_snoozed else SEVERITY_TONE[problem.severity]
        cells: dict[str, TextRun | Line] = {
            "since": time_cell(_format_start_time(problem, self._times, self._now), problem.since),
            "what": TextRun(
                fit_problem_title(problem, self.columns[1].width, self._names),
                tone,
                value=problem_title(problem),
            ),
            "does": TextRun(
                _impact_text(problem, self._impact_width),
                _impact_tone(problem),
                value=short_effect(problem.impact, None) or problem.reason,
            ),
            "bar": TextRun(
                duration_bar(problem, self._now, self._span_s),
                tone,
                value=None if problem.since is None else self._now - problem.since,
            ),
            "next": self._snooze_cell(problem) if problem.is_snoozed else self._next_step_cell(problem),
        }
        symbol = TextRun(SEVERITY_SIGN[problem.severity], tone)
        return Row(problem.key, tuple(cells[column.key] for column in self.columns), sign=symbol)

    def _snooze_cell(self, problem: Problem) -> TextRun:
        """Format the remaining snooze time, or the key to unsnooze if the snooze has no end."""
        until = self._snoozed_until(problem.key)
        text = f"{self._key_hint('snooze')} unsnooze" if isinf(until) else f"snoozed {age(until - self._now)}"
        return TextRun(text, Tone.MUTED)

    def _next_step_cell(self, problem: Problem) -> Line:
        """Format the suggested next step, shortened in a narrow table where the row already names the broker to
        start.
        """
        runs = next_step_runs(problem, self._key_hint)
        is_long = cell_width(runs) > _NEXT.width and self._width < BARS_MIN_WIDTH
        if (
            not is_long
            or problem.blocked_by
            or problem.next not in (SuggestedAction.START, SuggestedAction.UNREGISTER)
        ):
            return runs
        is_order = problem.kind is ProblemKind.NO_CONTROLLER
        if first := problem.start_first:
            may_be_running = problem.may_be_running if is_order else problem.first_may_be_running
            verb = "check" if may_be_running else "start"
            return (TextRun(f"{verb} {','.join(map(str, first[:1] if is_order else first))} first"),)
        if problem.kind is ProblemKind.NO_CONTROLLER:
            return (TextRun("restore quorum"),)
        if problem.may_be_network:
            return (TextRun("check network"),)
        if problem.may_be_running:
            return (TextRun("check it"),)
        return (TextRun("start brokers" if problem.kind is ProblemKind.CLUSTER_UNREACHABLE else "start it"),)

    def column_names(self, key: str) -> NameParts:
        return [self._names]

    def index_of(self, key: Hashable) -> int | None:
        return self._index.get(key) if isinstance(key, str) else None


def _impact_text(problem: Problem, width: int | None = None) -> str:
    """Return a problem's effect, shortened to `width`, or its reason if it has no measurable effect."""
    return short_effect(problem.impact, width) or describe_reason(problem)


def _is_plain_note(problem: Problem) -> bool:
    """Return whether a problem is a note without a measurable effect, so that its impact cell holds its reason."""
    return problem.severity is Severity.NOTE and not short_effect(problem.impact, None)


def _impact_tone(problem: Problem) -> Tone:
    """Return the tone of the impact cell, which is muted for problems that are snoozed or only informational."""
    return Tone.MUTED if problem.is_snoozed or not problem.counts else Tone.NORMAL


def _format_start_time(problem: Problem, times: TimeFormatter, now: float) -> str:
    """Format the time at which a problem began, or return `earlier` if it already existed at the first check."""
    if problem.since is None:
        return UNKNOWN
    return "earlier" if problem.is_at_least else times.short(problem.since, now)


def duration_bar(problem: Problem, now: float, span_s: float) -> str:
    """Draw a bar from the start of a problem to now, on an axis of `span_s` seconds.

    The time before the bar is dotted if the problem may have begun earlier.
    """
    if problem.since is None:
        return ""
    cells = max(1, min(BAR_WIDTH, round(BAR_WIDTH * (now - problem.since) / span_s)))
    return ("╌" if problem.is_at_least else " ") * (BAR_WIDTH - cells) + "━" * cells
