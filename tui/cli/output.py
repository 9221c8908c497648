"""Standard output for streaming commands. A slow reader blocks nothing else, and a closed pipe ends the command."""

import asyncio
import os
import select
import stat
import sys
from collections.abc import Iterable
from functools import partial
from typing import Final

from ktui.adapters.common import daemon_thread

POLL_INTERVAL_S: Final = 0.5
_STDOUT_FD: Final = 1


class AsyncStdout:
    """An asynchronous writer for standard output.

    It writes to a pipe or a terminal in a daemon thread, so that a signal can end the program even while the reader
    is stuck.
    """

    async def write(self, lines: Iterable[str]) -> None:
        """Write the lines. Raises BrokenPipeError if the reader has closed the pipe."""
        text = "".join(f"{line}\n" for line in lines)
        await self.write_bytes(text.encode(sys.stdout.encoding, "backslashreplace"))

    async def write_bytes(self, data: bytes) -> None:
        """Write raw bytes. Raises BrokenPipeError if the reader has closed the pipe."""
        if stat.S_ISREG(os.fstat(_STDOUT_FD).st_mode):  # A file has no reader to wait for.
            _write_all(data)
            await asyncio.sleep(0)
            return
        outcome = await daemon_thread.start(partial(_write_all, data), "standard output")
        if isinstance(outcome, Exception):
            raise outcome

    async def wait_closed(self) -> None:
        """Wait until the reader closes the pipe, even if there is nothing to write."""
        while True:
            if not has_reader():
                return
            await asyncio.sleep(POLL_INTERVAL_S)


def has_reader() -> bool:
    """Return whether standard output still has a reader. Assumes that it does if this cannot be determined."""
    try:
        fd = sys.stdout.fileno()
        if not (stat.S_ISFIFO(os.fstat(fd).st_mode) or stat.S_ISSOCK(os.fstat(fd).st_mode)):
            return True
    except OSError, ValueError:
        return True
    poll = select.poll()
    poll.register(fd, select.POLLHUP)  # macOS reports only the requested events.
    return not any(state & (select.POLLERR | select.POLLHUP) for _, state in poll.poll(0))


def _write_all(data: bytes) -> None:
    """Write all of the data to standard output, blocking if necessary."""
    view = memoryview(data)
    while view:
        view = view[os.write(_STDOUT_FD, view) :]
