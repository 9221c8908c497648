"""The page that shows one record in full on top of the tail, and steps to its neighbours in the partition."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import ClassVar, Final, NamedTuple

from textual import on
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.worker import Worker, WorkerState

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.decoding.decoder import MAX_DECODE_BYTES, Decoder
from ktui.adapters.records.decoding.formats import MAX_WHOLE_BYTES
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.screens import NUMBERED
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.header import header_segments
from ktui.tui.text.sanitise import safe
from ktui.tui.views.keys import KeyEntry
from ktui.tui.views.messages import Navigate, TaskFailed
from ktui.tui.views.tabs import ScreenTabs
from ktui.tui.views.tail.export import export_records
from ktui.tui.views.tail.record_text import (
    INITIAL_VALUE_BYTES,
    MAX_VALUE_BYTES,
    RecordDisplayOptions,
    ValueMode,
    explain_partition,
    record_lines,
    record_title,
    sanitise_for_clipboard,
    value_to_copy,
)
from ktui.tui.views.tail.run import TailRun
from ktui.tui.views.tail.schema_links import schema_location
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import SafeModalScreen
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone

MARGINS: Final = 3
"""The width taken by the scrollbar and one space on each side of the text."""
MAX_COPY_LENGTH: Final = 64 << 10
KEYS: Final = (
    ("tab", "pretty/text/hex"), ("← →", "prev/next"), ("a", "show all"), ("y", "copy"), ("^e", "export"),
    ("esc", "back"),
)  # fmt: skip


def _fit_key_hints(keys: list[KeyEntry], last: KeyEntry, width: int) -> list[KeyEntry]:
    """Drop key hints from the end of `keys` until they fit in `width` together with `last`, which is always kept."""
    while keys and sum(len(key) + len(title) + 3 for key, title in (*keys, last)) - 2 > width:
        keys.pop()
    return [*keys, last]


class RecordCommand(NamedTuple):
    """A command that was invoked on a record's page, for the record list to run on that record."""

    name: str
    record: Record


class RecordScreen(SafeModalScreen[RecordCommand | None]):
    """A screen that shows one record in full. It is dismissed with a `RecordCommand` to run, or with None."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,q,enter", "dismiss", "Back", show=False, id="record.close"),
        Binding("tab", "mode", "Next format", show=False, priority=True, id="record.mode"),
        Binding("left,h,left_square_bracket", "neighbour(-1)", "Previous", show=False, id="record.before"),
        Binding("right,l,right_square_bracket", "neighbour(1)", "Next", show=False, id="record.after"),
        Binding("a", "all", "Show all", show=False, id="record.all"),
        Binding("y", "copy", "Copy", show=False, id="record.copy"),
        Binding("ctrl+e", "export", "Export", show=False, id="record.export"),
        Binding("v", "schema", "Schema", show=False, id="record.schema"),
        Binding("P", "leave_for('produce')", "Resend", show=False, id="produce"),
        Binding("F", "leave_for('trace')", "Trace", show=False, id="trace"),
        Binding("colon", "leave_for('cmd')", "Command", show=False, id="cmd"),
    ]

    def __init__(
        self, state: ConsoleState, decoder: Decoder, run: TailRun, record: Record, view: TailSnapshot | None
    ) -> None:
        super().__init__()
        self._state = state
        self._decoder = decoder
        self._run = run
        self._snapshot = view
        self.record = record
        self._display_options = RecordDisplayOptions(decoder, state.times)
        self._note = ""
        self._header = StatusLine(id="header")
        self._tabs = ScreenTabs()
        self._title = StatusLine(classes="title")
        self._panel = LinesPanel(focusable=True)
        self._previous_on_change = decoder.on_change

    def compose(self) -> ComposeResult:
        yield self._header
        yield self._tabs
        yield self._title
        yield self._panel
        has_schema = schema_location(self.record, self._decoder) is not None
        more = [("v", "schema")] if has_schema else []
        if self._state.settings.may_change:
            more.append((self._state.key("produce"), "resend"))
        more.append((self._state.key("trace"), "trace"))
        rest = [key for key in KEYS[2:-1] if "export" not in key or not self._state.settings.is_for_visitor]
        yield KeyBar(_fit_key_hints([*KEYS[:2], *more, *rest], KEYS[-1], self.app.size.width))

    def on_mount(self) -> None:
        self._decoder.on_change = self._schema_loaded
        self._decoder.max_bytes = MAX_WHOLE_BYTES
        self._panel.focus()
        self._update_header()
        self.set_interval(1.0, self._update_header)
        self._draw_record()
        if self.record.cut:
            self._start_fetch(0)

    def _update_header(self) -> None:
        """Refresh the status header and the screen tabs, so that cluster problems stay visible while a record
        is open.
        """
        self._header.show(
            header_segments(self._state.snapshot, self._state.header_context(self.app.size.width))
        )
        self._tabs.update_tabs(
            self._state, {screen.name for screen in NUMBERED}, (Location(ScreenName.TAIL),)
        )

    @on(ScreenTabs.Chosen)
    def _close_for_tab(self) -> None:
        """Close this screen when a screen tab is chosen. The application handles the navigation."""
        self.dismiss()

    def on_unmount(self) -> None:
        self._decoder.on_change = self._previous_on_change
        self._decoder.max_bytes = MAX_DECODE_BYTES

    def _schema_loaded(self) -> None:
        """Notify the decoder's previous listener, and redraw the record with the newly loaded schema."""
        self._previous_on_change()
        self._draw_record()

    def on_resize(self) -> None:
        self._draw_record()

    def _draw_record(self) -> None:
        """Draw the title and the record at the current width."""
        note: Line = (TextRun(safe(self._note), Tone.WARN),) if self._note else ()
        self._title.show([StatusSegment(record_title(self.record)), StatusSegment(note, grow_right=True)])
        self._display_options = replace(self._display_options, width=max(20, self.size.width - MARGINS))
        self._panel.show(
            record_lines(self.record, self._display_options, explain_partition(self.record, self._snapshot))
        )

    def action_mode(self) -> None:
        """Switch to the next display mode of the value, skipping hex if the raw bytes cannot be shown."""
        modes = list(ValueMode)
        next_mode = modes[(modes.index(self._display_options.mode) + 1) % len(modes)]
        if next_mode is ValueMode.HEX and not self._display_options.decode_value(self.record).shows_bytes:
            next_mode = ValueMode.PRETTY
        self._display_options = replace(self._display_options, mode=next_mode)
        self._draw_record()

    def action_all(self) -> None:
        """Show the value up to the maximum size. It is formatted in a thread, because it may be long."""
        self._display_options = replace(self._display_options, most_bytes=MAX_VALUE_BYTES)
        self.run_worker(self._draw_full_value(), group="record", exclusive=True, exit_on_error=False)

    async def _draw_full_value(self) -> None:
        """Format the record in a thread and show it, unless the record or the display options changed meanwhile."""
        record = self.record
        options = self._display_options
        await self._decoder.prepare([record])  # Schemas cannot be fetched from the thread.
        lines = await asyncio.to_thread(
            record_lines, record, options, explain_partition(record, self._snapshot)
        )
        if (record, options) == (self.record, self._display_options):
            self._panel.show(lines)

    def action_neighbour(self, step: int) -> None:
        """Show the previous (-1) or next (1) record in the partition."""
        self._start_fetch(step)

    def _start_fetch(self, step: int) -> None:
        """Fetch the record at the relative position `step` in a worker."""
        self.run_worker(self._fetch_and_show(step), group="record", exclusive=True, exit_on_error=False)

    async def _fetch_and_show(self, step: int) -> None:
        """Fetch and show the previous (-1) or next (1) record in the partition, or the current one untruncated (0)."""
        current = self.record
        found = await self._run.fetch_around(current, before=int(step < 0), after=int(step > 0))
        matching = [
            record
            for record in found
            if (record.offset > current.offset) - (record.offset < current.offset) == step
        ]
        if not matching:
            self._note = {
                -1: "No earlier record in this partition.",
                1: "No later record in this partition.",
            }.get(step, "This record no longer exists.")
        else:
            self._note = ""
            self.record = matching[0]
            if step:
                self._display_options = replace(self._display_options, most_bytes=INITIAL_VALUE_BYTES)
                self._panel.scroll_to(y=0, animate=False)
        self._draw_record()

    def on_worker_state_changed(self, event: Worker.StateChanged) -> None:
        """Report the error of a worker that failed to fetch, format or export a record."""
        error = event.worker.error
        if event.state is not WorkerState.ERROR or error is None:
            return
        if isinstance(error, AdapterError | TimeoutError):
            self._note = str(error) or "Timed out reading the record."
            self._draw_record()
        else:
            self.post_message(TaskFailed(error))

    def action_copy(self) -> None:
        """Copy the value to the clipboard, unless it is too large."""
        text = value_to_copy(self.record, self._display_options)
        if self.record.cut or len(text) > MAX_COPY_LENGTH:
            self._note = "Too large to copy. Press ctrl+e to export it."
        else:
            self.app.copy_to_clipboard(sanitise_for_clipboard(text))
            self._note = "Value copied."
        self._draw_record()

    def action_schema(self) -> None:
        """Open the record's schema on the Schemas screen."""
        location = schema_location(self.record, self._decoder)
        if location is None:
            self._note = "This record has no schema ID."
            self._draw_record()
        else:
            self.app.post_message(Navigate(location))
            self.dismiss()

    def action_leave_for(self, name: str) -> None:
        """Close this screen and have the record list run the named command on this record."""
        self.dismiss(RecordCommand(name, self.record))

    def action_export(self) -> None:
        self.run_worker(self._export(), group="export", exclusive=True, exit_on_error=False)

    async def _export(self) -> None:
        """Export the record to a file, after fetching it in full if it was truncated."""
        record = self.record
        if record.cut:
            found = await self._run.fetch_around(record)
            record = found[0] if found else record
        name = f"{record.topic}-{record.partition}-{record.offset}"
        self._note = await export_records([record], name, self._decoder, self._state.now())
        self._draw_record()
