"""Opens the dialogs that reset offsets and delete consumer groups. Each function runs in a worker."""

from __future__ import annotations

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import prompt_for_change
from ktui.tui.resources.groups import SelectedGroup


async def prompt_reset_offsets(app: DialogHost, chosen: Selection) -> None:
    """Open the form that resets offsets, prefilled with the selected topics or partitions."""
    selected = ((topic, ",".join(map(str, chosen.partitions.get(topic, ())))) for topic in chosen.topics)
    defaults = {"only": "; ".join(f"{topic}:{indexes}" if indexes else topic for topic, indexes in selected)}
    await prompt_for_change(app, OPERATIONS_BY_NAME["reset-offsets"], chosen, defaults)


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
