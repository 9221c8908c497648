"""Compact form fields that leave space for the record's value and mark the user's edits."""

from __future__ import annotations

from collections import Counter
from typing import Final

from rich.text import Text
from textual.widgets.text_area import Location

from ktui.aliases import method_aliases
from ktui.widgets.forms.form_fields import FieldKind, FieldRow, FieldSpec
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.forms.typed_fields import LinesInput
from ktui.widgets.text.cells import TextRun, Tone, line
from ktui.widgets.text.fitting import text_width

_BRACKETS: Final = tuple("{}[]")
_VISIBLE_ROWS: Final = 5
_VISIBLE_COLUMNS: Final = 56
"""The number of columns that are visible without scrolling in an 80x24 terminal."""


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
            unmatched, edited = self._original_lines.copy(), set()
            for index, content in enumerate(map(_strip_trailing_comma, text.split("\n"))):
                unmatched[content] -= 1
                if unmatched[content] < 0:
                    edited.add(index)
            self._edited_cache = text, frozenset(edited)
        return self._edited_cache[1]


def _strip_trailing_comma(text: str) -> str:
    """Remove a trailing comma, so that a line does not count as edited just because a field was added after it."""
    return text.removesuffix(",")


@method_aliases(put_back="revert")
class CompactFieldRow(FieldRow):
    """A form row that takes up a line for its hint or error only while it has one."""

    DEFAULT_CSS = """
    CompactFieldRow #label { width: 11; }
    CompactFieldRow #remark { margin-left: 13; }
    """

    def __init__(self, spec: FieldSpec, placeholder: str = "") -> None:
        super().__init__(spec)
        if spec.kind is FieldKind.LINES:
            self.field = EditMarkingInput(spec.value)
        elif isinstance(self.field, LineInput):
            self.field.placeholder = placeholder

    def show_error(self, sentence: str) -> None:
        """Show or clear the validation error, and mark the label with `~` if the value was edited."""
        super().show_error(sentence)
        self._remark.display = bool(sentence or self.spec.hint)
        mark = TextRun(" ~" if self.value != self.spec.value else "", Tone.ACCENT)
        self._label.show(line(self.spec.label, mark))

    def revert(self) -> None:
        """Restore the field's original value."""
        if isinstance(self.field, EditMarkingInput):
            self.field.load_text(self.spec.value)
            self.field.go_to_first_value()
        elif isinstance(self.field, LineInput):
            self.field.value = self.spec.value
