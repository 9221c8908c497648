"""Asks in a form what a change should be, and shows it: a refusal leads back to the form as it was filled in."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.changes.change import Change
from ktui.adapters.common.errors import AdapterError
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.form import FormScreen, Values

_ASK_AGAIN: Final = "Press esc to return to the form, then ctrl+s to try again."


async def ask_and_show(
    app: DialogHost,
    make_form: Callable[[], FormScreen],
    change_of: Callable[[Values], Awaitable[Change]],
    *,
    title: str,
    action: str,
) -> None:
    """Runs in a worker. AdapterError of `change_of` says what stands against it."""
    form = make_form()
    while (values := await app.push_screen_wait(form)) is not None:
        refusal = ""
        try:
            change = await change_of(values)
        except AdapterError as error:
            refusal = safe(str(error))
        else:
            if await show_change(app, change, title, action, _ASK_AGAIN):
                return
        form = make_form()
        form.refill(values, refusal)
