"""Names the groups that stopped or stalled recently. A watcher that saw it happen may have paged the user for them."""

from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
lazy from ktui.widgets.text.names_in_text import label_name

_MIN_NAME_WIDTH: Final = 12


def stopped_groups_notice(view: ProblemsSnapshot, width: int | None = None) -> str | None:
    """Return a sentence without a full stop that names the group with the least time lag, or None if there is none.

    The name is shortened so that the sentence fits `width`.
    """
    notes = [
        each
        for each in view.problems
        if (each.kind, each.severity) == (ProblemKind.GROUP_BEHIND, Severity.NOTE)
        and each.impact.behind_s
        and not each.is_snoozed
    ]
    if not notes:
        return None
    latest = min(notes, key=lambda each: (each.impact.behind_s, each.key))
    name = safe(latest.subject.group or "")
    time_lag = age(latest.impact.behind_s or 0.0)
    # A group with an overdue commit may be running, and working through a backlog one partition at a time.
    overdue = "has an overdue commit" if len(notes) == 1 else "have overdue commits"
    state = "may have stopped" if latest.subject.place is None else overdue
    rest = f"(time lag {time_lag}){and_more(len(notes) - 1)} {state}"
    if width is not None:
        name = label_name(name, max(_MIN_NAME_WIDTH, width - len(f"Group  {rest}")))
    return f"Group {name} {rest}"
