"""The pane that shows a pinned tail below the current screen."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import number
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail import lines as tail_lines
from ktui.tui.views.records.tail.json_columns import JsonColumns
from ktui.tui.views.records.tail.read_options import create_decoder
from ktui.tui.views.records.tail.run import TailRun
from ktui.tui.views.records.tail.search_lines import SearchLineFormatter
from ktui.widgets.lines.segments import StatusSegment, arrange
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_middle, cut_start, text_width

_MIN_NAME_WIDTH: Final = 24
_TITLE_GAPS: Final = 10


class TailSummary:
    """A title and the newest records of a tail, taken from that tail's buffer."""

    def __init__(self, state: ConsoleState, run: TailRun) -> None:
        self._state = state
        self.run = run
        # The decoder of the Records screen changes its formats with the topic.
        self._decoder = create_decoder(state.settings, self._discard_formatter, run.spec.formats)
        self._formatter: tail_lines.TailLineFormatter | None = None

    def _discard_formatter(self) -> None:
        self._formatter = None

    def _key_hints(self, labels: Mapping[str, str]) -> Line:
        return tuple(
            run
            for name, label in labels.items()
            for run in (TextRun(f"  {self._state.key(name)}", Tone.KEY), TextRun(f" {label}", Tone.MUTED))
        )

    def title(self, keys: Mapping[str, str], width: int) -> Line:
        """Format what is tailed, how many records matched, the tail's state, and `keys`, which labels commands."""
        run = self.run
        snapshot = self.run.newest
        wanted = cut_middle(safe(tail_lines.format_filter(snapshot, run.spec.filter.text)), width // 3)
        is_masked = any(self._decoder.is_masked(run.spec.topic, part) for part in RecordPart)
        matched = "" if snapshot is None else f"{number(snapshot.counts.matched)} matched"
        state = tail_lines.state_note(snapshot, is_following=True, newer=0, key="")
        room = width - text_width(wanted) - cell_width(state) - _TITLE_GAPS
        topic = safe(run.spec.topic)
        hints = self._key_hints(keys)
        if text_width(topic) + cell_width(hints) > room:
            hints = self._key_hints({"watch-tail": keys["watch-tail"]})
        name = short_name(run.spec.topic, (), max(_MIN_NAME_WIDTH, room - cell_width(hints)), cut_start)
        segments = (
            StatusSegment((TextRun("──", Tone.RULE),)),
            StatusSegment((TextRun(name, Tone.TITLE),)),
            StatusSegment((TextRun(wanted, Tone.ACCENT),)),
            StatusSegment((TextRun("masked" * is_masked, Tone.MUTED),), rank=1),
            StatusSegment((TextRun(matched if wanted else "", Tone.MUTED),), rank=3),
            StatusSegment(state if run.failure is None else (TextRun("failed", Tone.BAD),)),
            StatusSegment(hints, rank=2, grow_right=True),
        )
        return arrange(segments, width)

    def lines(self, width: int, rows: int, *, can_open: bool) -> tuple[Line, ...]:
        """Return the newest records that fit in `rows`, and below them the tail's most important warning."""
        snapshot = self.run.newest
        notes = tail_lines.footnote_lines(snapshot, self.run.failure)
        warnings = tuple(note for note in notes if note[0].tone is Tone.WARN)[:1]
        if snapshot is None:
            return warnings
        window = snapshot.window
        self._decoder.samples = snapshot.samples
        records = window.between(window.end - (rows - len(warnings)), window.end)
        if not records:
            opening = (
                self._state.key("tail") if can_open else f"{self._state.key('show-records')} on the topic"
            )
            message = tail_lines.empty_list_message(snapshot, f"{opening}, then {self._state.key('from')}")
            return ((TextRun(message, Tone.MUTED),), *warnings)
        formatter = self._formatter_for(snapshot, width)
        formatter.widen(records)
        formatter.columns = JsonColumns()  # The pane has no row for their headings.
        return (*map(formatter.line, records), *warnings)

    def _formatter_for(self, snapshot: TailSnapshot, width: int) -> tail_lines.TailLineFormatter:
        """Return a formatter that is kept between updates, so that the columns do not jump."""
        times = self._state.times
        now = self._state.now()
        if self._formatter is None or not self._formatter.is_valid_for(times, width, now):
            kind = (
                SearchLineFormatter if is_multi_topic(snapshot.spec.topic) else tail_lines.TailLineFormatter
            )
            self._formatter = kind(self._decoder, times, width, now)
        if isinstance(self._formatter, SearchLineFormatter):
            self._formatter.widen_topic_column(snapshot)
        return self._formatter
