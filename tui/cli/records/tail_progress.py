"""What `ktui tail` says while a long search runs: first how much it is, then how far it has come."""

from __future__ import annotations

import asyncio
import shutil
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Final, Protocol

from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.tail_view import TailSnapshot
from ktui.tui.cli.exits import note, write_error
from ktui.tui.lists.search_words import estimate, how_far

_LOOK_S: Final = 0.5


class Reading(Protocol):
    """A tail or a search that runs."""

    @property
    def state(self) -> TailContext: ...

    @property
    def view(self) -> TailSnapshot: ...


class Progress:
    """On standard error. The line that is written over again is for a terminal only."""

    def __init__(self, *, is_wanted: bool) -> None:
        self._is_wanted = is_wanted
        self._is_long = False
        self._is_hidden = False
        self._shown = 0

    @asynccontextmanager
    async def of(self, reading: Reading) -> AsyncIterator[None]:
        watching = asyncio.create_task(self._watch(reading))
        try:
            yield
        finally:
            watching.cancel()
            self._show("")

    @contextmanager
    def out_of_the_way(self) -> Iterator[None]:
        """While records are written, which may go to the same terminal."""
        self._show("")
        self._is_hidden = True
        try:
            yield
        finally:
            self._is_hidden = False

    async def _watch(self, reading: Reading) -> None:
        while self._is_wanted:
            await asyncio.sleep(_LOOK_S)
            self.tell(reading.view)

    def tell(self, view: TailSnapshot) -> None:
        """Without a filter the records themselves show how far it is."""
        if self._is_hidden or view.spec.filter.takes_all:
            return
        if not self._is_long and (words := estimate(view)) is not None:
            self._is_long = True
            note(f"{words}; press ctrl+c to stop")
        if self._is_long and sys.stderr.isatty():
            far = how_far(view)
            self._show("" if far is None else f"{far}, {view.counts.matched:,} found")

    def _show(self, text: str) -> None:
        text = text[: shutil.get_terminal_size().columns - 1]
        if text or self._shown:
            write_error(f"\r{text:<{self._shown}}\r")
        self._shown = len(text)
