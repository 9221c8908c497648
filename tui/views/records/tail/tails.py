"""The console's two tails: the one on the Records screen, and the pinned one.

They share one reader until Records shows something else. The pin then keeps that reader, so it loses no record.
"""

from collections.abc import Callable
from dataclasses import replace

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.background import TailSummary
from ktui.tui.views.records.tail.run import TailRun
from ktui.tui.views.view import View
from ktui.widgets.text.cells import Line


class ConsoleTails:
    """The owner of at most two readers, which divide one rate limit. `on_stop` reports a stop from another screen."""

    def __init__(self, state: ConsoleState, records: View, on_stop: Callable[[], None]) -> None:
        self._state = state
        self._records = records
        self._on_stop = on_stop
        self.current: TailRun | None = None
        """The reader of the Records screen."""
        self._pin: TailSummary | None = None

    @property
    def is_pinned(self) -> bool:
        return self._pin is not None

    @property
    def is_shared(self) -> bool:
        """Return whether the Records screen has the pinned tail."""
        return self._pin is not None and self._pin.run is self.current

    @property
    def runs(self) -> tuple[TailRun, ...]:
        """Return each reader once, starting with the pin's."""
        runs = (None if self._pin is None else self._pin.run, self.current)
        return tuple(run for run in dict.fromkeys(runs) if run is not None)

    def open(self, spec: TailSpec, start: Callable[[TailSpec], TailRun], *, is_restart: bool) -> None:
        """Give the Records screen a reader for `spec`. Restarting the pinned tail also restarts the pin."""
        if self.current is not None and (is_restart or not self.is_shared):
            self.current.stop()
        if self._pin is None:
            self.current = start(spec)
        elif is_restart and self.is_shared:
            self.current = start(spec)
            self._pin = TailSummary(self._state, self.current)
        else:
            pinned = self._pin.run
            spec = replace(spec, bytes_per_s=pinned.spec.bytes_per_s)
            self.current = pinned if pinned.is_reading and _reads_same(spec, pinned.spec) else start(spec)
        self.divide_rate_limit()

    def stop_current(self) -> None:
        """Stop the reader of the Records screen, and end the pin if it is the same tail."""
        if self.is_shared:
            self._pin = None
        if self.current is not None:
            self.current.stop()

    def set_rate_limit(self, bytes_per_s: int | None) -> None:
        """Set the limit for all readers together, or remove it with None."""
        for run in self.runs:
            run.update_spec(replace(run.spec, bytes_per_s=bytes_per_s))

    def divide_rate_limit(self) -> None:
        """Give each reader that is still reading an equal part of the rate limit."""
        reading = [run for run in self.runs if run.is_reading]
        for run in reading:
            run.share_rate_limit(len(reading))

    def background_topics(self) -> tuple[str, ...]:
        """Return the topic of each running tail, except the one that fills the screen."""
        shown = self.current if self._records.is_shown else None
        return tuple(safe(run.spec.topic) for run in self.runs if run.is_reading and run is not shown)

    def commands(self) -> frozenset[str]:
        """Return the names of the commands that act on a tail from the current screen."""
        if self._records.is_shown and self.is_pinned and not self.is_shared:
            # A stop that was meant for a search that has just finished must not end the pin.
            return frozenset({"watch-tail"})
        is_reading = self.current is not None and self.current.is_reading
        return frozenset({"watch-tail", "stop-search"} if is_reading or self.is_pinned else ())

    @property
    def pin_label(self) -> str:
        """Return what the `watch-tail` command would do."""
        return "unpin" if self._would_unpin else "replace pin" if self.is_pinned else "pin"

    @property
    def _would_unpin(self) -> bool:
        return self.is_shared or (self.is_pinned and not self._records.is_shown)

    def run_command(self, name: str) -> str:
        """Pin, unpin or stop a tail, and return a confirmation. Of two tails, the visible pin is stopped first."""
        assert self.current is not None
        first = self.runs[0]
        would_unpin = self._would_unpin
        topic = safe(first.spec.topic)
        self._pin = None
        if first is not self.current:
            first.stop()
        if name == "stop-search":
            if first is not self.current:
                return f"Stopped the pinned tail of {topic}."
            first.stop()
            self._on_stop()
            return f"Stopped the tail of {topic}. Press {self._state.key('tail')} for its records."
        if would_unpin:
            return f"The tail of {topic} is unpinned."
        self._pin = TailSummary(self._state, self.current)
        return f"The tail of {safe(self.current.spec.topic)} is pinned below the other screens."

    @property
    def has_pane(self) -> bool:
        """Return whether there is a pinned tail that does not already fill the screen."""
        return self.is_pinned and not (self.is_shared and self._records.is_shown)

    def pane(self, width: int, rows: int) -> tuple[Line, ...]:
        """Return the pin's title and up to `rows` more lines."""
        if self._pin is None:
            return ()
        keys = {"tail": "open"} if self.is_shared else {}
        keys["watch-tail"] = self.pin_label
        if self._pin.run.is_reading and not self._records.is_shown:
            keys["stop-search"] = "stop"
        return (self._pin.title(keys, width), *self._pin.lines(width, rows, can_open=self.is_shared))


def _reads_same(spec: TailSpec, other: TailSpec) -> bool:
    return spec.filter.text == other.filter.text and replace(spec, filter=other.filter) == other
