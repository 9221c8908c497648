"""Runs blocking calls that may hang for minutes on daemon threads, which do not delay the process's exit."""

import asyncio
import contextlib
import threading
from collections.abc import Callable


def start[T](work: Callable[[], T], name: str) -> asyncio.Future[T | Exception]:
    """Run `work` on a new daemon thread, and return a future whose result is its return value or its exception.

    The default executor is avoided because its threads are joined at exit, and an unresponsive DNS server would
    exhaust them.
    """
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T | Exception] = loop.create_future()

    def deliver(outcome: T | Exception) -> None:
        if not future.done():
            future.set_result(outcome)

    def run() -> None:
        outcome: T | Exception
        try:
            outcome = work()
        except Exception as error:  # noqa: BLE001 - the caller gets it as the future's result
            outcome = error
        with contextlib.suppress(RuntimeError):  # the loop may be closed by now
            loop.call_soon_threadsafe(deliver, outcome)

    try:
        threading.Thread(target=run, name=name, daemon=True).start()
    except RuntimeError as error:  # The machine or container limits the number of threads.
        future.set_result(error)
    return future
