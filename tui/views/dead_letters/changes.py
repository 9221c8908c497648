"""The form and the confirmation dialog for sending dead letters back."""

from __future__ import annotations

from collections.abc import Mapping

from ktui.adapters.changes.dead_letters.selection import SendBack
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.parsing.fields import FieldTimeContext
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import ChangeForm, parse_form
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.resources.dead_letters import SelectedDeadLetters
from ktui.tui.text.sanitise import safe


class SendBackDialog(ChangeDialog):
    """A change dialog that sends dead letters back and stops sending when it is closed.

    Sending can take an hour and cannot be stopped in any other way. Only the explicit close action dismisses
    the dialog.
    """

    def __init__(self, state: ConsoleState, change: SendBack) -> None:
        super().__init__(state, change, "Send dead letters back", action="Send")
        self._stop = change.tally.stop
        self._keep_open = False

    def handle_confirmation(self) -> None:
        """Relabel the cancel button as Stop and start sending."""
        self._cancel.set_label("Stop")
        super().handle_confirmation()

    def action_leave(self) -> None:
        """Stop sending and close the dialog."""
        self._stop.set()
        super().action_leave()


async def send_back(app: DialogHost, chosen: Selection) -> None:
    """Prompt for options and send the selected dead letters back. Runs in a worker.

    If the plan is rejected, the form reopens with the values that the user entered.
    """
    selected = chosen.resource_as(SelectedDeadLetters)
    if selected is None:
        app.refuse(f"No dead letter is selected. Press {app.state.key('dlq')} to list dead letters.")
        return
    operation, now = (
        OPERATIONS_BY_NAME["send-back"],
        FieldTimeContext(app.state.clock_ms, app.state.times.shown_zone),
    )
    fixed_values = (
        dict(selected.values) if selected.only is None else {**selected.values, "first": None, "rate": 1}
    )
    description = (
        f"cause {selected.cause}" if selected.only is None else "dead letter {}:{}".format(*selected.only)
    )
    form_values: Mapping[str, str] | None = None
    while True:
        title = f"Send back {description} from {safe(selected.topic)}"
        form = ChangeForm(operation, title, fixed_values, now, app.state.newest, offered={"to": selected.to})
        if form_values is not None:
            form.refill(form_values, "")
        if (form_values := await app.push_screen_wait(form)) is None:
            return
        dialog = SendBackDialog(
            app.state,
            operation.build_change(
                {**fixed_values, **parse_form(operation, form_values, now, known=fixed_values)}
            ),
        )
        await app.push_screen_wait(dialog)
        if not dialog.is_refused:
            return
