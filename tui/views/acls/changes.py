"""Opens the dialogs that create and delete ACLs. Each function runs in a worker."""

from __future__ import annotations

from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.registry import BY_NAME
from ktui.tui.actions.selected import Selection
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import ask
from ktui.tui.kinds.acls import RuleHere


async def add_rule(app: DialogHost, chosen: Selection) -> None:
    """Open the form that creates ACLs, prefilled with the selected topic."""
    await ask(app, BY_NAME["create-acls"], Selection(), {"topic": chosen.topic or ""})


async def delete_rule(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that deletes the selected ACL, or show an error if no ACL is selected."""
    selected = chosen.resource_as(RuleHere)
    if selected is None:
        app.refuse("No ACL is selected.")
        return
    await show_change(app, DeleteAcls((selected.entry,)), "Delete an ACL", "Delete")
