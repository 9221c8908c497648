"""Reads the newest records of the selected topic for the details pane."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from importlib import import_module
from math import inf
from typing import TYPE_CHECKING, Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.fresh_reader import FreshReader
from ktui.widgets.text.cells import Line, Run, Tone

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster
    from ktui.adapters.records.decoding.decoder import Decoder
    from ktui.adapters.records.reading.newest import Newest

REST_S: Final = 0.5
"""How long the cursor must stay on a topic before its records are read."""
PERIOD_S: Final = 5.0
RESTS: Final = 30.0
"""The pause between reads as a multiple of the last read's duration, so that large batches and slow links are
polled less often.
"""
_INDENT: Final = Run("   ")


class NewestRecords:
    """A preview of the selected topic's newest records.

    The records are read once the cursor settles, and again only when new ones have arrived.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._changed = changed
        self._topic: Topic | None = None
        self._chosen_at = inf
        self._found: Newest | AdapterError | None = None
        self._refused: dict[tuple[str, int], AuthorizationError] = {}
        """The authorization errors, by topic and refresh count. Brokers log every denial, so only a manual
        refresh retries.
        """
        self._decoder: Decoder | None = None
        self._reader: FreshReader[tuple[Topic, Newest | AdapterError]] = FreshReader(
            state, owner, self._take, self._ask, period_s=PERIOD_S, rests=RESTS
        )

    def choose(self, topic: Topic | None) -> None:
        """Select the topic to preview, or None for no preview. A different topic discards the loaded records."""
        if not _is_same(topic, self._topic):
            self._chosen_at = self._state.monotonic()
            self._found = None if topic is None else self._refused.get((topic.name, self._state.refreshes))
            self._reader.make_stale()
        self._topic = topic

    def keep_fresh(self) -> None:
        """Read the records if they are due, provided that the cursor has settled and access was not denied."""
        if (topic := self._rested_on) is not None and (
            topic.name,
            self._state.refreshes,
        ) not in self._refused:
            self._reader.keep_fresh()

    @property
    def _rested_on(self) -> Topic | None:
        """Return the selected topic once the cursor has stayed on it long enough, or None until then."""
        return self._topic if self._state.monotonic() - self._chosen_at >= REST_S else None

    def _take(self) -> None:
        """Remember a denied read, and store the result and redraw if its topic is still selected."""
        if self._reader.error is not None or self._reader.value is None:
            return
        topic, found = self._reader.value
        if isinstance(found, AuthorizationError):
            self._refused[topic.name, self._state.refreshes] = found
        if _is_same(topic, self._topic) and found is not self._found:
            self._found = found
            self._changed()

    async def _ask(self, cluster: Cluster) -> tuple[Topic, Newest | AdapterError]:
        """Return the selected topic with its newest records, or with the error that the read raised.

        The reading and decoding code is imported here, on the feed's thread, so that the screen does not wait
        for it.
        """
        from ktui.adapters.records.reading.newest import newest_records

        import_module("ktui.tui.views.tail.lines")
        topic, before = self._rested_on, self._found
        if topic is None:
            raise AdapterError("the selection changed")
        try:
            known = None if isinstance(before, AdapterError) else before
            return topic, await newest_records(cluster.pool, topic, known)
        except AdapterError as error:
            return topic, error

    def lines(self, width: int, height: int) -> Sequence[Line]:
        """Return a title, column headings and the newest records, or only the newest record if `height` is 1."""
        found, title = self._found, Run("Newest record" + "s" * (height > 1), Tone.MUTED)
        if found is None:
            return ((_INDENT, title),)
        if isinstance(found, AdapterError):
            return ((_INDENT, title, Run(f"  unavailable: {safe(str(found))}", Tone.MUTED)),)
        count = 0 if self._topic is None else self._topic.partition_count
        some = (
            f" from {number(count - found.left_out)} of {number(count)} partitions" if found.left_out else ""
        )
        head = (_INDENT, title, Run(f"{some}  ", Tone.MUTED))
        if not found.records:
            return ((*head, Run("none found", Tone.MUTED)),)
        from ktui.tui.views.tail.json_columns import JsonColumns
        from ktui.tui.views.tail.lines import TailLook
        from ktui.tui.views.tail.reading import decoder_of

        self._decoder = self._decoder or decoder_of(self._state.settings, self._changed)
        look = TailLook(self._decoder, self._state.times, width - len(_INDENT.text), self._state.now())
        records = found.records[: max(1, height - 2)]
        look.widen(records)
        if height == 1:
            look.columns = JsonColumns()  # Columns would need a line of headings.
            at = Run(f"{look.time_of(records[0])}  ", Tone.MUTED)
            return ((*head, at, *look.line(records[0])[1:]),)
        rows = (look.heading(), *map(look.line, records))
        reads_on = (Run(self._state.key("tail-here"), Tone.KEY), Run(" to tail", Tone.MUTED))
        return ((*head, *reads_on), *((_INDENT, *row) for row in rows))


def _is_same(one: Topic | None, other: Topic | None) -> bool:
    """Return whether both topics have the same name and ID, or are both None. A recreated topic is a different one."""
    return (one and (one.name, one.id)) == (other and (other.name, other.id))
