"""The panels below the table, with details of the selected cluster and next steps for the others."""

from collections.abc import Iterator, Sequence

from ktui.adapters.problems.model import Problem, SuggestedAction
from ktui.tui.clusters.rows import figures
from ktui.tui.clusters.status_text import LOGIN_PROMPT, last_seen
from ktui.tui.clusters.summary import ClusterHealth, ClusterSummary
from ktui.tui.problems.descriptions import SEVERITY_SIGN, SEVERITY_TONE, next_step, problem_title
from ktui.tui.problems.lines import KeyLookup, next_step_phrase, short_effect
from ktui.tui.problems.verdict import format_unknown_areas
from ktui.tui.text.events import describe_consequences, describe_outcome, event_group_title, event_group_tone
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width, wrap_line


def cluster_panel(
    summary: ClusterSummary,
    times: TimeFormatter,
    now: float,
    key: KeyLookup,
    *,
    size: tuple[int, int],
    day: Line,
) -> Panel:
    """Build the panel with the selected cluster's figures, problems, recent events and next step.

    `size` is the width and height available for text. `day` is the 24-hour bar, if it is not shown elsewhere.
    """
    width, rows = size
    subject = ", ".join(filter(None, (safe(summary.environment or ""), summary.guard)))
    head = (TextRun(safe(summary.name), Tone.TITLE), TextRun(f"   {subject}" if subject else "", Tone.ACCENT))
    notes = (
        TextRun(
            LOGIN_PROMPT if summary.health is ClusterHealth.NEEDS_LOGIN else "press enter to open", Tone.MUTED
        ),
    )
    step = _next_step_line(summary, key)
    footer = [*((day,) if day else ()), *(((TextRun("Next: ", Tone.TITLE), *step),) if step else ())]
    body_rows = max(0, rows - len(footer))
    if summary.is_responding:
        body = [_figures_line(summary), *_other_problem_lines(summary, body_rows // 2)]
        body += _recent_event_lines(summary, times, now, body_rows - len(body))
    else:
        messages = (safe(summary.reason), last_seen(summary, times, now))
        body = [part for message in messages if message for part in wrap_line((TextRun(message),), width)]
    return Panel(head, notes, tuple(map(PanelRow, [*body[:body_rows], *footer])))


def _figures_line(summary: ClusterSummary) -> Line:
    """Return a line with the figures that a narrow table omits: quorum, partitions, disk and Kafka version."""
    cells = figures(summary)
    runs: list[TextRun] = []
    for name in ("quorum", "partitions", "disk"):
        runs += (TextRun(f"{name} ", Tone.MUTED), cells[name], TextRun("   "))
    return (*runs, cells["kafka"])


def _other_problem_lines(summary: ClusterSummary, limit: int) -> list[Line]:
    """Return up to `limit` lines for unknown checks and for all problems except the one in the
    cluster's row.
    """
    lines = [_problem_line(problem) for problem in summary.other_problems[:limit]]
    if summary.problems.not_known:
        lines.append((TextRun(f"Unknown: {format_unknown_areas(summary.problems)}", Tone.MUTED),))
    return lines[:limit]


def _problem_line(problem: Problem) -> Line:
    """Return a line with a problem's severity symbol, title and impact."""
    heading = TextRun(
        f"{SEVERITY_SIGN[problem.severity]} {problem_title(problem)}", SEVERITY_TONE[problem.severity]
    )
    return heading, TextRun(f"   {short_effect(problem.impact)}")


def _recent_event_lines(
    summary: ClusterSummary, times: TimeFormatter, now: float, limit: int
) -> Iterator[Line]:
    """Yield a line for each of the cluster's last `limit` event groups, or a note that there were no events."""
    timeline = summary.state.timeline
    if limit > 0 and not timeline.groups and timeline.since is not None:
        yield (TextRun(f"No events since {times.short(timeline.since, now)}.", Tone.MUTED),)
    for group in timeline.groups[-limit:] if limit > 0 else ():
        effects = ", ".join(filter(None, (describe_consequences(group), describe_outcome(group, now))))
        time_label = TextRun(f"{times.short(group.started_at, now):<10}", Tone.MUTED)
        yield (
            time_label,
            TextRun(event_group_title(group), event_group_tone(group)),
            TextRun(f"   {effects}" if effects else ""),
        )


def _next_step_line(summary: ClusterSummary, key: KeyLookup) -> Line:
    """Return the suggested next step for a cluster, including the keys that open its console, or an empty line."""
    problem = summary.leading
    if summary.reported_period is not None:
        return ()
    if problem is not None:
        if problem.next is SuggestedAction.WAIT or next_step(problem).command is None:
            return next_step_phrase(problem, key)
        first = (TextRun("enter", Tone.KEY), TextRun(", then "), TextRun(key("problems"), Tone.KEY))
        return (
            first
            if problem.next is SuggestedAction.INVESTIGATE
            else (*first, TextRun(", then "), *next_step_phrase(problem, key))
        )
    if summary.health in (ClusterHealth.SILENT, ClusterHealth.BAD_PROFILE):
        return (
            TextRun("r", Tone.KEY), TextRun(" to retry, "), TextRun("e", Tone.KEY), TextRun(" to edit the profile, "),
            TextRun("x", Tone.KEY), TextRun(" to hide"),
        )  # fmt: skip
    return ()


def others_panel(
    others: Sequence[ClusterSummary], key: KeyLookup, *, size: tuple[int, int], has_watcher: bool
) -> Panel:
    """Build the panel with the next step for each of the other clusters, and general hints if they fit."""
    width, rows = size
    steps = [(safe(summary.name), step) for summary in others if (step := _next_step_line(summary, key))]
    name_width = min(max((text_width(name) for name, _ in steps), default=0), width // 4)
    names = tuple(name for name, _ in steps)
    steps = [(short_name(name, names, name_width), step) for name, step in steps]
    lines: list[Line] = [(TextRun(f"{fit(name, name_width)}  ", Tone.TITLE), *step) for name, step in steps][
        :rows
    ]
    notes = ["Each cluster uses its own credentials. This list is read-only."]
    notes += [] if has_watcher else ["Run ktui watch to keep 24 hours of history while this list is closed."]
    hint_lines = [part for note in notes for part in wrap_line((TextRun(note, Tone.MUTED),), width)]
    if len(lines) + len(hint_lines) < rows:
        lines += [*([()] if lines else []), *hint_lines]
    return Panel((TextRun("Other clusters", Tone.TITLE),), (), tuple(map(PanelRow, lines)))
