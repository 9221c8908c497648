"""The flow from a change's form to its plan. Leaving the plan unconfirmed returns to the filled-in form."""

from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.changes.change import Change
from ktui.adapters.common.errors import AdapterError
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.host import DialogFactory, DialogHost, show_change
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form import FormScreen, Values

RETRY_HINT: Final = "Press esc to return to the form, then ctrl+s to try again."


async def run_form_flow(
    app: DialogHost,
    make_form: Callable[[], FormScreen],
    change_of: Callable[[Values], Awaitable[Change]],
    *,
    title: str,
    action: str,
    make_dialog: DialogFactory = ChangeDialog,
) -> None:
    """Show a form and then the plan for its change, until the user confirms the plan or cancels the form.

    Run this in a worker. An AdapterError from `change_of` is shown in the form as the reason for the rejection.
    """
    form = make_form()
    while (values := await app.push_screen_wait(form)) is not None:
        refusal = ""
        try:
            change = await change_of(values)
        except AdapterError as error:
            refusal = safe(str(error))
        else:
            if await show_change(app, change, title, action, RETRY_HINT, make_dialog):
                return
        earlier = form
        form = make_form()
        form.resume(earlier, refusal)
