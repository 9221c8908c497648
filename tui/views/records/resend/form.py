"""The form that resends a record. A wide terminal also shows the original record next to it.

The fields are compact, to leave space for the record's value, and mark the user's edits.
"""

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import ClassVar, Final

from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, Vertical, VerticalScroll
from textual.content import Content
from textual.widgets.text_area import Location

from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.resend.draft import EditResult, ResendDraft
from ktui.adapters.records.resend.lookups import NewerRecords, find_newer_records
from ktui.adapters.records.resend.parts import EditablePart, EditFormat
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_plan import target_line
from ktui.tui.dialogs.records.new_record import produce_confirmation
from ktui.tui.dialogs.records.produce_form import SingleRecord, write
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups.topic_consumers import ConsumerIndexer
from ktui.tui.views.records.resend import preview
from ktui.tui.views.records.tail.lines import one_line
from ktui.tui.views.records.tail.record_text import RecordDisplayOptions, lines_beside
from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldRow, FieldSpec
from ktui.widgets.forms.inputs import LinesInput
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.lines.line_widget import Note
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import text_width

_BRACKETS: Final = tuple("{}[]")
_VISIBLE_ROWS: Final = 5
_VISIBLE_COLUMNS: Final = 56
"""The number of columns that are visible without scrolling in an 80x24 terminal."""
_SIDE_PANEL_MIN_WIDTH: Final = 140
"""The terminal width from which the original record is shown next to the form."""
_SIDE_PANEL_WIDTH: Final = 60
_FIXED_ROWS: Final = 13
"""The number of form rows outside the headers and value fields, including the list of differences."""
_PREVIEW_INTERVAL_S: Final = 1.0
NEWER_CHECK_INTERVAL_S: Final = 3.0
"""The interval between checks for newer records with the same key."""


class EditMarkingInput(LinesInput):
    """A multi-line input that shows edited lines in bold, with `~` in place of the first space of their indent.

    In a JSON object, the cursor starts at the end of the first short value and stays at the ends of values as
    it moves up and down.
    """

    def __init__(self, value: str) -> None:
        self._original_lines = Counter(map(_strip_trailing_comma, value.split("\n")))
        self._edited_cache: tuple[str, frozenset[int]] = (value, frozenset())
        super().__init__(value)

    def on_mount(self) -> None:
        self.go_to_first_value()

    def go_to_first_value(self) -> None:
        """Move the cursor to the end of the first short scalar value, if the text is a multi-line JSON object."""
        if self.text.startswith("{\n"):
            rows = range(1, min(_VISIBLE_ROWS, self.document.line_count))
            plain = (
                row
                for row in rows
                if not _strip_trailing_comma(self.document.get_line(row)).endswith(_BRACKETS)
            )
            short = (row for row in plain if text_width(self.document.get_line(row)) <= _VISIBLE_COLUMNS)
            self.move_cursor(self._value_end(next(short, 0)))

    def get_cursor_down_location(self) -> Location:
        return self._snap_to_value_end(super().get_cursor_down_location())

    def get_cursor_up_location(self) -> Location:
        return self._snap_to_value_end(super().get_cursor_up_location())

    def _snap_to_value_end(self, target: Location) -> Location:
        """Move a cursor target to the end of its line's JSON value, if the cursor is now at the end of a value."""
        is_at_end = self.text.startswith("{\n") and self.cursor_location == self._value_end(
            self.cursor_location[0]
        )
        return self._value_end(target[0]) if is_at_end else target

    def _value_end(self, row: int) -> Location:
        """Return the location at the end of a line's value, before any closing quote and comma."""
        return row, len(_strip_trailing_comma(self.document.get_line(row)).removesuffix('"'))

    def get_line(self, line_index: int) -> Text:
        """Return a line for display, bold and marked with `~` if it was edited."""
        text = super().get_line(line_index)
        if line_index in self._edited_line_indexes():
            if text.plain.startswith("  "):
                text.plain = f"~{text.plain[1:]}"
            text.stylize("bold")
        return text

    def _edited_line_indexes(self) -> frozenset[int]:
        """Return the indexes of the lines that were not in the original text."""
        if (text := self.text) != self._edited_cache[0]:
            unmatched = self._original_lines.copy()
            edited = set()
            for index, content in enumerate(map(_strip_trailing_comma, text.split("\n"))):
                unmatched[content] -= 1
                if unmatched[content] < 0:
                    edited.add(index)
            self._edited_cache = text, frozenset(edited)
        return self._edited_cache[1]


def _strip_trailing_comma(text: str) -> str:
    """Remove a trailing comma, so that a line does not count as edited just because a field was added after it."""
    return text.removesuffix(",")


class CompactFieldRow(FieldRow):
    """A form row that takes up a line for its hint or error only while it has one."""

    DEFAULT_CSS = """
    CompactFieldRow #label { width: 11; }
    CompactFieldRow #note { margin-left: 13; }
    """

    def __init__(self, spec: FieldSpec, placeholder: str = "") -> None:
        super().__init__(spec)
        if spec.kind is FieldKind.LINES:
            self.field = EditMarkingInput(spec.value)
        elif isinstance(self.field, LineInput):
            self.field.placeholder = placeholder

    def show_error(self, message: str) -> None:
        """Show or clear the validation error, and mark the label with `~` if the value was edited."""
        super().show_error(message)
        is_unedited = self.value == self.spec.value
        self._note.display = bool(message or self.spec.hint or (is_unedited and self.spec.origin))
        mark = TextRun("" if is_unedited else " ~", Tone.ACCENT)
        self._label.show(line(self.spec.label, mark))

    def revert(self) -> None:
        """Restore the field's original value."""
        if isinstance(self.field, EditMarkingInput):
            self.field.load_text(self.spec.value)
            self.field.go_to_first_value()
        elif isinstance(self.field, LineInput):
            self.field.value = self.spec.value


class ResendForm(FormScreen):
    """A form that edits a copy of an existing record and produces it."""

    DEFAULT_CSS = f"""
    ResendForm > #was {{
        width: {_SIDE_PANEL_WIDTH + 4}; height: auto; max-height: 100%; padding: 0 1;
        border: round $border-blurred; border-title-color: $foreground; background: $background;
    }}
    ResendForm #keys {{ width: 1fr; }}
    """
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("ctrl+t", "put_back", "Revert", priority=True, id="resend.revert"),
        Binding("ctrl+n", "new", "New record", priority=True, id="resend.new"),
    ]

    def __init__(self, state: ConsoleState, draft: ResendDraft, decoder: Decoder) -> None:
        self._state = state
        self._draft = draft
        self._decoder = decoder
        self._consumers = ConsumerIndexer()
        self._newer: NewerRecords | None = None
        self._edit_cache: tuple[Mapping[str, str], EditResult] | None = None
        self._original_panel = LinesPanel()
        self._side_panel = Vertical(self._original_panel, id="was")
        self.message = ""
        """The confirmation message that says where the record was written."""
        self.wants_new = False
        """Whether the user left this form in order to produce a new record instead."""
        record = draft.original
        settings = state.settings
        subject = f"{record.topic}-{record.partition} @ {record.offset:,}"
        # Masking rules may not cover another topic, so sending the record there could reveal masked data.
        may_move = not any(decoder.is_masked(record.topic, part, record.headers) for part in RecordPart)
        super().__init__(
            "Resend a record",
            tuple(_field_specs(draft, may_move=may_move)),
            check=self._validation_errors,
            submit=self._produce_record,
            preview=self._preview_lines,
            action="Send",
            intro=(target_line(subject, *settings.cluster_label),),
        )

    def compose_boxes(self) -> ComposeResult:
        placeholders = {
            "partition": f"{self._draft.original.partition} (original), or chosen by the key if edited"
        }
        self._rows = [CompactFieldRow(spec, placeholders.get(spec.key, "")) for spec in self._specs]
        self._fields = VerticalScroll(*self._rows, id="fields", can_focus=False)
        keys = Note(
            line(TextRun(" ^t", Tone.KEY), " revert  ", TextRun("^n", Tone.KEY), " new record"), id="keys"
        )
        buttons = Horizontal(self._send, self._cancel, keys, id="buttons")
        self._side_panel.border_title = Content("Original")
        yield self._side_panel
        yield self.make_box(
            self._title, self._intro, self._fields, self._preview, self._message_panel, buttons
        )

    def on_mount(self) -> None:
        self.styles.layout = "horizontal"
        self._fit_to_terminal()
        self.set_interval(_PREVIEW_INTERVAL_S, self._update_from_values)
        if self._draft.original.key is not None:
            self.run_worker(self._poll_newer_records(), group="newer", exit_on_error=False)

    def _first_field(self) -> str:
        return "value"

    def on_resize(self) -> None:
        self._fit_to_terminal()

    def _fit_to_terminal(self) -> None:
        """Show or hide the original record and size the multi-line fields to suit the terminal."""
        size = self.app.size
        self._side_panel.display = size.width >= _SIDE_PANEL_MIN_WIDTH
        self._original_panel.show(tuple(self._original_lines()) if self._side_panel.display else ())
        available = size.height - _FIXED_ROWS
        for row in self._rows:
            if row.spec.kind is FieldKind.LINES:
                max_height = max(2, available // 5 if row.spec.key == "headers" else available)
                height = min(row.spec.value.count("\n") + 2, max_height)
                row.field.styles.height = height
                available = available - height
                if row.spec.key == "headers":
                    row.spec = replace(row.spec, hint=_hidden_headers_hint(row.value, height))
                    available -= bool(row.spec.hint)

    def _original_lines(self) -> Iterator[Line]:
        """Yield the lines of the side panel: the original record, then any newer records with the same key."""
        options = RecordDisplayOptions(self._decoder, self._state.times, width=_SIDE_PANEL_WIDTH)
        yield from lines_beside(self._draft.original, options, self._state.now())
        if self._newer is not None and self._newer.last:
            yield ()
            yield (TextRun("Newer records with this key", Tone.TITLE),)
            for record in self._newer.last:
                text = one_line(options.decode_value_prefix(record).text, _SIDE_PANEL_WIDTH)
                yield (TextRun(f"{record.offset:,}  ", Tone.MUTED), TextRun(text))

    async def _poll_newer_records(self) -> None:
        """Check for newer records with the same key while the form is open, resuming where the last check ended."""
        known = NewerRecords(0, (), is_all=False)
        last_checked = self._draft.original
        while True:
            try:
                known = known.merge(
                    await run_on_feed(self._state.feed, partial(find_newer_records, record=last_checked))
                )
                await self._decoder.prepare(known.last)
            except AdapterError:
                known = known._replace(is_all=False, end=None)
            finally:
                self._newer = known
            self._fit_to_terminal()
            self._update_from_values()
            if known.end is None:
                return
            last_checked = last_checked._replace(offset=known.end - 1)
            await asyncio.sleep(NEWER_CHECK_INTERVAL_S)

    def _apply_edits(self, values: Mapping[str, str]) -> EditResult:
        """Apply the form values to the draft. The result is cached, because it is needed several times per edit."""
        if self._edit_cache is None or self._edit_cache[0] != values:
            self._edit_cache = values, self._draft.apply_edits(values)
        return self._edit_cache[1]

    def _validation_errors(self, values: Mapping[str, str]) -> dict[str, str]:
        """Return an error message for each invalid field, including a topic or partition that does not exist."""
        edited = self._apply_edits(values)
        snapshot = self._state.newest
        errors = {name: safe(message) for name, message in edited.faults.items()}
        topic = snapshot.topics.get(edited.topic)
        partition = None if edited.record is None else edited.record.partition
        if topic is None and (snapshot.knows_topics or not edited.topic):
            errors["topic"] = "this topic does not exist"
        elif topic is not None and partition is not None and partition >= topic.partition_count:
            errors["partition"] = (
                f"the topic has {topic.partition_count} partitions, 0 to {topic.partition_count - 1}"
            )
        return errors

    def _preview_lines(self, values: Mapping[str, str]) -> Sequence[Line]:
        """Return lines that describe the edits, the consumers of the target topic, and newer records with the
        same key.
        """
        edited = self._apply_edits(values)
        state = self._state
        original = self._draft.original
        readers = run_steps_sync(self._consumers.update(state.cluster_state.groups, state.problems))
        groups = [reader.name for reader in readers.for_topic(edited.topic)]
        lines = [
            *preview.difference_lines(self._draft, edited),
            *preview.consumer_warning_lines(self._draft, edited, groups, is_complete=readers.is_complete),
        ]
        has_same_key_and_partition = edited.record is None or (
            edited.record.key,
            edited.record.partition,
        ) == (
            original.key,
            original.partition,
        )
        if original.key is not None and has_same_key_and_partition and edited.topic == original.topic:
            topic = state.newest.topics.get(original.topic)
            is_compacted = topic is not None and bool(topic.settings.is_compacted)
            lines.append(preview.newer_records_line(self._newer, is_compacted=is_compacted))
        return lines

    def action_put_back(self) -> None:
        """Revert all fields to the original record."""
        for row in self._rows:
            if isinstance(row, CompactFieldRow) and not self._sending:
                row.revert()

    def action_new(self) -> None:
        """Close the form and ask for an empty one to produce a new record."""
        if not self._sending:
            self.wants_new = True
            self.dismiss(None)

    async def _produce_record(self, values: Mapping[str, str]) -> FormOutcome:
        """Produce the edited record, and return success or the error to show in the form."""
        edited = self._apply_edits(values)
        original = self._draft.original
        assert edited.record is not None
        origin = f"the console, again from {original.topic}-{original.partition} at offset {original.offset}"
        change = Produce(edited.topic, SingleRecord(edited.record), origin=origin)
        try:
            await run_on_feed(self._state.feed, lambda cluster: write(cluster, change))
        except AdapterError as error:
            return FormOutcome(False, safe(str(error)))
        self.message = produce_confirmation(edited.topic, change.tally)
        return FormOutcome(True)


def _hidden_headers_hint(text: str, height: int) -> str:
    """Return a hint if the headers need more lines than their field has, or else ""."""
    count = len(text.splitlines())
    return f"{count} headers, scroll to see all" if count > height else ""


def _field_specs(draft: ResendDraft, *, may_move: bool) -> Iterator[FieldSpec]:
    """Yield the form fields for a draft, omitting the parts that cannot be edited.

    The topic field is included only if `may_move` is true.
    """
    texts = draft.texts
    if may_move:
        yield FieldSpec("topic", "To", value=texts["topic"])
    yield FieldSpec("partition", "Partition", kind=FieldKind.INT)
    if draft.key.form is not EditFormat.FIXED:
        yield _with_note(FieldSpec("key", "Key", value=texts["key"]), draft.key)
    yield FieldSpec("headers", "Headers", value=texts["headers"], kind=FieldKind.LINES)
    if draft.value.form is not EditFormat.FIXED:
        yield _with_note(FieldSpec("value", "Value", value=texts["value"], kind=FieldKind.LINES), draft.value)


def _with_note(spec: FieldSpec, part: EditablePart) -> FieldSpec:
    """Add the part's note to its field. The note of a null part applies only until the user types."""
    note = safe(part.note)
    return replace(spec, origin=note) if part.data is None else replace(spec, hint=note)
