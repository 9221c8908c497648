"""Dialogs that confirm an irreversible action by name, or show a notice."""

from collections.abc import Sequence
from typing import ClassVar

from textual import events, on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal
from textual.message import Message
from textual.widget import Widget

from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.forms.push_button import PushButton
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.output.ordered_keys import IMMEDIATE_KEYS, OrderedKeysApp
from ktui.widgets.text.cells import Line, TextRun, Tone, line

MAX_STATUS_LINES = 6
_READ_FIRST = "Nothing has changed yet. Review the plan, then press enter again."


def _prompt_lines(prompt: str, expected: str, wanted: str) -> tuple[Line, ...]:
    """Highlight the expected text within a prompt that spells it out, or else below the prompt."""
    before, found, after = prompt.partition(expected) if wanted == expected else ("", "", "")
    highlighted = TextRun(expected, Tone.MARK)
    return (line(before, highlighted, after),) if found else (line(prompt), line(highlighted))


class ConfirmName(Dialog[bool]):
    """A dialog that confirms an action only after the user types the full name.

    Its result is whether the action was confirmed. With `keep_open`, it posts `Confirmed` and stays open, so
    that `set_status` can show progress until `finish` is called. Closing it earlier does not withdraw the
    confirmation.
    """

    DEFAULT_CSS = """
    ConfirmName > #box { border: round $text-error; }
    ConfirmName #prompt { margin-top: 1; }
    ConfirmName #entry { height: 1; }
    ConfirmName LineInput { width: 1fr; }
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape", "leave", "Cancel", id="dialog.cancel"),
        Binding("pageup", "scroll_body(-1)", show=False),
        Binding("pagedown", "scroll_body(1)", show=False),
    ]

    _IS_COMPACT: ClassVar[bool] = False
    """Whether the body shows the expected text, and the buttons appear only once there is nothing left to type."""

    class Confirmed(Message):
        """Posted when the user confirms a dialog that was created with `keep_open`."""

        def __init__(self, dialog: ConfirmName) -> None:
            super().__init__()
            self.dialog = dialog

    def __init__(
        self,
        title: str,
        body: Sequence[Line],
        *,
        expected: str,
        action: str = "Delete",
        prompt: str = "Type the name to delete it:",
        wanted: str = "the full name",
        keep_open: bool = False,
        awaits_body: bool = False,
        back_label: str = "",
    ) -> None:
        """Create the dialog.

        With `awaits_body`, nothing can be confirmed until `set_body` supplies the text that the user must read
        first. `wanted` describes the expected text in hints. `back_label` labels the cancel button if leaving
        without confirming returns to an earlier step.
        """
        super().__init__()
        self.expected = expected
        self._title = title
        self._action = action
        self._keep_open = keep_open
        self._wanted = wanted
        self._back_label = back_label
        self._awaits_body = awaits_body
        self._was_confirmed = False
        self.is_refused = False
        self._body = LinesPanel(body, wrap=True, focusable=True, id="body")
        self._prompt = LinesPanel(self._prompt_for(prompt), wrap=True, id="prompt")
        self._typed_name = LineInput(id="name")
        self._entry = Horizontal(Note(line(TextRun("> ", Tone.KEY))), self._typed_name, id="entry")
        self._status = LinesPanel(wrap=True, id="status")
        self._cancel = PushButton(back_label or "Cancel", id="cancel")
        self._act = PushButton(action, tone=Tone.BAD, id="act")
        self._act.block(self._locked_reason)
        self._buttons = Horizontal(self._cancel, self._act, id="buttons")
        self._buttons.display = not self._IS_COMPACT

    def compose_boxes(self) -> ComposeResult:
        yield self.make_box(self._title, self._body, self._prompt, self._entry, self._status, self._buttons)

    def on_mount(self) -> None:
        self._typed_name.focus()

    def scrolling_part(self) -> Widget:
        """Return the body, which scrolls if it does not fit."""
        return self._body

    @property
    def _locked_reason(self) -> str:
        """Return the reason shown on the action button until the name has been typed."""
        return f"locked: type {self._wanted}"

    @property
    def name_is_complete(self) -> bool:
        """Return whether the typed name matches the expected name exactly."""
        return self._typed_name.value == self.expected

    def require(self, expected: str, prompt: str, wanted: str) -> None:
        """Require another text, and discard what the user has typed without seeing the new prompt."""
        self.expected = expected
        self._wanted = wanted
        self._update_panel(self._prompt, self._prompt_for(prompt))
        if self.is_attached:
            self._typed_name.value = ""
            self._act.block(self._locked_reason)

    def _prompt_for(self, prompt: str) -> tuple[Line, ...]:
        return (line(prompt),) if self._IS_COMPACT else _prompt_lines(prompt, self.expected, self._wanted)

    def set_body(self, lines: Sequence[Line]) -> None:
        """Replace the body text and allow confirmation, showing the name input again if `wait` hid it."""
        self._awaits_body = False
        self._update_panel(self._body, lines)
        if self.is_attached and not (self._entry.display or self.is_refused):
            self._prompt.display = self._entry.display = True
            self._act.block(self._locked_reason)
            self._typed_name.focus()

    def wait(self, lines: Sequence[Line]) -> None:
        """Show why the body is not ready yet, and clear and hide the name input until it is."""
        self._update_panel(self._body, lines)
        if self.is_attached and self._entry.display:
            with self.prevent(LineInput.Changed):
                self._typed_name.value = ""
            self._prompt.display = self._entry.display = False
            self._act.block("waiting")
            self.set_status(())
            self._body.focus()

    def set_status(self, lines: Sequence[Line]) -> None:
        """Show the last few of `lines` as the status below the input."""
        self._update_panel(self._status, lines[-MAX_STATUS_LINES:])

    def finish(self, lines: Sequence[Line]) -> None:
        """Show the final status and turn the cancel button into a close button."""
        self.set_status(lines)
        if self.is_attached:
            self._offer_to_leave("Close")

    def _offer_to_leave(self, label: str) -> None:
        self._buttons.display = True
        self._cancel.set_label(label)
        self._cancel.focus()

    def refuse(self) -> None:
        """Block the action for the reason given in the body, so that the dialog can only be closed."""
        if self._was_confirmed or not self.is_attached:
            return
        self.is_refused = True
        self._typed_name.disabled = True
        self.set_status(())
        self._prompt.display = self._entry.display = False
        self._act.block("refused")
        self._offer_to_leave(self._back_label or "Close")
        self.call_after_refresh(self.fit_scrolling_part)

    def handle_confirmation(self) -> None:
        """Post `Confirmed` if the dialog stays open, or otherwise dismiss it with True."""
        if self._keep_open:
            self.post_message(self.Confirmed(self))
        else:
            self.dismiss(True)

    def action_leave(self) -> None:
        """Close the dialog, reporting whether the action was confirmed."""
        self.dismiss(self._was_confirmed)

    def on_key(self, event: events.Key) -> None:
        """After confirmation, close the dialog on an unbound key and pass that key to the screen below."""
        is_bound = event.key in self.active_bindings or event.key in IMMEDIATE_KEYS
        if self._was_confirmed and self._keep_open and not is_bound and isinstance(self.app, OrderedKeysApp):
            event.stop()
            self.close_for_typeahead()
            self.app.requeue_key(event)

    def close_for_typeahead(self) -> None:
        """Close the dialog because the user is already typing into the screen below."""
        self.action_leave()

    def action_scroll_body(self, pages: int) -> None:
        """Scroll the body by `pages`, even while the name input has focus."""
        self._body.action_scroll_page(pages)

    def _update_panel(self, panel: LinesPanel, lines: Sequence[Line]) -> None:
        """Show lines in a panel and refit the dialog, unless the dialog has been detached."""
        if self.is_attached:
            panel.show(lines)
            self.call_after_refresh(self.fit_scrolling_part)

    def _confirm(self) -> None:
        """Confirm the action if the name matches and the body is ready, or otherwise show a warning."""
        if self._was_confirmed:
            return
        if not self.name_is_complete:
            self.set_status(
                (line(TextRun(f"Nothing was changed. Type {self._wanted} to confirm.", Tone.WARN)),)
            )
            return
        if self._awaits_body:
            self.set_status((line(TextRun(_READ_FIRST, Tone.WARN)),))
            return
        self._was_confirmed = True
        self._typed_name.disabled = True
        self._act.block("confirmed")
        self._offer_to_leave("Continue in background")
        self.handle_confirmation()

    @on(LineInput.Changed)
    def _handle_name_changed(self, event: LineInput.Changed) -> None:
        """Clear the status, and enable the action button only while the typed name matches."""
        event.stop()
        self.set_status(())
        if self.name_is_complete:
            self._act.unblock()
        else:
            self._act.block(self._locked_reason)

    @on(LineInput.Submitted)
    def _handle_name_submitted(self, event: LineInput.Submitted) -> None:
        """Try to confirm when the user presses enter in the name input."""
        event.stop()
        self._confirm()

    @on(PushButton.Pressed)
    def _handle_button_pressed(self, event: PushButton.Pressed) -> None:
        """Confirm or close the dialog, depending on which button was pressed."""
        event.stop()
        if event.button is self._act:
            self._confirm()
        else:
            self.action_leave()


class Notice(Dialog[None]):
    """A dialog that shows a message with scrollable details until it is closed."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,q", "leave", "Close", id="dialog.cancel"),
        Binding("up,k", "scroll_details(-1)", show=False),
        Binding("down,j", "scroll_details(1)", show=False),
    ]

    def __init__(
        self, title: str, message: str, details: Sequence[Line] = (), *, tone: Tone = Tone.NORMAL
    ) -> None:
        super().__init__()
        self._title = title
        self._message_panel = LinesPanel((line(TextRun(message, tone)),), wrap=True, id="message")
        self._details = LinesPanel(details, wrap=True, focusable=True, id="details")
        self._close = PushButton("Close", id="close")

    def compose_boxes(self) -> ComposeResult:
        buttons = Horizontal(self._close, id="buttons")
        yield self.make_box(self._title, self._message_panel, self._details, buttons)

    def on_mount(self) -> None:
        self._close.focus()

    def scrolling_part(self) -> Widget:
        """Return the details, which scroll if they do not fit."""
        return self._details

    def set_details(self, lines: Sequence[Line]) -> None:
        """Replace the details and refit the dialog, unless it has closed."""
        if self.is_open:
            self._details.show(lines)
            self.call_after_refresh(self.fit_scrolling_part)

    def action_scroll_details(self, lines: int) -> None:
        """Scroll the details, even while the close button has focus."""
        self._details.action_scroll_by(lines)

    def action_leave(self) -> None:
        """Close the dialog."""
        self.dismiss(None)

    @on(PushButton.Pressed)
    def _handle_close_pressed(self, event: PushButton.Pressed) -> None:
        event.stop()
        self.action_leave()
