"""Lets one task of a background event loop wait for the UI, while the loop's other tasks keep running."""

import asyncio
from typing import Final, Protocol
from weakref import WeakKeyDictionary

_POLL_INTERVAL_S: Final = 0.01
_MAX_POLLS: Final = 4
"""Enough to finish a frame and respond to a key."""


class _Ui(Protocol):
    is_taken: bool


UI_OF_LOOP: Final[WeakKeyDictionary[asyncio.AbstractEventLoop, _Ui]] = WeakKeyDictionary()


async def wait_for_idle_ui() -> None:
    """Wait briefly while the UI is busy. Work that started now would take turns with it for the GIL."""
    ui = UI_OF_LOOP.get(asyncio.get_running_loop())
    for _ in range(_MAX_POLLS):
        if ui is None or not ui.is_taken:
            return
        await asyncio.sleep(_POLL_INTERVAL_S)
