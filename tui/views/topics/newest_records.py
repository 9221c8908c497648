"""Reads the newest records of the selected topic for the details pane."""

from collections.abc import Callable, Sequence
from importlib import import_module
from math import inf
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.data_formats import (
    AUTO_FORMATS,
)
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.records.decoding.decoder import Decoder
lazy from ktui.adapters.records.decoding.format_sample import sample_records
lazy from ktui.adapters.records.reading.newest import RecentRecords, fetch_recent_records
lazy from ktui.tui.views.records.tail.json_columns import JsonColumns
lazy from ktui.tui.views.records.tail.lines import TailLineFormatter
lazy from ktui.tui.views.records.tail.read_options import create_decoder

SETTLE_DELAY_S: Final = 0.5
"""How long the cursor must stay on a topic before its records are read."""
PERIOD_S: Final = 5.0
PAUSE_FACTOR: Final = 30.0
"""The pause between reads as a multiple of the last read's duration, so that large batches and slow links are
polled less often.
"""
_INDENT: Final = TextRun("   ")


class NewestRecords:
    """A preview of the selected topic's newest records.

    The records are read once the cursor settles, and again only when new ones have arrived.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._changed = changed
        self._topic: Topic | None = None
        self._selected_at = inf
        self._result: RecentRecords | AdapterError | None = None
        self._decoder: Decoder | None = None
        self._reader: PeriodicReader[tuple[Topic, RecentRecords | AdapterError]] = PeriodicReader(
            state,
            owner,
            self._handle_result,
            self._fetch_records,
            period_s=PERIOD_S,
            rests=PAUSE_FACTOR,
            is_preview=True,
        )

    def choose(self, topic: Topic | None) -> None:
        """Select the topic to preview, or None for no preview. A different topic discards the loaded records."""
        if not _is_same_topic(topic, self._topic):
            self._selected_at = self._state.monotonic()
            self._result = None
            self._reader.invalidate()
        self._topic = topic

    def keep_fresh(self) -> None:
        """Read the records if they are due, provided that the cursor has settled."""
        if self._settled_topic is not None:
            self._reader.refresh_if_due()

    @property
    def _settled_topic(self) -> Topic | None:
        """Return the selected topic once the cursor has stayed on it long enough, or None until then."""
        return self._topic if self._state.monotonic() - self._selected_at >= SETTLE_DELAY_S else None

    def _handle_result(self) -> None:
        """Store the result and redraw if its topic is still selected."""
        if self._reader.error is not None or self._reader.value is None:
            return
        topic, result = self._reader.value
        if _is_same_topic(topic, self._topic) and result is not self._result:
            self._result = result
            self._changed()

    async def _fetch_records(self, cluster: LiveCluster) -> tuple[Topic, RecentRecords | AdapterError]:
        """Return the selected topic with its newest records, or with the error that the read raised.

        The reading and decoding code is imported here, on the feed's thread, so that the screen does not wait
        for it.
        """
        import_module("ktui.tui.views.records.tail.lines")
        topic = self._settled_topic
        previous = self._result
        if topic is None:
            raise AdapterError("the selection changed")
        try:
            known = None if isinstance(previous, AdapterError) else previous
            return topic, await fetch_recent_records(cluster.pool, topic, known)
        except AdapterError as error:
            return topic, error

    def lines(self, width: int, height: int) -> Sequence[Line]:
        """Return a title, column headings and the newest records, or only the newest record if `height` is 1."""
        result = self._result
        title = TextRun("Newest record" + "s" * (height > 1), Tone.MUTED)
        if result is None:
            return ((_INDENT, title),)
        if isinstance(result, AdapterError):
            return ((_INDENT, title, TextRun(f"  unavailable: {safe(str(result))}", Tone.MUTED)),)
        count = 0 if self._topic is None else self._topic.partition_count
        coverage = (
            f" from {number(count - result.left_out)} of {number(count)} partitions"
            if result.left_out
            else ""
        )
        head = (_INDENT, title, TextRun(f"{coverage}  ", Tone.MUTED))
        if not result.records:
            return ((*head, TextRun("none found", Tone.MUTED)),)

        self._decoder = self._decoder or create_decoder(self._state.settings, self._changed, AUTO_FORMATS)
        self._decoder.samples = sample_records(result.records[0].topic, result.records)
        formatter = TailLineFormatter(
            self._decoder, self._state.times, width - len(_INDENT.text), self._state.now()
        )
        records = result.records[: max(1, height - 2)]
        formatter.widen(records)
        if height == 1:
            formatter.columns = JsonColumns()  # Columns would need a line of headings.
            time_cell = TextRun(f"{formatter.format_time(records[0])}  ", Tone.MUTED)
            return ((*head, time_cell, *formatter.line(records[0])[1:]),)
        rows = (formatter.heading(), *map(formatter.line, records))
        tail_hint = (TextRun(self._state.key("show-records"), Tone.KEY), TextRun(" to tail", Tone.MUTED))
        return ((*head, *tail_hint), *((_INDENT, *row) for row in rows))


def _is_same_topic(first: Topic | None, second: Topic | None) -> bool:
    """Return whether both topics have the same name and ID, or are both None. A recreated topic is a different one."""
    return (first and (first.name, first.id)) == (second and (second.name, second.id))
