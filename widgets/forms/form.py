"""A form dialog that validates while the user types and keeps the input if submission fails."""

from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import ClassVar, Final

from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.widget import Widget
from textual.worker import Worker, WorkerState

from ktui.frozen import frozen
from ktui.widgets.forms.dialog import Dialog
from ktui.widgets.forms.form_fields import (
    ARROWS,
    FieldKind,
    FieldRow,
    FieldSpec,
    basic_field_error,
    is_field_visible,
)
from ktui.widgets.forms.inputs import Choice
from ktui.widgets.forms.line_input import LineInput, printable
from ktui.widgets.forms.push_button import PushButton
from ktui.widgets.forms.sections import AdvancedToggle, SectionHeading
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone, line

Values = Mapping[str, str]
SEND_GROUP = "form.send"
TALL_TERMINAL_ROWS: Final = 36
"""The terminal height from which a form with sections has a blank line between its fields."""


@frozen
class FormOutcome:
    """The result of submitting a form.

    On failure, `message` is the overall message, `errors` maps field keys to messages, and `fields` lists
    additional fields to fill in.
    """

    ok: bool
    message: str = ""
    errors: Mapping[str, str] = field(default_factory=dict)
    fields: Sequence[FieldSpec] = ()


type Submit = Callable[[Values], Awaitable[FormOutcome]]


class FormScreen(Dialog[dict[str, str] | None]):
    """A form dialog whose result is the submitted values, or None if it was cancelled.

    `check` returns error messages by field key as the user types. `submit` sends the values. Without `submit`,
    the dialog returns them immediately. `preview` returns text that tracks the values, such as the equivalent
    shell command.
    """

    DEFAULT_CSS = """
    FormScreen #fields { height: auto; scrollbar-size-vertical: 1; }
    FormScreen #buttons { margin-top: 0; }
    FormScreen.sectioned #fields { margin: 1 0; }
    FormScreen.sectioned.tall FieldRow { margin-top: 1; }
    FormScreen.sectioned.tall FieldRow:first-child { margin-top: 0; }
    FormScreen.sectioned.tall SectionHeading, FormScreen.sectioned.tall AdvancedToggle { margin-top: 2; }
    FormScreen.sectioned.tall #buttons { margin-top: 1; }
    FormScreen.sectioned.dense #fields, FormScreen.dense SectionHeading, FormScreen.dense AdvancedToggle { margin: 0; }
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+s", "send", "Send", priority=True, id="form.send"),
        Binding("escape", "leave", "Cancel", id="dialog.cancel"),
        *ARROWS,
    ]

    def __init__(
        self,
        title: str,
        fields: Sequence[FieldSpec],
        *,
        check: Callable[[Values], Values],
        submit: Submit | None = None,
        preview: Callable[[Values], str | Sequence[Line]] | None = None,
        action: str = "Create",
        intro: Sequence[Line] = (),
    ) -> None:
        super().__init__()
        self._title = title
        self._check = check
        self._submit = submit
        self._make_preview = preview
        self._specs = tuple(fields)
        self._rows: list[FieldRow] = []
        self._fields = VerticalScroll(id="fields")
        self._advanced = AdvancedToggle()
        self._intro = LinesPanel(intro, wrap=True, id="intro")
        self._preview = LinesPanel(wrap=True, id="preview")
        self._message_panel = LinesPanel(wrap=True, id="message")
        self._send = PushButton(f"{action} ctrl+s", id="send")
        self._cancel = PushButton("Cancel esc", id="cancel")
        self._enter_hint = Note(id="enter-hint")
        self._sending = False
        self._focused_before_submit: Widget | None = None
        """The widget that had focus when the form was submitted."""
        self._warned = False
        self._refusals: dict[str, tuple[str, str]] = {}
        self._initial_error = ""

    def refill(self, values: Values, refusal: str) -> None:
        """Prefill the form, before it is shown, with earlier input and the reason that input was rejected."""
        self._specs = tuple(
            replace(spec, value=values[spec.key], origin="")
            if values.get(spec.key, spec.value) != spec.value
            else spec
            for spec in self._specs
        )
        self._initial_error = refusal

    def resume(self, earlier: FormScreen, refusal: str = "") -> None:
        """Take over the input of a closed form, including its hidden fields and the fields that it added."""
        self._specs = tuple(row.spec for row in earlier._rows)
        self.refill({row.spec.key: row.value for row in earlier._rows}, refusal)

    def compose_boxes(self) -> ComposeResult:
        self._rows = [FieldRow(spec) for spec in self._specs]
        self._advanced.is_expanded = any(row.value for row in self._advanced_rows)
        self._fields = VerticalScroll(*self._rows_with_headings(), id="fields", can_focus=False)
        self.set_class(any(spec.section for spec in self._specs), "sectioned")
        self._choose_spacing()
        buttons = Horizontal(self._send, self._cancel, self._enter_hint, id="buttons")
        yield self.make_box(
            self._title, self._intro, self._fields, self._preview, self._message_panel, buttons
        )

    def _rows_with_headings(self) -> Iterator[Widget]:
        """Yield the field rows, each section's heading, and the toggle above the advanced fields."""
        first_advanced = next(iter(self._advanced_rows), None)
        for row in self._rows:
            if row is first_advanced:
                yield self._advanced
            elif row.spec.section:
                yield SectionHeading(row.spec.section)
            yield row

    @property
    def _advanced_rows(self) -> list[FieldRow]:
        return [row for row in self._rows if row.spec.is_advanced]

    def on_resize(self) -> None:
        self._choose_spacing()

    def _choose_spacing(self) -> None:
        """Space the fields out in a tall terminal. In a short one, give up the blank lines for the advanced fields."""
        is_tall = self.app.size.height >= TALL_TERMINAL_ROWS
        self.set_class(is_tall, "tall")
        self.set_class(self._advanced.is_expanded and not is_tall, "dense")

    def on_mount(self) -> None:
        self._intro.display = bool(self._intro.lines)
        if self._rows:
            first = self._first_field()
            # `focus()` is deferred, so the top field would get any key that is typed at once.
            self.set_focus(next((row for row in self._rows if row.spec.key == first), self._rows[0]).field)
        self._update_from_values()
        if self._initial_error:
            self._show_message(self._initial_error, Tone.BAD)

    def _first_field(self) -> str | None:
        """Return the key of the field that has the focus at first, or None for the top one."""
        return None

    def scrolling_part(self) -> Widget:
        """Return the list of fields, which scrolls if it does not fit."""
        return self._fields

    def values(self) -> dict[str, str]:
        """Return the field values by key, with an empty string for each hidden field."""
        values = {row.spec.key: row.value for row in self._rows}
        return {row.spec.key: row.value if is_field_visible(row.spec, values) else "" for row in self._rows}

    def errors(self) -> dict[str, str]:
        """Return an error message for each invalid field, by key."""
        values = self.values()
        errors = {
            row.spec.key: basic_field_error(row.spec, row.value)
            for row in self._rows
            if is_field_visible(row.spec, values)
        }
        for key, message in self._check(values).items():
            errors[key] = errors.get(key) or message
        for key, (rejected_value, message) in self._refusals.items():
            if values.get(key) == rejected_value:
                errors[key] = errors.get(key) or message
        return {key: message for key, message in errors.items() if message}

    def action_leave(self) -> None:
        """Cancel the form. While a submission is pending, the first attempt only shows a warning."""
        if self._sending and not self._warned:
            self._warned = True
            self._show_message(
                "The request may have been sent, but there is no response yet. Press esc again to stop waiting.",
                Tone.WARN,
            )
        else:
            self.dismiss(None)

    def action_send(self) -> None:
        """Validate the form, then submit it or focus the first invalid field."""
        if self._sending:
            return
        for row in self._rows:
            row.touched = True
        errors = self.errors()
        self._update_from_values()
        if errors:
            self._show_message(self._non_field_errors(errors), Tone.BAD)
            self._focus_first(errors)
            return
        if self._submit is None:
            self.dismiss(self.values())
            return
        self._sending = True
        self._focused_before_submit = self.focused
        self._warned = False
        self._lock("waiting for a response")
        self._show_message("Waiting for a response.", Tone.MUTED)
        self.run_worker(self._run_submit(self._submit, self.values()), group=SEND_GROUP, exit_on_error=False)

    async def _run_submit(self, submit: Submit, values: dict[str, str]) -> None:
        """Submit the values, then close the form on success or show the errors and unlock it."""
        outcome = await submit(values)
        if outcome.ok:
            self.dismiss(values)
            return
        self._refusals = {key: (values.get(key, ""), message) for key, message in outcome.errors.items()}
        await self._add_fields(outcome.fields)
        self._unlock([*outcome.errors, *(spec.key for spec in outcome.fields)])
        tone = Tone.WARN if outcome.fields else Tone.BAD
        self._show_message(outcome.message or self._non_field_errors(outcome.errors), tone)
        self._update_from_values()

    async def ask_for(self, field: FieldSpec) -> None:
        """Add a field to the form if it is missing, and focus it."""
        await self._add_fields((field,))
        self._focus_first((field.key,))
        self.call_after_refresh(self.fit_scrolling_part)

    async def fill(self, fields: Sequence[FieldSpec]) -> None:
        """Overwrite the input with the values of the given fields, adding any that are missing."""
        await self._add_fields(fields)
        values = {spec.key: spec.value for spec in fields}
        for row in self._rows:
            if row.spec.key in values and isinstance(row.field, LineInput | Choice):
                row.field.value = values[row.spec.key]
        self.call_after_refresh(self.fit_scrolling_part)

    async def _add_fields(self, fields: Sequence[FieldSpec]) -> None:
        """Mount the fields that are missing from the form.

        An existing field whose choices changed is replaced, but keeps its value.
        """
        existing = {row.spec.key: row for row in self._rows}
        for spec in fields:
            old = existing.get(spec.key)
            if old is not None and old.spec.choices == spec.choices:
                continue
            row = FieldRow(spec if old is None else replace(spec, value=old.value))
            if old is None:
                self._rows.append(row)
                await self._fields.mount(row)
            else:
                self._rows[self._rows.index(old)] = row
                await self._fields.mount(row, after=old)
                await old.remove()

    @on(Worker.StateChanged)
    def _handle_submit_error(self, event: Worker.StateChanged) -> None:
        """Unlock the form and show the error if the submit worker raised an exception."""
        if event.worker.group == SEND_GROUP and event.state is WorkerState.ERROR:
            event.stop()
            self._unlock()
            error = event.worker.error
            self._show_message(f"Unexpected error: {type(error).__name__}: {printable(str(error))}", Tone.BAD)

    def _lock(self, reason: str) -> None:
        """Disable the fields and the submit button, showing `reason` on the button."""
        self._send.block(reason)
        self._fields.disabled = True
        self._cancel.focus()

    def _unlock(self, keys: Collection[str] = ()) -> None:
        """Enable the form again and focus the first field in `keys`, or restore the focus if `keys` is empty."""
        self._sending = False
        self._send.unblock()
        self._fields.disabled = False
        if keys or self._focused_before_submit is None:
            self._focus_first(keys or [row.spec.key for row in self._rows])
        else:
            self._focused_before_submit.focus()

    def _focus_first(self, keys: Collection[str]) -> None:
        """Focus the first field whose key is in `keys`, expanding the advanced fields if it is one of them."""
        for row in self._rows:
            if row.spec.key in keys:
                if row.spec.is_advanced and not self._advanced.is_expanded:
                    self._advanced.is_expanded = True
                    self._update_from_values()
                row.field.focus()
                return

    def _update_from_values(self) -> None:
        """Update field visibility, error messages and the preview to match the current values."""
        errors = self.errors()
        values = self.values()
        for row in self._rows:
            is_collapsed = row.spec.is_advanced and not self._advanced.is_expanded
            row.display = is_field_visible(row.spec, values) and not is_collapsed
            row.show_error(errors.get(row.spec.key, "") if row.touched else "")
        self._advanced.describe(self._advanced_rows)
        self._choose_spacing()
        if self._make_preview:
            preview = self._make_preview(self.values())
            self._update_panel(
                self._preview, (line(TextRun(preview, Tone.MUTED)),) if isinstance(preview, str) else preview
            )

    def _non_field_errors(self, errors: Mapping[str, str]) -> str:
        """Join the error messages that belong to no field of the form."""
        field_keys = {row.spec.key for row in self._rows}
        return "; ".join(message for key, message in errors.items() if key not in field_keys)

    def _show_message(self, message: str, tone: Tone) -> None:
        """Show a message above the buttons, or clear it if `message` is empty."""
        self._update_panel(self._message_panel, (line(TextRun(message, tone)),) if message else ())

    def _update_panel(self, panel: LinesPanel, lines: Sequence[Line]) -> None:
        """Show lines in a panel and refit the dialog."""
        panel.show(lines)
        self.fit_scrolling_part()

    @on(FieldRow.Changed)
    def _handle_field_changed(self, event: FieldRow.Changed) -> None:
        """Revalidate the form when a field changes."""
        event.stop()
        self._update_from_values()

    @on(AdvancedToggle.Toggled)
    def _handle_advanced_toggled(self, event: AdvancedToggle.Toggled) -> None:
        """Show the advanced fields and focus the first, or hide them."""
        event.stop()
        self._update_from_values()
        if self._advanced.is_expanded:
            field = self._advanced_rows[0].field
            field.focus()
            self.call_after_refresh(field.scroll_visible, animate=False)

    def _next_row(self, current: FieldRow) -> FieldRow | None:
        """Return the field that enter moves to, or None if enter submits the form."""
        # Users expect enter after a password to log in. Later fields are prefilled, or requested when needed.
        if current.spec.kind is FieldKind.SECRET:
            return None
        return next((row for row in self._rows[self._rows.index(current) + 1 :] if row.display), None)

    def on_descendant_focus(self) -> None:
        """Say so where enter moves to the next field, because in other fields it submits."""
        row = next((row for row in self._rows if row.field is self.focused), None)
        moves = row is not None and isinstance(row.field, LineInput) and self._next_row(row) is not None
        self._enter_hint.show(
            line(TextRun("enter", Tone.KEY), TextRun(" next field", Tone.MUTED)) if moves else ()
        )

    @on(FieldRow.Entered)
    def _handle_field_entered(self, event: FieldRow.Entered) -> None:
        """Focus the next field on enter, or submit from the last field or a password field."""
        event.stop()
        if (below := self._next_row(event.row)) is not None:
            below.field.focus()
        else:
            self.action_send()

    @on(PushButton.Pressed)
    def _handle_button_pressed(self, event: PushButton.Pressed) -> None:
        """Submit or cancel the form, depending on which button was pressed."""
        event.stop()
        if event.button is self._send:
            self.action_send()
        else:
            self.action_leave()
