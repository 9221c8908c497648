"""Time-sliced rebuilding of a view's content on the UI's event loop.

Small clusters finish in the first slice, and large ones continue in the background.
"""

import asyncio
from collections.abc import Callable
from typing import Final, cast

from textual.widget import Widget

from ktui.adapters.common.steps import Steps
from ktui.tui.lists.slices import SlicedRun
from ktui.widgets.output.ordered_keys import OrderedKeysApp

_PAUSE_S: Final = 0.001
_PAUSE_AFTER_INPUT_S: Final = 0.025


class InputPriority:
    """The pause between two time slices, which lets the application finish with a key press before work resumes.

    A key passes through a dozen message queues, and would otherwise wait for a whole slice at each of them.
    """

    def __init__(self, owner: Widget) -> None:
        self._app = owner.app
        self._seen = self._input_count

    @property
    def _input_count(self) -> int:
        return self._app.inputs if isinstance(self._app, OrderedKeysApp) else 0

    async def pause(self) -> None:
        """Yield to the event loop, for longer if a key or a click has arrived since the last pause."""
        await asyncio.sleep(_PAUSE_S)
        if self._seen != self._input_count:
            self._seen = self._input_count
            await asyncio.sleep(_PAUSE_AFTER_INPUT_S)

    async def run[T](self, steps: Steps[T]) -> T:
        """Run steps to their end in time slices, and return their result."""
        run = SlicedRun(steps)
        while not run.run_slice():
            await self.pause()
        return cast(T, run.result)


class IncrementalRebuilder[T]:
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
        run = self._run
        self._run = None
        if run is not None:
            self._show(cast(T, run.result))

    async def _run_remaining_slices(self) -> None:
        """Run slices until no rebuild is running or pending, yielding to the event loop between them."""
        priority = InputPriority(self._owner)
        try:
            while self._run is not None:
                await priority.pause()
                run = self._run
                if run is not None and run.run_slice():
                    self._finish()
                    if self._is_pending:
                        self._start()
        finally:
            self._run = None
