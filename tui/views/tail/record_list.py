"""Puts the records of a tail into its list, and keeps the reader's place while the list becomes another one."""

from __future__ import annotations

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_view import TailSnapshot
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.tail.by_schema import schemas_met
from ktui.tui.views.tail.lines import RecordLines, TailLook, nothing_yet
from ktui.tui.views.tail.list_and_record import ListAndRecord, place_of
from ktui.tui.views.tail.record_text import RecordLook
from ktui.tui.views.tail.run import EMPTY_WINDOW, identity, number_of
from ktui.tui.views.tail.search_lines import SearchLook


class RecordList:
    def __init__(self, halves: ListAndRecord, decoder: Decoder, state: ConsoleState) -> None:
        self._halves = halves
        self._lines = halves.lines
        self._decoder = decoder
        self._state = state
        self._kind: type[TailLook] = TailLook
        self.look: TailLook | None = None
        """None: the lines are to be made anew."""
        self.revision: int | None = None
        """Of the filter by which those were found that are shown."""
        self.in_full: Record | None = None
        """The one that is shown below or beside the list; None: it is to be shown anew."""

    def begin(self, *, is_search: bool) -> None:
        """Empty, for other topics."""
        self._kind = SearchLook if is_search else TailLook
        self._lines.show_anew(RecordLines(EMPTY_WINDOW, self._new_look()))

    @property
    def record_here(self) -> Record | None:
        shown, number = self._lines.shown, self._lines.cursor
        if number is None or not isinstance(shown, RecordLines):
            return None
        return shown.window.get(number)

    @property
    def record_meant(self) -> Record | None:
        """While lines are followed, keys are about the record that is shown in full, and not about a newer one."""
        is_held = self._lines.is_following and self._halves.shows_record
        return (self.in_full if is_held else None) or self.record_here

    @property
    def has_newer(self) -> bool:
        """Whether the lines that are followed have gone past the record that is shown in full."""
        here, shown = self.record_here if self._lines.is_following else None, self.in_full
        return here is not None and (shown is None or identity(here) != identity(shown))

    def show_in_full(self) -> None:
        """The one under the cursor; of those that are followed the newest."""
        record, window = self.record_here, getattr(self._lines.shown, "window", EMPTY_WINDOW)
        self.in_full, state = record, self._state
        place = place_of((self._lines.cursor or 0) - window.first + 1, len(window))
        place = "" if self._lines.is_following else place  # The list grows faster than this is written.
        self._halves.show_record(record, place, RecordLook(self._decoder, state.times), state.now())
        state.schemas_met.update(schemas_met(record, self._decoder) if record is not None else ())

    def stand_still(self, view: TailSnapshot | None) -> None:
        """On the record that keys were about."""
        record = self.record_meant if self._lines.is_following else None
        number = None if view is None or record is None else number_of(view, record)
        self._lines.follow(False)
        if number is not None:
            self._lines.go_to(number)

    @property
    def is_outdated(self) -> bool:
        look, state = self.look, self._state
        return look is not None and not look.suits(state.times, self._halves.line_width, state.now())

    def show(self, view: TailSnapshot) -> None:
        window, lines = view.window, self._lines
        look = self.look or self._new_look()
        layout = look.layout
        look.widen(window.between(window.end - max(1, lines.size.height), window.end))
        if isinstance(look, SearchLook):
            look.make_room_for(view)
        self._halves.show_heading(look.heading() if len(window) else ())
        lines.empty_text = nothing_yet(view, self._state.key("from"))
        shown = lines.shown
        if self.revision != view.filter_revision:
            self._show_another(view, look)
        elif isinstance(shown, RecordLines) and shown.look is look and layout == look.layout:
            lines.show(shown.then(window))
        else:
            lines.show(RecordLines(window, look))
        self.revision = view.filter_revision

    def _show_another(self, view: TailSnapshot, look: TailLook) -> None:
        """The place is kept: the cursor stays on its record where that is still in the list."""
        source = RecordLines(view.window, look)
        if self._lines.is_following:
            self._lines.show_anew(source)
            return
        here = self.record_here
        number = None if here is None else number_of(view, here)
        self._lines.show(source, cursor=view.window.end if number is None else number)

    def _new_look(self) -> TailLook:
        state = self._state
        self.look = self._kind(self._decoder, state.times, self._halves.line_width, state.now())
        return self.look
