"""The text of a cluster's status in the list: its state, how long that has lasted, and its impact."""

from __future__ import annotations

from typing import Final

from ktui.adapters.watching.day import State
from ktui.tui.clusters.glance import NEEDS_LOGIN, Glance, Health, since_of
from ktui.tui.problems.verdict import NOT_YET, gaps, put_off
from ktui.tui.problems.words import effect_words, what, what_within
from ktui.tui.text.formats import UNKNOWN, age, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.text.verdict import OK_SIGN
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import text_width

SIGNS: Final = {
    Health.RED: Run("✕", Tone.BAD),
    Health.AMBER: Run("▲", Tone.WARN),
    Health.SILENT: Run(UNKNOWN, Tone.TITLE),
    Health.BAD_PROFILE: Run(UNKNOWN, Tone.TITLE),
    Health.NEEDS_LOGIN: Run(UNKNOWN, Tone.MUTED),
    Health.CONNECTING: Run(NOT_YET, Tone.MUTED),
    Health.PARTLY_KNOWN: Run(NOT_YET),
    Health.WELL: Run(OK_SIGN, Tone.GOOD),
}
LOGS_IN: Final = "press enter to log in"
_MIN_DURATION_S: Final = 60.0
"""The time for which a state that existed at the first poll must last before its duration is shown."""


def verdict(glance: Glance, times: Times, now: float, width: int) -> Line:
    """Return a cluster's one-line status with its duration, such as `broker 4 is missing (12m)`.

    A name in the status is truncated before the duration is.
    """
    tone, duration = SIGNS[glance.health].tone, _duration_suffix(glance, times, now)
    if glance.told is not None:
        return Run(safe(glance.told.summary or "problem reported"), tone), Run(duration, tone)
    if glance.worst is not None:
        return (Run(what_within(glance.worst, width - text_width(duration)) + duration, tone),)
    match glance.health:
        case Health.NEEDS_LOGIN:
            return (Run(LOGS_IN, Tone.ACCENT),)
        case Health.CONNECTING:
            return (Run("connecting…", Tone.MUTED),)
        case Health.PARTLY_KNOWN:
            return Run("healthy so far"), Run(f" (unknown: {gaps(glance.problems)})", Tone.MUTED)
        case Health.WELL:
            snoozed_count = len(put_off(glance.problems))
            return (
                Run(
                    f"healthy{duration}{f', {number(snoozed_count)} snoozed' if snoozed_count else ''}",
                    Tone.MUTED,
                ),
            )
        case _:
            return (Run(f"{glance.trouble}{duration}"),)


def _duration_suffix(summary: Glance, times: Times, now: float) -> str:
    """Return a suffix such as " for 2h" that says how long the cluster's state has lasted, or an empty string.

    A `+` means that the state already existed at the first poll.
    """
    since, is_at_least = since_of(summary, now)
    if since is None or (is_at_least and now - since < _MIN_DURATION_S):
        return ""
    if summary.health is Health.SILENT and not is_at_least:
        return f" since {times.short(since, now)}"
    if summary.health is Health.WELL and now - since < _MIN_DURATION_S:
        return " again"
    lasted = f"{age(now - since)}{'+' if is_at_least else ''}"
    return f" ({lasted})" if summary.needs_attention else f" for {lasted}"


def meaning(glance: Glance) -> str:
    """Return the explanation that goes below a cluster's status, or an empty string if the cluster is healthy."""
    if glance.told is not None:
        return "reported by ktui watch" + (f"; {LOGS_IN}" if glance.trouble == NEEDS_LOGIN else "")
    if glance.worst is None:
        return safe(glance.reason) if glance.health <= Health.BAD_PROFILE else ""
    impact = effect_words(glance.worst.effect) or safe(glance.worst.reason or "")
    others = glance.problems.counted_problems[1:]
    more = f" and {number(len(others) - 1)} more" if len(others) > 1 else ""
    return "; ".join(filter(None, (impact, f"also {what(others[0])}{more}" if others else "")))


def last_seen(glance: Glance, times: Times, now: float) -> str:
    """Return a sentence with the last known state of an unresponsive cluster, or an empty string if it was
    never seen.
    """
    known = [
        stretch
        for day in (glance.day, glance.watcher)
        for stretch in day.stretches
        if stretch.state is not State.BLIND
    ]
    if not known:
        return ""
    last = max(known, key=lambda stretch: stretch.until)
    labels = {State.WELL: "healthy", State.PARTLY_KNOWN: "no problems found (partial data)"}
    description = labels.get(last.state) or safe(last.summary or "unhealthy")
    return f"Last seen {times.short(last.until, now)}: {description}."
