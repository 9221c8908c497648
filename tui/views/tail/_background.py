"""The tail of the Records screen as the other screens show it: a note in the header, and a pane if it is pinned."""

from __future__ import annotations

from collections.abc import Callable

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.search.topics import is_multi_topic
from ktui.adapters.records.tail_snapshot import TailSnapshot, TailState
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.tail import lines as tail_lines
from ktui.tui.views.tail.json_columns import JsonColumns
from ktui.tui.views.tail.run import TailRun
from ktui.tui.views.tail.search_lines import SearchLineFormatter
from ktui.tui.views.view import View
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone


class TailSummary:
    """A second view of the Records screen's tail. It shares that tail's buffer and rate limit, and reads nothing."""

    def __init__(
        self, state: ConsoleState, decoder: Decoder, run: TailRun, view: View, stop: Callable[[], None]
    ) -> None:
        self._state, self._decoder, self._run = state, decoder, run
        self._view, self._stop = view, stop
        self.is_pinned = False
        self._formatter: tail_lines.TailLineFormatter | None = None

    @property
    def topic(self) -> str:
        return safe(self._run.spec.topic)

    @property
    def is_running(self) -> bool:
        """Return whether the tail is reading."""
        snapshot = self._run._newest
        has_ended = self._run._is_stopped or (snapshot is not None and snapshot.state is TailState.ENDED)
        return not has_ended and self._run.failure is None

    @property
    def is_shown(self) -> bool:
        return self._view.is_shown

    def commands(self) -> frozenset[str]:
        """Return the names of the commands that act on the tail from any screen."""
        return frozenset({"pin-tail", "stop-reading"} if self.is_running or self.is_pinned else ())

    def run_command(self, name: str) -> str:
        """Pin, unpin or stop the tail, and return a confirmation."""
        if name == "stop-reading":
            self._stop()
            return f"Stopped the tail of {self.topic}. Press {self._state.key('tail')} for its records."
        self.is_pinned = not self.is_pinned
        return f"The tail of {self.topic} is {'pinned below the other screens' if self.is_pinned else 'unpinned'}."

    def _key_hints(self) -> Line:
        keys = (("tail", "open"), ("pin-tail", "unpin"), ("stop-reading", "stop"))
        return tuple(
            run
            for name, label in (keys if self.is_running else keys[:2])
            for run in (TextRun(f"  {self._state.key(name)}", Tone.KEY), TextRun(f" {label}", Tone.MUTED))
        )

    def title(self) -> tuple[StatusSegment, ...]:
        """Return the pane's title: what is tailed, how many records matched, the tail's state and its keys."""
        run, snapshot = self._run, self._run._newest
        name = TextRun(self.topic, Tone.TITLE)
        wanted = safe(tail_lines._format_filter(snapshot, run.spec.filter.text))
        is_masked = any(self._decoder.is_masked(run.spec.topic, part) for part in RecordPart)
        matched = "" if snapshot is None else f"{number(snapshot.counts.matched)} matched"
        state = tail_lines.state_remark(snapshot, is_following=True, newer=0, key="")
        return (
            StatusSegment((name,)),
            StatusSegment((TextRun(wanted, Tone.ACCENT),)),
            StatusSegment((TextRun("masked" * is_masked, Tone.MUTED),), rank=1),
            StatusSegment((TextRun(matched if wanted else "", Tone.MUTED),), rank=3),
            StatusSegment(state if run.failure is None else (TextRun("failed", Tone.BAD),)),
            StatusSegment(self._key_hints(), rank=2, grow_right=True),
        )

    def lines(self, width: int, rows: int) -> tuple[Line, ...]:
        """Return the newest records that fit in `rows`, and below them the tail's most important warning."""
        snapshot = self._run._newest
        notes = tail_lines.footnote_lines(snapshot, self._run.failure)
        warnings = tuple(note for note in notes if note[0].tone is Tone.WARN)[:1]
        if snapshot is None:
            return warnings
        window = snapshot.window
        records = window.between(window.end - (rows - len(warnings)), window.end)
        if not records:
            message = tail_lines.empty_list_message(
                snapshot, f"{self._state.key('tail')}, then {self._state.key('from')}"
            )
            return ((TextRun(message, Tone.MUTED),), *warnings)
        formatter = self._formatter_for(snapshot, width)
        formatter.widen(records)
        formatter.columns = JsonColumns()  # The pane has no row for their headings.
        return (*map(formatter.line, records), *warnings)

    def _formatter_for(self, snapshot: TailSnapshot, width: int) -> tail_lines.TailLineFormatter:
        """Return a formatter that is kept between updates, so that the columns do not jump."""
        times, now = self._state.times, self._state.now()
        if self._formatter is None or not self._formatter.is_valid_for(times, width, now):
            kind = (
                SearchLineFormatter if is_multi_topic(snapshot.spec.topic) else tail_lines.TailLineFormatter
            )
            self._formatter = kind(self._decoder, times, width, now)
        if isinstance(self._formatter, SearchLineFormatter):
            self._formatter.widen_topic_column(snapshot)
        return self._formatter
