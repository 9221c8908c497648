"""Reports the progress of a long `ktui tail` search: first an estimate of its size, then how much has been read."""

from __future__ import annotations

import asyncio
import shutil
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Final, Protocol

from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.tail_view import TailSnapshot
from ktui.aliases import method_aliases
from ktui.tui.cli.exits import print_note, write_error
from ktui.tui.lists.search_words import describe_search_estimate, describe_search_progress

_POLL_INTERVAL_S: Final = 0.5


class ActiveTail(Protocol):
    """A running tail or multi-topic search."""

    @property
    def state(self) -> TailContext:
        """Return the tail's mutable state."""

    @property
    def view(self) -> TailSnapshot:
        """Return the tail's latest snapshot."""


@method_aliases(of="track", out_of_the_way="hidden", tell="update")
class SearchProgress:
    """A progress display for long searches on standard error. The line that updates in place appears only on a
    terminal.
    """

    def __init__(self, *, is_wanted: bool) -> None:
        self._is_enabled = is_wanted
        self._is_long = False
        self._is_hidden = False
        self._line_length = 0

    @asynccontextmanager
    async def track(self, reading: ActiveTail) -> AsyncIterator[None]:
        """Show the progress of the tail while the block runs."""
        poll_task = asyncio.create_task(self._poll(reading))
        try:
            yield
        finally:
            poll_task.cancel()
            self._overwrite_line("")

    @contextmanager
    def hidden(self) -> Iterator[None]:
        """Hide the progress line while the block prints records, which may go to the same terminal."""
        self._overwrite_line("")
        self._is_hidden = True
        try:
            yield
        finally:
            self._is_hidden = False

    async def _poll(self, reading: ActiveTail) -> None:
        """Update the display periodically, if it is enabled."""
        while self._is_enabled:
            await asyncio.sleep(_POLL_INTERVAL_S)
            self.update(reading.view)

    def update(self, view: TailSnapshot) -> None:
        """Update the display from a snapshot. Without a filter nothing is shown, because the records themselves
        show progress.
        """
        if self._is_hidden or view.spec.filter.matches_all:
            return
        if not self._is_long and (estimate_text := describe_search_estimate(view)) is not None:
            self._is_long = True
            print_note(f"{estimate_text}; press ctrl+c to stop")
        if self._is_long and sys.stderr.isatty():
            progress_text = describe_search_progress(view)
            self._overwrite_line(
                "" if progress_text is None else f"{progress_text}, {view.counts.matched:,} found"
            )

    def _overwrite_line(self, text: str) -> None:
        """Replace the progress line with the text. An empty text clears the line."""
        text = text[: shutil.get_terminal_size().columns - 1]
        if text or self._line_length:
            write_error(f"\r{text:<{self._line_length}}\r")
        self._line_length = len(text)
