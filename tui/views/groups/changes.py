"""Opens the dialogs that reset offsets and delete consumer groups. Each function runs in a worker."""

from ktui.adapters.changes.groups.reset_change import SKIP_LABEL, TIME_LABEL
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import prompt_for_change
from ktui.tui.resources.groups import SelectedGroup


async def prompt_reset_offsets(app: DialogHost, chosen: Selection) -> None:
    """Open the form that resets offsets, prefilled with the selected topics or partitions.

    Unless the selection is stuck, the form opens on a time, which the user has to enter before anything is planned.
    """
    selected = ((topic, ",".join(map(str, chosen.partitions.get(topic, ())))) for topic in chosen.topics)
    defaults = {
        "aim": SKIP_LABEL if _is_stuck(chosen, app.state.groups) else TIME_LABEL,
        "only": "; ".join(f"{topic}:{indexes}" if indexes else topic for topic, indexes in selected),
    }
    await prompt_for_change(app, OPERATIONS_BY_NAME["reset-offsets"], chosen, defaults)


def _is_stuck(chosen: Selection, groups: GroupsSnapshot) -> bool:
    """Return whether the group was diagnosed as stuck on a record, or is stalled on every selected partition."""
    group = chosen.resource_as(SelectedGroup)
    if group is None:
        return False
    detail = groups.details.get(group.name)
    parts = () if detail is None else detail.partitions or ()
    stalled = {(part.topic, part.index) for part in parts if part.status is LagStatus.STALLED}
    selected = {(topic, index) for topic, indexes in chosen.partitions.items() for index in indexes}
    return bool(group.record or (selected and selected <= stalled))


async def prompt_delete_groups(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that deletes the selected group, the marked groups or the groups that the user typed."""
    names = [group.name for group in chosen.resources_as(SelectedGroup)]
    known = app.state.groups.by_name
    # A group's name can contain spaces, so typed text is split only if it names several existing groups.
    if len(names) == 1 and names[0] not in known and all(word in known for word in names[0].split()):
        names = list(dict.fromkeys(names[0].split()))
    if len(names) > 1:
        change = OPERATIONS_BY_NAME["delete-groups"].build_change({"groups": names})
        await show_change(app, change, f"Delete {len(names)} groups", "Delete all")
    else:
        await prompt_for_change(app, OPERATIONS_BY_NAME["delete-group"], chosen)
