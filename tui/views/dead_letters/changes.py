"""Sending back in the console: a form, the plan, and a dialog that can stop it."""

from __future__ import annotations

from collections.abc import Mapping

from ktui.adapters.changes.dead_letters.choice import SendBack
from ktui.adapters.changes.registry import BY_NAME
from ktui.adapters.typed.fields import Now
from ktui.tui.actions.selected import Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.change_form import ChangeForm, values_typed
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.kinds.dead_letters import LettersHere
from ktui.tui.text.sanitise import safe


class SendBackDialog(ChangeDialog):
    """It may take an hour, and nothing else could stop it: so closing it does, and no other key closes it."""

    def __init__(self, state: ConsoleState, change: SendBack) -> None:
        super().__init__(state, change, "Send dead letters back", action="Send")
        self._stop = change.tally.stop
        self._keep_open = False

    def confirmed(self) -> None:
        self._cancel.set_label("Stop")
        super().confirmed()

    def action_leave(self) -> None:
        self._stop.set()
        super().action_leave()


async def send_back(app: DialogHost, chosen: Selection) -> None:
    """A plan that is refused leads back to the form as it was filled in. Runs in a worker."""
    here = chosen.one(LettersHere)
    if here is None:
        app.refuse(f"No dead letter is selected. Press {app.state.key('dlq')} to list dead letters.")
        return
    operation, now = BY_NAME["send-back"], Now(app.state.clock_ms, app.state.times.shown_zone)
    known = dict(here.values) if here.only is None else {**here.values, "first": None, "rate": 1}
    what = f"cause {here.cause}" if here.only is None else "dead letter {}:{}".format(*here.only)
    typed: Mapping[str, str] | None = None
    while True:
        title = f"Send back {what} from {safe(here.topic)}"
        form = ChangeForm(operation, title, known, now, app.state.newest, offered={"to": here.to})
        if typed is not None:
            form.refill(typed, "")
        if (typed := await app.push_screen_wait(form)) is None:
            return
        dialog = SendBackDialog(
            app.state, operation.asked({**known, **values_typed(operation, typed, now, known=known)})
        )
        await app.push_screen_wait(dialog)
        if not dialog.is_refused:
            return
