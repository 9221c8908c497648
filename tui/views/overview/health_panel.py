"""The health panel of the overview: the most urgent problem, its impact and the next step, or an all-clear message."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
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
from ktui.tui.problems.descriptions import (
    SEVERITY_SIGN,
    SEVERITY_TONE,
    describe_effect,
    next_step,
)
from ktui.tui.problems.fitted_title import fit_problem_title
from ktui.tui.problems.lines import (
    impact_lines,
    next_step_line,
    problem_summary_lines,
    recovery_list_line,
    whole_problem_line,
)
from ktui.tui.problems.locations import problem_location
from ktui.tui.problems.stopped_groups import stopped_groups_notice
from ktui.tui.problems.verdict import headline
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.verdict import OK_SYMBOL
from ktui.tui.views.brokers.rows import address_and_rack, describe_broker_outage
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import ELLIPSIS, cell_width, text_width, wrap_line
from ktui.widgets.text.names_in_text import shorten_names

MAX_OTHER_PROBLEMS: Final = 4
"""The maximum number of lines for problems other than the first."""
_MAX_NODE_ROWS: Final = 2
PROBLEMS: Final = Location(ScreenName.PROBLEMS)
_TITLE_MARGIN: Final = 28
"""The number of cells reserved next to the title for the problem's duration and the border."""
_BRIEF_TITLE_MARGIN: Final = len("▲  ─ for ≥59m ")


def health_panel(facts: OverviewFacts, width: int) -> Panel:
    """Build the panel that describes the first problem and lists the others, or says that there are none."""
    first = facts.problems.leading
    if first is None:
        return _no_problems_panel(facts, width)
    tone = SEVERITY_TONE[first.severity]
    broker_id = first.subject.broker if _is_broker_down(first) else None
    broker = None if broker_id is None else facts.snapshot.broker(broker_id)
    words = _panel_title(facts, first, broker, width - _TITLE_MARGIN)
    note = _duration_note(facts, first)
    if ELLIPSIS in words:  # A whole name is worth more than the long form of the duration.
        whole = _panel_title(facts, first, broker, width - _BRIEF_TITLE_MARGIN)
        if ELLIPSIS not in whole:
            words = whole
            note = _duration_note(facts, first, is_brief=True)
    title: Line = (TextRun(f"{SEVERITY_SIGN[first.severity]} {words}", tone),)
    if broker is not None:
        title = (*title, TextRun(f"  {address_and_rack(broker)}".rstrip(), Tone.MUTED))
    elif first.kind is ProblemKind.BROKER_NOT_RESPONDING and first.since and not first.is_at_least:
        title = (*title, TextRun(f"  since {facts.times.short(first.since, facts.now)}", Tone.MUTED))
    rows, listed = _essential_rows(facts, first, width)
    others = [problem for problem in facts.problems.counted_problems[1:] if problem not in listed]
    rows += tuple(_other_problem_rows(facts, others, width))
    return Panel(title, note, rows, RowLink(problem_location(first), "all"), tone)


def essential_row_count(facts: OverviewFacts, width: int) -> int:
    """Return the number of the panel's rows up to and including the next step, which must never be cut off."""
    first = facts.problems.leading
    return 0 if first is None else len(_essential_rows(facts, first, width)[0])


def _essential_rows(
    facts: OverviewFacts, first: Problem, width: int
) -> tuple[tuple[PanelRow, ...], Sequence[Problem]]:
    """Return the rows up to the next step, and the problems besides the first that they show.

    If several nodes are down, one recovery list follows them all, instead of advice beside each.
    """
    problems = facts.problems.problems
    recovery = recovery_list_line(problems, facts.snapshot, facts.hint, width)
    evidence = None if recovery else _evidence_to_check(first, problems)
    impact = tuple(_impact_rows(facts, replace(first, reason=None) if evidence else first, width))
    if not recovery:
        step = next_step_line(first, facts.snapshot, facts.hint, width, problems)
        if evidence:
            step = (step[0], TextRun(f"{next_step(first).words}: {evidence}"))
        return (*impact, *_wrapped_rows(step, width, indent=text_width(step[0].text))), ()
    fixed = {problem.key for step in recovery_steps(problems) for problem in step}
    nodes = [problem for problem in facts.problems.counted_problems[1:] if problem.key in fixed][
        :_MAX_NODE_ROWS
    ]
    node_rows = (row for node in nodes for row in _problem_rows(node, whole_problem_line(node), width))
    return (*impact, *node_rows, PanelRow(recovery)), nodes


def _evidence_to_check(problem: Problem, among: Sequence[Problem]) -> str | None:
    """Return what is known about a broker if the only next step is to check it, which says little by itself."""
    is_only_step = all(each is problem for step in recovery_steps(among) for each in step)
    is_check = problem.next is SuggestedAction.CHECK_BROKER or (
        problem.next is SuggestedAction.START and problem.may_be_running
    )
    is_about_broker = problem.subject.broker is not None and not (problem.blocked_by or problem.start_first)
    return safe(problem.reason) if is_only_step and is_check and is_about_broker and problem.reason else None


def _problem_rows(problem: Problem, line: Line, width: int) -> Iterator[PanelRow]:
    return _wrapped_rows(line, width, RowLink(problem_location(problem), problem.key))


def _wrapped_rows(line: Line, width: int, link: RowLink | None = None, indent: int = 2) -> Iterator[PanelRow]:
    """Yield the rows of a line that must not be truncated. Only the first can be selected."""
    head, *rest = (line,) if cell_width(line) <= width else wrap_line(line, width - indent)
    yield PanelRow(head, link)
    yield from (PanelRow((TextRun(" " * indent), *piece)) for piece in rest)


def _is_broker_down(problem: Problem) -> bool:
    """Return whether the problem is a missing or fenced broker, and not one that is known to be running."""
    if problem.next in (
        SuggestedAction.CHECK_CONTROLLER_ACCESS,
        SuggestedAction.CHECK_QUORUM_ACCESS,
        SuggestedAction.ADD_LISTENER,
    ):
        return False
    return problem.kind in (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED)


def _panel_title(facts: OverviewFacts, first: Problem, broker: Broker | None, width: int) -> str:
    """Return the first problem's title, or describe the absence of `broker` if one is given."""
    if broker is None and first.subject.broker is not None:  # Its headline may give only the impact.
        return fit_problem_title(first, width)
    if broker is None:
        return headline(first, facts.times, facts.now, width)
    outage = describe_broker_outage(broker, facts.times, facts.now, faults=facts.snapshot.faults)
    return f"Broker {broker.id} {outage}"


def _duration_note(facts: OverviewFacts, first: Problem, *, is_brief: bool = False) -> Line:
    """Format how long the problem has lasted, or return an empty line if that is unknown."""
    if first.since is None:
        return ()
    elapsed = facts.now - first.since
    if first.is_at_least and elapsed < 1:
        return ()
    if is_brief:
        return (TextRun(f"for {'≥' if first.is_at_least else ''}{age(elapsed)}", Tone.MUTED),)
    return (TextRun(f"ongoing for {'at least ' if first.is_at_least else ''}{age(elapsed)}", Tone.MUTED),)


def _impact_rows(facts: OverviewFacts, first: Problem, width: int) -> Iterator[PanelRow]:
    """Yield rows that describe the impact of the first problem.

    If it affects partitions, the rows name the topics that are unavailable or one failure away from it.
    """
    is_partial_view = first.next is SuggestedAction.ADD_LISTENER
    has_left_isrs = first.kind is ProblemKind.BROKER_NOT_RESPONDING and any(
        each.explained_by == first.key and each.impact.partitions for each in facts.problems.problems
    )
    has_losses = first.impact.partitions or has_left_isrs
    if first.kind is ProblemKind.CLUSTER_UNREACHABLE or is_partial_view or not has_losses:
        for index, line in enumerate(impact_lines(first, facts.snapshot, facts.times, width)):
            link = RowLink(problem_location(first), index)
            yield from (
                _wrapped_rows(line, width, link) if first.is_cluster_failure else (PanelRow(line, link),)
            )
        return
    for level, lines in groupby(loss_lines(facts.damage, width, facts.problems.problems), itemgetter(0)):
        for index, (_, line) in enumerate(lines):
            yield PanelRow(line, None if index else RowLink(PROBLEMS, level))
    if risks := describe_effect(_risks_beyond_partitions(first, facts.problems.problems)):
        yield PanelRow((TextRun(risks, Tone.WARN),), RowLink(PROBLEMS, "risks"))


def _risks_beyond_partitions(first: Problem, among: Sequence[Problem]) -> ProblemImpact:
    """Return the stalls that a broker may cause, and whether its controller was the quorum's last spare one."""
    is_last_spare = any(each.explained_by == first.key and each.impact.may_fail == 0 for each in among)
    return ProblemImpact(may_stall=first.impact.may_stall, may_fail=0 if is_last_spare else None)


def _other_problem_rows(facts: OverviewFacts, others: Sequence[Problem], width: int) -> Iterator[PanelRow]:
    """Yield a row for each of the next problems, and one that counts those that do not fit."""
    shown = others if len(others) <= MAX_OTHER_PROBLEMS else others[: MAX_OTHER_PROBLEMS - 1]
    for problem, line in zip(shown, problem_summary_lines(shown, width, facts.hint), strict=True):
        yield from _problem_rows(problem, line, width)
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
