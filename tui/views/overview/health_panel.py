"""The health panel of the overview: the worst problem, its impact and the next step, or an all-clear message."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Final

from ktui.adapters.cluster.model import Broker
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, SuggestedAction
from ktui.adapters.problems.recovery import recovery_steps
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.loss_lines import loss_lines
from ktui.tui.problems.all_clear import no_problems_message
from ktui.tui.problems.descriptions import SEVERITY_SIGN, SEVERITY_TONE, describe_effect, problem_title
from ktui.tui.problems.fitted_title import fit_problem_title
from ktui.tui.problems.lines import (
    impact_lines,
    next_step_line,
    problem_summary_lines,
    recovery_list_line,
    short_effect,
)
from ktui.tui.problems.locations import problem_location
from ktui.tui.problems.stopped_groups import stopped_groups_notice
from ktui.tui.problems.verdict import headline
from ktui.tui.text.formats import age
from ktui.tui.text.verdict import OK_SYMBOL
from ktui.tui.views.brokers.rows import address_and_rack, describe_broker_outage
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import ELLIPSIS, text_width
from ktui.widgets.text.names_in_text import shorten_names

MAX_OTHER_PROBLEMS: Final = 4
"""The maximum number of lines for problems other than the worst."""
_MAX_NODE_ROWS: Final = 2
PROBLEMS: Final = Location(ScreenName.PROBLEMS)
_TITLE_MARGIN: Final = 28
"""The number of cells reserved next to the title for the problem's duration and the border."""
_BRIEF_TITLE_MARGIN: Final = len("▲  ─ for ≥59m ")


def health_panel(facts: OverviewFacts, width: int) -> Panel:
    """Build the panel that describes the worst problem and lists the others, or says that there are none."""
    worst = facts.problems.worst
    if worst is None:
        return _no_problems_panel(facts, width)
    tone = SEVERITY_TONE[worst.severity]
    broker_id = worst.subject.broker if _is_broker_down(worst) else None
    broker = None if broker_id is None else facts.snapshot.broker(broker_id)
    words = _panel_title(facts, worst, broker, width - _TITLE_MARGIN)
    note = _duration_note(facts, worst)
    if ELLIPSIS in words:  # A whole name is worth more than the long form of the duration.
        whole = _panel_title(facts, worst, broker, width - _BRIEF_TITLE_MARGIN)
        if ELLIPSIS not in whole:
            words = whole
            note = _duration_note(facts, worst, is_brief=True)
    title: Line = (TextRun(f"{SEVERITY_SIGN[worst.severity]} {words}", tone),)
    if broker is not None:
        title = (*title, TextRun(f"  {address_and_rack(broker)}".rstrip(), Tone.MUTED))
    elif worst.kind is ProblemKind.BROKER_NOT_RESPONDING and worst.since and not worst.is_at_least:
        title = (*title, TextRun(f"  since {facts.times.short(worst.since, facts.now)}", Tone.MUTED))
    rows, listed = _essential_rows(facts, worst, width)
    others = [problem for problem in facts.problems.counted_problems[1:] if problem not in listed]
    rows += tuple(_other_problem_rows(facts, others, width))
    return Panel(title, note, rows, RowLink(problem_location(worst), "all"), tone)


def essential_row_count(facts: OverviewFacts, width: int) -> int:
    """Return the number of the panel's rows up to and including the next step, which must never be cut off."""
    worst = facts.problems.worst
    return 0 if worst is None else len(_essential_rows(facts, worst, width)[0])


def _essential_rows(
    facts: OverviewFacts, worst: Problem, width: int
) -> tuple[tuple[PanelRow, ...], Sequence[Problem]]:
    """Return the rows up to the next step, and the problems besides the worst that they show.

    If several nodes are down, one recovery list follows them all, instead of advice beside each.
    """
    problems = facts.problems.problems
    impact = tuple(_impact_rows(facts, worst, width))
    recovery = recovery_list_line(problems, facts.snapshot, facts.hint, width)
    if not recovery:
        return (*impact, PanelRow(next_step_line(worst, facts.snapshot, facts.hint, width, problems))), ()
    fixed = {problem.key for step in recovery_steps(problems) for problem in step}
    nodes = [problem for problem in facts.problems.counted_problems[1:] if problem.key in fixed][
        :_MAX_NODE_ROWS
    ]
    return (*impact, *(_node_row(node, width) for node in nodes), PanelRow(recovery)), nodes


def _node_row(problem: Problem, width: int) -> PanelRow:
    """Return the row of a node that is down, with as much of its impact as fits."""
    title = f"{SEVERITY_SIGN[problem.severity]} {problem_title(problem)}   "
    impact = TextRun(short_effect(problem.impact, width - text_width(title)))
    return PanelRow(
        (TextRun(title, SEVERITY_TONE[problem.severity]), impact),
        RowLink(problem_location(problem), problem.key),
    )


def _is_broker_down(problem: Problem) -> bool:
    """Return whether the problem is a missing or fenced broker, and not one that is known to be running."""
    if problem.next in (
        SuggestedAction.CHECK_CONTROLLER_ACCESS,
        SuggestedAction.CHECK_QUORUM_ACCESS,
        SuggestedAction.ADD_LISTENER,
    ):
        return False
    return problem.kind in (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED)


def _panel_title(facts: OverviewFacts, worst: Problem, broker: Broker | None, width: int) -> str:
    """Return the worst problem's title, or describe the absence of `broker` if one is given."""
    if broker is None and worst.subject.broker is not None:  # Its headline may give only the impact.
        return fit_problem_title(worst, width)
    if broker is None:
        return headline(worst, facts.times, facts.now, width)
    outage = describe_broker_outage(broker, facts.times, facts.now, faults=facts.snapshot.faults)
    return f"Broker {broker.id} {outage}"


def _duration_note(facts: OverviewFacts, worst: Problem, *, is_brief: bool = False) -> Line:
    """Format how long the problem has lasted, or return an empty line if that is unknown."""
    if worst.since is None:
        return ()
    elapsed = facts.now - worst.since
    if worst.is_at_least and elapsed < 1:
        return ()
    if is_brief:
        return (TextRun(f"for {'≥' if worst.is_at_least else ''}{age(elapsed)}", Tone.MUTED),)
    return (TextRun(f"ongoing for {'at least ' if worst.is_at_least else ''}{age(elapsed)}", Tone.MUTED),)


def _impact_rows(facts: OverviewFacts, worst: Problem, width: int) -> Iterator[PanelRow]:
    """Yield rows that describe the impact of the worst problem.

    If it affects partitions, the rows name the topics that are unavailable or one failure away from it.
    """
    is_partial_view = worst.next is SuggestedAction.ADD_LISTENER
    has_left_isrs = worst.kind is ProblemKind.BROKER_NOT_RESPONDING and any(
        each.explained_by == worst.key and each.impact.partitions for each in facts.problems.problems
    )
    has_losses = worst.impact.partitions or has_left_isrs
    if worst.kind is ProblemKind.CLUSTER_UNREACHABLE or is_partial_view or not has_losses:
        for index, line in enumerate(impact_lines(worst, facts.snapshot, facts.times, width)):
            yield PanelRow(line, RowLink(problem_location(worst), index))
        return
    for level, lines in groupby(loss_lines(facts.damage, width, facts.problems.problems), itemgetter(0)):
        for index, (_, line) in enumerate(lines):
            yield PanelRow(line, None if index else RowLink(PROBLEMS, level))
    if stalls := describe_effect(ProblemImpact(may_stall=worst.impact.may_stall)):
        yield PanelRow((TextRun(stalls, Tone.WARN),), RowLink(PROBLEMS, "stalls"))


def _other_problem_rows(facts: OverviewFacts, others: Sequence[Problem], width: int) -> Iterator[PanelRow]:
    """Yield a row for each of the next worst problems, and one that counts those that do not fit."""
    shown = others if len(others) <= MAX_OTHER_PROBLEMS else others[: MAX_OTHER_PROBLEMS - 1]
    for problem, line in zip(shown, problem_summary_lines(shown, width, facts.hint), strict=True):
        yield PanelRow(line, RowLink(problem_location(problem), problem.key))
    if omitted := len(others) - len(shown):
        more = TextRun(f" shows {counted(omitted, 'more problem')}", Tone.MUTED)
        yield PanelRow((TextRun(facts.key("problems"), Tone.KEY), more), RowLink(PROBLEMS, "more"))


def _no_problems_panel(facts: OverviewFacts, width: int) -> Panel:
    """Build the one-line panel that is shown while loading or when no problem was found."""
    snapshot = facts.snapshot
    if not snapshot.is_loaded or not snapshot.brokers_loaded:
        return Panel((TextRun("Loading…", Tone.MUTED),))
    message = TextRun(
        no_problems_message(
            snapshot, facts.problems, elect_key=facts.hint("elect"), is_stale=facts.is_stale, width=width - 2
        ),
        Tone.TITLE,
    )
    is_clear = facts.problems.is_healthy and not (facts.is_stale or stopped_groups_notice(facts.problems))
    title = (TextRun(f"{OK_SYMBOL} ", Tone.GOOD), message) if is_clear else (message,)
    return Panel(shorten_names(title, width - 1))
