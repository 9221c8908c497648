"""The page that shows one record in full on top of the tail, and steps to its neighbours in the partition."""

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
from ktui.tui.views.help.view import HelpScreen
from ktui.tui.views.keys import KeyEntry
from ktui.tui.views.messages import Navigate, TaskFailed
from ktui.tui.views.records.tail.export import export_records
from ktui.tui.views.records.tail.lines import too_large_to_copy
from ktui.tui.views.records.tail.record_groups import group_lines, groups_at
from ktui.tui.views.records.tail.record_text import (
    INITIAL_VALUE_BYTES,
    MATCH_TONE,
    MAX_VALUE_BYTES,
    RecordDisplayOptions,
    ValueMode,
    explain_partition,
    record_lines,
    record_title,
    sanitise_for_clipboard,
    value_to_copy,
)
from ktui.tui.views.records.tail.run import TailRun
from ktui.tui.views.records.tail.schema_links import schema_location
from ktui.tui.views.tabs import ScreenTabs
from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.bars.key_bar import KeyBar
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import SafeModalScreen
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

MARGINS: Final = 3
"""The width taken by the scrollbar and one space on each side of the text."""
MAX_COPY_LENGTH: Final = 64 << 10
_CONTEXT_LINES: Final = 2
"""The number of lines that stay visible above a match."""


class _PageKey(NamedTuple):
    """A key of the page, with its label in the key bar and its line in the help."""

    key: str
    label: str
    help: str
    applies: bool = True


def _fit_key_hints(keys: list[KeyEntry], last: list[KeyEntry], width: int) -> list[KeyEntry]:
    """Drop key hints from the end of `keys` until they fit in `width` together with `last`, which are always kept."""
    while keys and sum(len(key) + len(title) + 3 for key, title in (*keys, *last)) - 2 > width:
        keys.pop()
    return [*keys, *last]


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
        Binding("slash", "find", "Find", show=False, id="filter"),
        Binding("n", "match(1)", "Next match", show=False, id="record.next_match"),
        Binding("N", "match(-1)", "Previous match", show=False, id="record.previous_match"),
        Binding("C", "group", "Open the group", show=False, id="related"),
        Binding("question_mark,f1", "help", "Help", show=False, id="help"),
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
        self._groups = LinesPanel(id="groups")
        self._find_bar = FilterBar()
        self._key_bar = KeyBar()
        self._match = 0
        """The index of the current match, among the lines that have one."""
        self._previous_on_change = decoder.on_change

    def compose(self) -> ComposeResult:
        yield self._header
        yield self._tabs
        yield self._title
        yield self._groups
        yield self._panel
        yield self._find_bar
        yield self._key_bar

    def _page_keys(self) -> list[_PageKey]:
        """Return the keys that work for this record, most useful first."""
        state = self._state
        has_schema = schema_location(self.record, self._decoder) is not None
        has_group = bool(groups_at(self.record, state.groups))
        is_searching = bool(self._display_options.search)
        keys = (
            _PageKey(state.key("filter"), "find", "find text in the record"),
            _PageKey("n", "next", "go to the next match; N goes to the previous one", is_searching),
            _PageKey("y", "copy", "copy the value"),
            _PageKey(state.key("related"), "group", "open the first of the listed groups", has_group),
            _PageKey("v", "schema", "open the record's schema", has_schema),
            _PageKey(state.key("produce"), "resend", "edit and resend the record", state.settings.may_change),
            _PageKey(state.key("trace"), "trace", "search other topics for this key or trace ID"),
            _PageKey("← →", "prev/next", "show the previous or next record of the partition"),
            _PageKey("tab", "pretty/text/hex", "show the value as pretty JSON, text or hex"),
            _PageKey("a", "show all", "show a long value in full"),
            _PageKey("^e", "export", "export the record to a file", not state.settings.is_for_visitor),
        )
        return [key for key in keys if key.applies]

    def action_help(self) -> None:
        """Show the keys of this page."""
        keys = (*self._page_keys(), _PageKey("esc", "back", "return to the list"))
        lines = [(TextRun(f"  {each.key:<6}", Tone.KEY), TextRun(each.help)) for each in keys]
        legend = "A group that has committed past a record may still have skipped it or failed on it."
        self.app.push_screen(
            HelpScreen((*lines, (), *wrap_line((TextRun(legend),), self.size.width - 2)), "record")
        )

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
        self._draw_groups_and_keys()

    def _draw_groups_and_keys(self) -> None:
        if (lines := group_lines(self.record, self._state.groups, self._state.now())) != self._groups.lines:
            self._groups.show(lines)
        hints = [(each.key, each.label) for each in self._page_keys()]
        last = [(self._state.key("help"), "help"), ("esc", "back")]
        self._key_bar.show(_fit_key_hints(hints, last, self.app.size.width))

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
        self._draw_title()
        self._draw_groups_and_keys()
        self._display_options = replace(self._display_options, width=max(20, self.size.width - MARGINS))
        self._panel.show(
            record_lines(self.record, self._display_options, explain_partition(self.record, self._snapshot))
        )

    def _draw_title(self) -> None:
        note: Line = (TextRun(safe(self._note), Tone.WARN),) if self._note else ()
        self._title.show([StatusSegment(record_title(self.record)), StatusSegment(note, grow_right=True)])

    def action_find(self) -> None:
        self._find_bar.open(self._display_options.search)

    @on(FilterBar.FilterChanged)
    def _keep_from_list(self, event: FilterBar.FilterChanged) -> None:
        """Keep the text from the application, which would take it for a filter of the list."""
        event.stop()

    @on(FilterBar.FilterClosed)
    def _find_submitted(self, event: FilterBar.FilterClosed) -> None:
        """Search the record, including the part of a long value that was not shown yet."""
        event.stop()
        if event.kept:
            options = self._display_options
            self._display_options = replace(options, search=event.bar.text, most_bytes=MAX_VALUE_BYTES)
            self.run_worker(self._find(), group="find", exclusive=True, exit_on_error=False)

    async def _find(self) -> None:
        await self._draw_full_value()
        self._match = 0
        self._draw_groups_and_keys()
        self.action_match(0)

    def action_match(self, step: int) -> None:
        """Scroll to the next (1), previous (-1) or current (0) line with a match."""
        lines = self._panel.lines
        matches = [number for number, line in enumerate(lines) if any(run.tone is MATCH_TONE for run in line)]
        if matches:
            self._match = (self._match + step) % len(matches)
            self._panel.scroll_to(y=max(0, matches[self._match] - _CONTEXT_LINES), animate=False)
            self._note = f"Match {self._match + 1:,} of {len(matches):,}"
        else:
            self._note = "No match in the text shown." if self._display_options.search else ""
        self._draw_title()

    def action_group(self) -> None:
        """Open the first of the listed groups."""
        if groups := groups_at(self.record, self._state.groups):
            self.app.post_message(Navigate(Location(ScreenName.GROUP, groups[0].name)))
            self.dismiss()
        else:
            self._note = "No known group consumes this partition."
            self._draw_title()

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
            self._note = too_large_to_copy(self._state.settings.is_for_visitor)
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
