"""Opens the dialogs that create and delete ACLs. Each function runs in a worker."""

from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.actions.selection import Selection
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import prompt_for_change
from ktui.tui.resources.acls import SelectedAcl


async def prompt_create_acls(app: DialogHost, chosen: Selection) -> None:
    """Open the form that creates ACLs, prefilled with the selected topic."""
    await prompt_for_change(
        app, OPERATIONS_BY_NAME["create-acls"], Selection(), {"topic": chosen.topic or ""}
    )


async def prompt_delete_acl(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that deletes the selected or marked ACLs, or show an error if no ACL is selected."""
    entries = tuple(selected.entry for selected in chosen.resources_as(SelectedAcl))
    if not entries:
        app.refuse("No ACL is selected.")
        return
    await show_change(
        app,
        DeleteAcls(entries),
        "Delete an ACL" if len(entries) == 1 else f"Delete {len(entries)} ACLs",
        "Delete",
    )
