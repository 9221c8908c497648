"""Handling of unexpected errors, which are logged and shown as a notification while the console keeps running."""

import asyncio
import logging
import threading
from collections.abc import Callable
from typing import Any

from ktui.tui.tty import terminal
from ktui.tui.tty.installation import REPLACED_MESSAGE, was_replaced

log = logging.getLogger("ktui")

type Notifier = Callable[[str], None]


def log_unexpected_error(error: BaseException, where: str) -> str:
    """Log an unexpected error and return the message to show to the user."""
    log.error("unexpected error in %s", where, exc_info=error)
    if was_replaced():
        return REPLACED_MESSAGE
    return f"Unexpected {type(error).__name__} in {where}. See the log for details. The console is still running."


def install_error_handlers(loop: asyncio.AbstractEventLoop, notify: Notifier) -> None:
    """Install handlers for uncaught errors in asyncio tasks and threads, which would otherwise be lost.

    All such errors are logged. Task errors are also passed to `notify` as a message for the user.
    """

    def handle_loop_error(_: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Log an uncaught error from the event loop and notify the user."""
        error = context.get("exception")
        if isinstance(error, BaseException):
            notify(log_unexpected_error(error, "a background task"))
        else:
            log.error("error in the event loop: %s", context.get("message"))

    def handle_thread_error(arguments: threading.ExceptHookArgs) -> None:
        """Log an uncaught error from a thread, unless a lost terminal caused it."""
        # The thread that writes to the terminal dies when the terminal does. The heartbeat detects that.
        is_lost_terminal = isinstance(arguments.exc_value, OSError) and terminal.is_lost()
        if arguments.exc_value is not None and not is_lost_terminal:
            log_unexpected_error(
                arguments.exc_value, f"thread {arguments.thread.name if arguments.thread else '?'}"
            )

    loop.set_exception_handler(handle_loop_error)
    threading.excepthook = handle_thread_error
