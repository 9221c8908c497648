"""Shortens a problem's title for a column of the console."""

from dataclasses import replace
from typing import Final

from ktui.adapters.common.formats import join_with_conjunction as join_with_conjunction
from ktui.adapters.problems.model import Problem
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.fitting import cut_start, text_width

MIN_NAME_WIDTH: Final = 12
"""The minimum width of a shortened name."""


def fit_problem_title(problem: Problem, width: int, among: tuple[str, ...] = ()) -> str:
    """Return a problem's title, with its topic, group or connector name shortened to fit `width` where possible.

    The name stays distinct from the names in `among`.
    """
    title = problem_title(problem)
    subject = problem.subject
    excess = text_width(title) - width
    if excess > 0 and subject.peers:
        return f"broker {subject.broker} is not replicating"
    name = subject.topic or subject.group or subject.connector
    if excess <= 0 or name is None:
        return title
    shorter = short_name(name, among, max(MIN_NAME_WIDTH, text_width(safe(name)) - excess), cut_start)
    changed = replace(
        subject,
        topic=subject.topic and shorter,
        group=subject.group and shorter,
        connector=subject.connector and shorter,
    )
    # The label is already safe. In ASCII mode, sanitising it again would escape its ellipsis.
    title = problem_title(replace(problem, subject=changed)).replace(safe(shorter), shorter)
    if subject.connector is None or text_width(title) <= width:
        return title
    # The adjacent column says what failed.
    return f"connector {short_name(name, among, max(MIN_NAME_WIDTH, width - len('connector ')), cut_start)}"
