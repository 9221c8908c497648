"""The text of a cluster's status in the list: its state, how long that has lasted, and its impact."""

from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.watch.day import HealthState
from ktui.tui.clusters.summary import NEEDS_LOGIN, ClusterHealth, ClusterSummary, health_since
from ktui.tui.problems.descriptions import SEVERITY_TONE, describe_effect, problem_title
from ktui.tui.problems.fitted_title import fit_problem_title
from ktui.tui.problems.verdict import NOT_YET, format_unknown_areas, snoozed_root_problems
from ktui.tui.text.formats import UNKNOWN, age, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.verdict import OK_SYMBOL
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import text_width

HEALTH_SYMBOLS: Final = {
    ClusterHealth.RED: TextRun("✕", Tone.BAD),
    ClusterHealth.AMBER: TextRun("▲", Tone.WARN),
    ClusterHealth.SILENT: TextRun(UNKNOWN, Tone.TITLE),
    ClusterHealth.BAD_PROFILE: TextRun(UNKNOWN, Tone.TITLE),
    ClusterHealth.NEEDS_LOGIN: TextRun(UNKNOWN, Tone.MUTED),
    ClusterHealth.CONNECTING: TextRun(NOT_YET, Tone.MUTED),
    ClusterHealth.PARTLY_KNOWN: TextRun(NOT_YET),
    ClusterHealth.HEALTHY: TextRun(OK_SYMBOL, Tone.GOOD),
}
LOGIN_PROMPT: Final = "press enter to log in"
_MIN_DURATION_S: Final = 60.0
"""The time for which a state that existed at the first poll must last before its duration is shown."""


def status_line(summary: ClusterSummary, times: TimeFormatter, now: float, width: int) -> Line:
    """Return a cluster's one-line status with its duration, such as `broker 4 is down (12m)`.

    A name in the status is truncated before the duration is.
    """
    tone = HEALTH_SYMBOLS[summary.health].tone
    duration = _duration_suffix(summary, times, now)
    if summary.reported_period is not None:
        return TextRun(safe(summary.reported_period.summary or "problem reported"), tone), TextRun(
            duration, tone
        )
    if summary.leading is not None:
        title = fit_problem_title(summary.leading, width - text_width(duration))
        return (TextRun(title + duration, SEVERITY_TONE[summary.leading.severity]),)
    match summary.health:
        case ClusterHealth.NEEDS_LOGIN:
            return (TextRun(LOGIN_PROMPT, Tone.ACCENT),)
        case ClusterHealth.CONNECTING:
            return (TextRun("connecting…", Tone.MUTED),)
        case ClusterHealth.PARTLY_KNOWN:
            return TextRun("healthy so far"), TextRun(
                f" (unknown: {format_unknown_areas(summary.problems)})", Tone.MUTED
            )
        case ClusterHealth.HEALTHY:
            snoozed_count = len(snoozed_root_problems(summary.problems))
            return (
                TextRun(
                    f"healthy{duration}{f', {number(snoozed_count)} snoozed' if snoozed_count else ''}",
                    Tone.MUTED,
                ),
            )
        case _:
            return (TextRun(f"{summary.failure_label}{duration}"),)


def _duration_suffix(summary: ClusterSummary, times: TimeFormatter, now: float) -> str:
    """Return a suffix such as " for 2h" that says how long the cluster's state has lasted, or an empty string.

    A `+` means that the state already existed at the first poll.
    """
    since, is_at_least = health_since(summary, now)
    if since is None or (is_at_least and now - since < _MIN_DURATION_S):
        return ""
    if summary.health is ClusterHealth.SILENT and not is_at_least:
        return f" since {times.short(since, now)}"
    if summary.health is ClusterHealth.HEALTHY and now - since < _MIN_DURATION_S:
        return " again"
    lasted = f"{age(now - since)}{'+' if is_at_least else ''}"
    return f" ({lasted})" if summary.needs_attention else f" for {lasted}"


def status_detail(summary: ClusterSummary) -> str:
    """Return the explanation that goes below a cluster's status, or an empty string if the cluster is healthy."""
    if summary.reported_period is not None:
        return "reported by ktui watch" + (
            f"; {LOGIN_PROMPT}" if summary.failure_label == NEEDS_LOGIN else ""
        )
    if summary.leading is None:
        return safe(summary.reason) if summary.health <= ClusterHealth.BAD_PROFILE else ""
    impact = describe_effect(summary.leading.impact) or safe(summary.leading.reason or "")
    others = summary.other_problems
    more = and_more(len(others) - 1)
    return "; ".join(filter(None, (impact, f"also {problem_title(others[0])}{more}" if others else "")))


def last_seen(summary: ClusterSummary, times: TimeFormatter, now: float) -> str:
    """Return a sentence with the last known state of an unresponsive cluster, or an empty string if it was
    never seen.
    """
    known = [
        period
        for day in (summary.day, summary.watcher)
        for period in day.periods
        if period.state is not HealthState.BLIND
    ]
    if not known:
        return ""
    last = max(known, key=lambda period: period.until)
    labels = {HealthState.HEALTHY: "healthy", HealthState.PARTLY_KNOWN: "no problems found (partial data)"}
    description = labels.get(last.state) or safe(last.summary or "unhealthy")
    return f"Last seen {times.short(last.until, now)}: {description}."
