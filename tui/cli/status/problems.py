"""Formats the problem list of `ktui status`, worst first, for the start of the text output and for the JSON output."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.client.connections.cluster_options import options_with_zookeeper
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import counted
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.problems.model import Problem, SuggestedAction
from ktui.adapters.problems.recovery import recovery_steps
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.status.check import unreachable_listeners
from ktui.tui.cli.text_table import table_lines
from ktui.tui.problems.commands import next_command
from ktui.tui.problems.descriptions import SEVERITY_TONE, describe_effect, problem_title, shell_step
from ktui.tui.problems.recovery import describe_recovery
from ktui.tui.problems.severity_words import SEVERITY_WORDS
from ktui.tui.problems.stopped_groups import stopped_groups_notice
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
lazy from ktui.tui.problems.document import problem_document

_AREA_LABELS: Final = {
    "groups": "groups (--groups)",
    "connectors": "connectors (--kafka-connect URL)",
    "zookeeper": "ZooKeeper (-z HOST:PORT)",
}
_TITLES: Final = ("", "PROBLEM", "DURATION", "IMPACT", "NEXT")


def problems_document(view: ProblemsSnapshot, unchecked: Sequence[str]) -> dict[str, Any]:
    """Return the JSON fields that list the problems and the areas that were not checked.

    `not_known` lists the areas whose check failed, so that an empty problem list is not mistaken for a healthy
    cluster.
    """
    return {
        "wrong": list(map(problem_document, view.problems)),
        "not_looked_at": list(unchecked),
        "not_known": list(view.not_known),
    }


def problem_list_lines(
    view: ProblemsSnapshot,
    now: float,
    *,
    limit: int | None,
    not_looked_at: Sequence[str] = (),
    passes: bool = True,
    target: ConnectionConfig | None = None,
) -> Iterator[str]:
    """Yield the headline, at most `limit` problems and an empty line. `passes` says whether the exit code is 0."""
    yield _headline(view, not_looked_at, passes=passes)
    shown = _within_limit(view.problems, limit)
    if shown:
        yield from table_lines(
            _TITLES, [_problem_row(problem, now, target) for problem in shown], indent="  "
        )
    if len(shown) < len(view.problems):
        yield f"  and {len(view.problems) - len(shown)} more (use --all to list them)"
    if len(view.counted_problems) > 1 and (steps := recovery_steps(view.problems)):
        yield f"Next: {describe_recovery(steps)}"
    if not_looked_at:
        yield f"Not checked: {', '.join(_AREA_LABELS.get(area, area) for area in not_looked_at)}"
    yield ""


def _within_limit(problems: Sequence[Problem], limit: int | None) -> list[Problem]:
    """Return at most `limit` problems in their order. Those that another problem explains are omitted first."""
    ranked = sorted(range(len(problems)), key=lambda at: problems[at].explained_by is not None)
    return [problems[at] for at in sorted(ranked[:limit])]


def _headline(view: ProblemsSnapshot, unchecked: Sequence[str], *, passes: bool) -> str:
    """Return the first line of the output, which summarises the problems and the areas that are unknown."""
    if (unreachable := unreachable_listeners(view)) is not None:
        return f"Cluster unreachable: {safe(unreachable.reason or '')}"
    unknown = [area for area in view.not_known if area not in unchecked]
    unknown_suffix = f"; unknown: {', '.join(map(safe, unknown))}" if unknown else ""
    if not view.counted_problems and not passes:
        return f"Health could not be confirmed{unknown_suffix}"
    if not view.counted_problems and (notice := stopped_groups_notice(view)):
        return f"{notice}. No other problems found{unknown_suffix}"
    if not view.counted_problems:
        return f"No problems found{' in the available data' if unknown_suffix else ''}{unknown_suffix}"
    has_several = len(view.counted_problems) > 1
    return f"{counted(len(view.counted_problems), 'problem')}{', worst first' if has_several else ''}{unknown_suffix}"


def _problem_row(problem: Problem, now: float, target: ConnectionConfig | None) -> tuple[str, ...]:
    """Return the table cells for a problem. A problem that another one explains is indented below it."""
    impact = describe_effect(problem.impact)
    reason = "" if problem.reason is None else safe(problem.reason)
    if problem.next is SuggestedAction.CHECK_LISTENERS:  # The headline has the reason.
        reason = "clients on this machine cannot produce or consume"
    return (
        colourise(
            SEVERITY_WORDS[problem.severity], SEVERITY_TONE[problem.severity], is_coloured=supports_colour()
        ),
        f"{'' if problem.explained_by is None else '  '}{problem_title(problem)}",
        problem_duration(problem, now),
        f"{impact} ({reason})" if impact and reason else impact or reason,
        safe(_next_step(problem, target)),
    )


def _next_step(problem: Problem, target: ConnectionConfig | None) -> str:
    """Return the next step, as a command for the target if there is one."""
    with naming_cluster(options_with_zookeeper(target) if target else ()):
        return next_command(problem) or shell_step(problem)


def problem_duration(problem: Problem, now: float) -> str:
    """Format how long a problem has lasted, or return an empty string if that is unknown."""
    seconds = now - (problem.since or now)
    if problem.is_at_least:
        return f"{age(seconds)} or longer" if seconds >= 1 else ""
    return "" if problem.since is None else age(seconds)
