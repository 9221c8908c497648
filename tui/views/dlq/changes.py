"""The form and the confirmation dialog for sending dead letters back."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.common.parsing.fields import FieldTimeContext
from ktui.tui.actions.selection import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import ChangeForm, parse_form
from ktui.tui.dialogs.form_flow import run_form_flow
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.resources.dlq import SelectedDeadLetters
from ktui.tui.text.sanitise import safe

_TITLE: Final = "Send dead letters back"
_ACTION: Final = "Send"


class SendBackDialog(ChangeDialog):
    """A change dialog that sends dead letters back and stops sending when it is closed.

    Sending can take an hour and cannot be stopped in any other way. Only the explicit close action dismisses
    the dialog.
    """

    def __init__(
        self,
        state: ConsoleState,
        change: SendBack,
        title: str = _TITLE,
        *,
        action: str = _ACTION,
        if_refused: str = "",
    ) -> None:
        super().__init__(state, change, title, action=action, if_refused=if_refused)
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
    """Prompt for options and send the selected dead letters back. Runs in a worker."""
    selected = chosen.resource_as(SelectedDeadLetters)
    if selected is None:
        app.refuse(f"No dead letter is selected. Press {app.state.key('dlq')} to list dead letters.")
        return
    operation = OPERATIONS_BY_NAME["send-back"]
    now = FieldTimeContext(app.state.clock_ms, app.state.times.shown_zone)
    fixed_values = (
        dict(selected.values) if selected.only is None else {**selected.values, "first": None, "rate": 1}
    )
    description = (
        f"cause {selected.cause}" if selected.only is None else "dead letter {}:{}".format(*selected.only)
    )
    to = selected.to
    if len(marked := chosen.resources_as(SelectedDeadLetters)) > 1:
        fixed_values["causes"] = tuple(one.cause for one in marked)
        description = f"{len(marked)} causes"
        # A suggested target would also redirect the causes whose headers name their source.
        to = to if all(one.to == to for one in marked) else ""
    title = f"Send back {description} from {safe(selected.topic)}"

    def create_form() -> ChangeForm:
        """Create a fresh form for the options."""
        return ChangeForm(operation, title, fixed_values, now, app.state.newest, offered={"to": to})

    async def build_change(typed: Mapping[str, str]) -> Change:
        """Build the change from the form's text."""
        values = parse_form(operation, typed, now, known=fixed_values)
        change: Change = operation.build_change({**fixed_values, **values})
        return change

    await run_form_flow(
        app, create_form, build_change, title=_TITLE, action=_ACTION, make_dialog=SendBackDialog
    )
