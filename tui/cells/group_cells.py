"""Table cells for a consumer group's state, type and member count."""

from __future__ import annotations

from ktui.adapters.groups.model import EMPTY_STATES, GroupDetail, GroupListed
from ktui.tui.cells.lag_cells import READING
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Run, Tone


def state_of(group: GroupListed, detail: GroupDetail | None) -> str | None:
    """Return the group's state from the coordinator's description if available, or else from the group listing."""
    return group.state if detail is None or detail.seen is None else detail.seen.state


def state_cell(state: str | None) -> Run:
    """Format a group state as a cell, highlighted unless the group is stable or empty."""
    if state is None:
        return Run(UNKNOWN, Tone.MUTED)
    is_settled = state == "Stable" or state in EMPTY_STATES
    return Run(safe(state), Tone.MUTED if is_settled else Tone.WARN)


def type_word(group: GroupListed) -> str:
    """Return the group's type, or its protocol if it is a classic group that is not a consumer group."""
    if group.type is None:
        return UNKNOWN
    if group.protocol not in ("", "consumer", group.type.value) and group.type.value == "classic":
        return safe(group.protocol)
    return group.type.value


def members_cell(detail: GroupDetail | None) -> Run:
    """Format a group's member count as a cell, with `…` while it loads and `?` if it is unknown."""
    if detail is None or (detail.seen is None and detail.reason is None):
        return Run(READING, Tone.MUTED)
    if detail.seen is None:
        return Run(UNKNOWN, Tone.MUTED)
    return Run(number(len(detail.seen.members)), Tone.NORMAL if detail.seen.members else Tone.MUTED)
