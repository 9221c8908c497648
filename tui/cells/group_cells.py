"""Table cells for a consumer group's state, type and member count."""

from ktui.adapters.groups.model import EMPTY_STATES, GroupDetail, GroupListing
from ktui.tui.cells.lag_cells import READING
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import TextRun, Tone


def group_state(group: GroupListing, detail: GroupDetail | None) -> str | None:
    """Return the group's state from the coordinator's description if available, or else from the group listing."""
    return group.state if detail is None or detail.description is None else detail.description.state


def state_cell(state: str | None) -> TextRun:
    """Format a group state as a cell, highlighted unless the group is stable or empty."""
    if state is None:
        return TextRun(UNKNOWN, Tone.MUTED)
    is_settled = state == "Stable" or state in EMPTY_STATES
    return TextRun(safe(state), Tone.MUTED if is_settled else Tone.WARN)


def group_type_label(group: GroupListing) -> str:
    """Return the group's type, or its protocol if it is a classic group that is not a consumer group."""
    if group.type is None:
        return UNKNOWN
    if group.protocol not in ("", "consumer", group.type.value) and group.type.value == "classic":
        return safe(group.protocol)
    return group.type.value


def members_cell(detail: GroupDetail | None) -> TextRun:
    """Format a group's member count as a cell, with `…` while it loads and `?` if it is unknown."""
    if detail is None or (detail.description is None and detail.reason is None):
        return TextRun(READING, Tone.MUTED)
    if detail.description is None:
        return TextRun(UNKNOWN, Tone.MUTED)
    return TextRun(
        number(len(detail.description.members)), Tone.NORMAL if detail.description.members else Tone.MUTED
    )
