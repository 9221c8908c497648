"""Ranks consumer groups and presents their states, so that all screens agree with each other and with Problems."""

from collections.abc import Mapping
from functools import lru_cache

from ktui.adapters.groups.health import has_members, is_recently_active
from ktui.adapters.groups.model import EMPTY_STATES, GroupDetail, LagStatus
from ktui.adapters.groups.verdict import group_status
from ktui.adapters.problems.model import Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.group_cells import state_cell
from ktui.tui.cells.lag_cells import CATCHES_UP, NO_CONSUMERS, NO_MEMBERS, is_behind, status_cell
from ktui.widgets.text.cells import TextRun, Tone


@lru_cache(maxsize=1)
def problem_tones(problems: ProblemsSnapshot) -> Mapping[str, Tone]:
    """Return the tone of the worst problem of each group that has one."""
    tones: dict[str, Tone] = {}
    for problem in problems.problems:
        group = problem.subject.group
        if group is not None and problem.affects_health and tones.get(group) is not Tone.BAD:
            tones[group] = Tone.BAD if problem.severity is Severity.RED else Tone.WARN
    return tones


def is_running(detail: GroupDetail) -> bool:
    """Return whether a group has members, or works through a backlog without joining."""
    if has_members(detail) or group_status(detail) is LagStatus.WARNING:
        return True
    return group_status(detail) is LagStatus.OK and status_cell(detail).text == CATCHES_UP


def has_just_stopped(detail: GroupDetail) -> bool:
    """Return whether records are waiting for members that left a few minutes ago, which may become a problem."""
    return is_recently_active(detail) and not has_members(detail) and is_behind(detail)


def attention_rank(detail: GroupDetail | None, problem_tone: Tone | None, state: str | None = None) -> int:
    """Rank groups with a problem first, then those that run or just did, unread ones with members, and the rest.

    An unread group is judged by its listed `state`. If reading it lowered its rank, a screen that polls its visible
    rows would replace them over and over.
    """
    if problem_tone is not None:
        return 0 if problem_tone is Tone.BAD else 1
    if detail is None:
        return 4 if state is None or state in EMPTY_STATES else 3
    return 2 if is_running(detail) or is_recently_active(detail) else 4


def console_state_cell(state: str | None) -> TextRun:
    """Format Kafka's group state in the console's words. Exports keep Kafka's name."""
    return TextRun(NO_MEMBERS, Tone.MUTED, value=state) if state == "Empty" else state_cell(state)


def toned_status(status: TextRun, problem_tone: Tone | None) -> TextRun:
    """Color a group's status like its problem. Without one, it is never red, and a stopped group is muted."""
    if problem_tone is not None:
        return status if status.tone is Tone.MUTED else TextRun(status.text, problem_tone)
    if status.text.lower() == NO_CONSUMERS and status.tone is not Tone.MUTED:
        return TextRun(status.text.lower(), Tone.MUTED, value=status.text)
    return TextRun(status.text, Tone.WARN) if status.tone is Tone.BAD else status
