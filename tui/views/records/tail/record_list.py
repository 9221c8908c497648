"""Fills the record list from tail snapshots, and keeps the cursor's position when the list is replaced."""

from contextlib import suppress

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.query_spec import RecordField
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.records.tail.key_history import has_every_record_of_its_keys, key_changes
from ktui.tui.views.records.tail.lines import RecordLines, TailLineFormatter, empty_list_message
from ktui.tui.views.records.tail.record_text import RecordDisplayOptions
from ktui.tui.views.records.tail.row_fields import complete_fields, fields_in_filter
from ktui.tui.views.records.tail.run import EMPTY_WINDOW, find_line_number, record_identity
from ktui.tui.views.records.tail.schema_links import decoded_schemas
from ktui.tui.views.records.tail.search_lines import SearchLineFormatter
from ktui.tui.views.records.tail.split_pane import ListAndRecord, format_position

_COMPLETION_RECORDS = 50
"""The number of records around the cursor whose fields are offered as completions."""


class RecordList:
    """A controller that shows tail snapshots in the record list and keeps the record pane in step with the cursor."""

    def __init__(self, halves: ListAndRecord, decoder: Decoder, state: ConsoleState) -> None:
        self._panes = halves
        self._lines = halves.lines
        self._decoder = decoder
        self._state = state
        self._formatter_class: type[TailLineFormatter] = TailLineFormatter
        self.formatter: TailLineFormatter | None = None
        """The current line formatter, or None if the lines must be formatted again."""
        self.revision: int | None = None
        """The revision of the filter that produced the displayed records."""
        self.in_full: Record | None = None
        """The record in the record pane, or None if the pane must be redrawn."""
        self._pane_number: int | None = None
        """The line number that this record had when it was shown."""
        self._shows_tombstone = False
        self._is_unbroken = False
        """Whether the list has every record of its keys, from the first one listed."""

    def reset(self, *, is_search: bool) -> None:
        """Clear the list for a new topic or for a search of several topics."""
        self._formatter_class = SearchLineFormatter if is_search else TailLineFormatter
        self._lines.empty_text = "Reading…"  # The last tail's text would be painted at once.
        self._lines.restart_with(RecordLines(EMPTY_WINDOW, self._reset_formatter()))

    @property
    def cursor_record(self) -> Record | None:
        """Return the record under the cursor, or None if there is none."""
        shown = self._lines.shown
        number = self._lines.cursor
        if number is None or not isinstance(shown, RecordLines):
            return None
        return shown.window.get(number)

    @property
    def selected_record(self) -> Record | None:
        """Return the record that commands act on.

        While following, this is the record in the record pane, even if newer ones have arrived.
        """
        is_held = self._lines.is_following and self._panes.shows_record
        return (self.in_full if is_held else None) or self.cursor_record

    @property
    def has_newer(self) -> bool:
        """Return whether the list is following and has moved past the record in the record pane."""
        current = self.cursor_record if self._lines.is_following else None
        shown = self.in_full
        return current is not None and (shown is None or record_identity(current) != record_identity(shown))

    @property
    def is_pane_outdated(self) -> bool:
        """Return whether the record pane must be redrawn. A topic's configs can arrive after its records."""
        return self.has_newer or self._shows_tombstone != self._is_tombstone(self.in_full)

    def _is_tombstone(self, record: Record | None) -> bool:
        if record is None or record.key is None or record.value is not None:
            return False
        topic = self._state.snapshot.topics.get(record.topic)
        return topic is not None and bool(topic.settings.is_compacted)

    def update_record_pane(self) -> None:
        """Show the record under the cursor in the record pane. While following, that is the newest record."""
        record = self.cursor_record
        shown = self._lines.shown
        window = shown.window if isinstance(shown, RecordLines) else EMPTY_WINDOW
        self.in_full = record
        self._pane_number = self._lines.cursor
        state = self._state
        position = format_position((self._lines.cursor or 0) - window.first + 1, len(window))
        # The list grows faster than the position is redrawn.
        position = "" if self._lines.is_following else position
        self._shows_tombstone = self._is_tombstone(record)
        options = RecordDisplayOptions(self._decoder, state.times, is_tombstone=self._shows_tombstone)
        changes = None
        if self._pane_number is not None and self._panes.shows_record:
            changes = key_changes(window, self._pane_number, self._decoder, is_unbroken=self._is_unbroken)
        self._panes.show_record(record, position, options, state.now(), changes)
        state.schemas_met.update(decoded_schemas(record, self._decoder) if record is not None else ())

    def freeze_columns(self) -> None:
        """Keep the current columns until the filter changes."""
        if self.formatter is not None:
            self.formatter.are_columns_frozen = True

    def complete_fields(self, typed: str) -> list[str]:
        """Complete a list of fields from the records around the cursor."""
        shown = self._lines.shown
        window = shown.window if isinstance(shown, RecordLines) else EMPTY_WINDOW
        end = min(window.end, (self._lines.cursor or 0) + _COMPLETION_RECORDS // 2)
        return complete_fields(typed, window.between(end - _COMPLETION_RECORDS, end), self._decoder)

    def _chosen_fields(self, topic: str) -> tuple[RecordField, ...]:
        """Return the columns that the user has chosen for a topic. A saved choice that is invalid counts as none."""
        with suppress(ValueError):
            if text := self._state.memory.fields_for(topic):
                return parse_fields(text)
        return ()

    def _fit_columns(self, formatter: TailLineFormatter, view: TailSnapshot) -> None:
        """Fit the columns to the newest records. Another filter or choice of fields starts them over."""
        chosen = self._chosen_fields(view.spec.topic)
        if self.revision != view.filter_revision or chosen != formatter.chosen_fields:
            formatter.chosen_fields = chosen
            formatter.are_columns_frozen = False
        formatter.filter_fields = fields_in_filter(view.spec.filter)
        if isinstance(formatter, SearchLineFormatter):
            formatter.widen_topic_column(view)
        window = view.window
        height = self._lines.size.height
        formatter.widen(window.between(window.end - max(1, height), window.end))
        formatter.are_columns_frozen |= 0 < height <= len(window)

    def stop_following(self, view: TailSnapshot | None) -> None:
        """Stop following new records, and put the cursor on the selected record."""
        record = self.selected_record if self._lines.is_following else None
        number = None if view is None or record is None else self._line_of(record, view)
        self._lines.follow(False)
        if number is not None:
            self._lines.go_to(number)

    def _line_of(self, record: Record, view: TailSnapshot) -> int | None:
        """Return the selected record's line number. Searching a full window would delay the key noticeably."""
        number = self._pane_number if record is self.in_full else self._lines.cursor
        if number is None or number < view.window.first:
            return None
        return number if view.window.get(number) == record else find_line_number(view, record)

    @property
    def is_outdated(self) -> bool:
        """Return whether the lines must be formatted again because the width, time settings or date changed."""
        formatter = self.formatter
        state = self._state
        return formatter is not None and not formatter.is_valid_for(
            state.times, self._panes.line_width, state.now()
        )

    def show(self, view: TailSnapshot) -> None:
        """Show the records of a tail snapshot, reusing the formatted lines if the filter and layout are unchanged."""
        window = view.window
        lines = self._lines
        formatter = self.formatter or self._reset_formatter()
        layout = formatter.layout if self._decoder.samples == view.samples else None
        self._decoder.samples = view.samples
        self._fit_columns(formatter, view)
        if (is_unbroken := has_every_record_of_its_keys(view)) != self._is_unbroken:
            self._is_unbroken = is_unbroken
            self.in_full = None
        self._panes.show_heading(formatter.heading() if len(window) else ())
        lines.empty_text = empty_list_message(view, self._state.key("from"))
        shown = lines.shown
        if self.revision != view.filter_revision:
            self._replace_list(view, formatter)
        elif isinstance(shown, RecordLines) and shown.formatter is formatter and layout == formatter.layout:
            lines.show(shown.with_window(window))
        else:
            lines.show(RecordLines(window, formatter))
        self.revision = view.filter_revision

    def _replace_list(self, snapshot: TailSnapshot, formatter: TailLineFormatter) -> None:
        """Show the results of a new filter, keeping the cursor on its record if that record is still listed."""
        source = RecordLines(snapshot.window, formatter)
        # The results of a search arrive oldest first, so a cursor in an empty list would stay on the oldest.
        if self._lines.is_following or not len(snapshot.window):
            self._lines.restart_with(source)
            return
        current = self.cursor_record
        number = None if current is None else find_line_number(snapshot, current)
        self._lines.show(source, cursor=snapshot.window.end if number is None else number)

    def _reset_formatter(self) -> TailLineFormatter:
        """Create, store and return a line formatter for the current width and time."""
        state = self._state
        self.formatter = self._formatter_class(
            self._decoder, state.times, self._panes.line_width, state.now()
        )
        return self.formatter
