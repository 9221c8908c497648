"""Runs the console with an extra task that records event loop lag.

Usage: `python loop_lag.py FILE ARGUMENT…`, where the arguments are those of `ktui`. The samples are written to FILE
on exit. SIGUSR1 triggers a full refresh, like the refresh key but without its message.
"""

from __future__ import annotations

import asyncio
import json
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from ktui.adapters.live.feed import Feed

PERIOD_S: Final = 0.004
Note = tuple[float, float]


class WatchedFeed(Feed):
    """A feed that monitors the console's event loop, on which it is started and stopped."""

    file: Path
    notes: list[Note]

    def start(self, *listeners: Any) -> None:
        self.notes = []
        # The console first starts the feed before its loop exists, and again once the loop runs.
        with suppress(RuntimeError):
            loop = asyncio.get_running_loop()
            loop.add_signal_handler(signal.SIGUSR1, self.refresh)
            self._watching = loop.create_task(_watch(self.notes))
        super().start(*listeners)

    def stop(self, limit_s: float = 1.0) -> None:
        self.file.write_text(json.dumps(self.notes))
        super().stop(limit_s)


async def _watch(notes: list[Note]) -> None:
    """Keep appending (`time.monotonic()`, lag in seconds)."""
    while True:
        due_at = time.monotonic() + PERIOD_S
        await asyncio.sleep(PERIOD_S)
        now = time.monotonic()
        notes.append((now, now - due_at))


def main() -> None:
    """Replace the feed with the monitoring feed, and run ktui."""
    WatchedFeed.file = Path(sys.argv.pop(1))
    import ktui.adapters.live.feed

    ktui.adapters.live.feed.Feed = WatchedFeed  # type: ignore[misc]
    from ktui.tui.cli import main as run

    sys.argv[0] = "ktui"
    run()


if __name__ == "__main__":
    main()
