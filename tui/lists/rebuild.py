"""Time-sliced rebuilding of a view's content on the UI's event loop.

Small clusters finish in the first slice, and large ones continue in the background.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Generic, TypeVar, cast

from textual.widget import Widget

from ktui.aliases import method_aliases
from ktui.tui.lists.slices import SlicedRun, Steps

T = TypeVar("T")


@method_aliases(ask="request")
class IncrementalRebuilder(Generic[T]):
    """A runner that recomputes a view's content in time slices and displays the result.

    `make` returns the steps for the current state, and `show` receives the result. Repeated requests are
    coalesced.
    """

    def __init__(self, owner: Widget, make: Callable[[], Steps[T]], show: Callable[[T], None]) -> None:
        self._owner = owner
        self._make = make
        self._show = show
        self._run: SlicedRun | None = None
        self._is_pending = False

    @property
    def is_running(self) -> bool:
        return self._run is not None

    def request(self, *, from_start: bool = False) -> None:
        """Request a rebuild with the newest data.

        A rebuild in progress finishes first, unless `from_start` is set because its result is no longer wanted.
        """
        if self._run is not None and not from_start:
            self._is_pending = True
            return
        is_working = self._run is not None
        if self._start() and not is_working:
            self._owner.run_worker(self._run_remaining_slices(), group="rebuild", exit_on_error=False)

    def _start(self) -> bool:
        """Start a new rebuild, run its first slice and return whether more work remains."""
        self._is_pending = False
        self._run = SlicedRun(self._make())
        if not self._run.run_slice():
            return True
        self._finish()
        return False

    def _finish(self) -> None:
        """End the current rebuild and display its result."""
        run, self._run = self._run, None
        if run is not None:
            self._show(cast(T, run.result))

    async def _run_remaining_slices(self) -> None:
        """Run slices until no rebuild is running or pending, yielding to the event loop between them."""
        try:
            while self._run is not None:
                await asyncio.sleep(0)
                run = self._run
                if run is not None and run.run_slice():
                    self._finish()
                    if self._is_pending:
                        self._start()
        finally:
            self._run = None
