"""Turns errors and signals into a message and an exit code."""

import contextlib
import errno
import os
import signal
import sys
from collections.abc import Awaitable, Callable, Coroutine
from enum import IntEnum
from typing import Any, Final, NoReturn
lazy import asyncio

from ktui.adapters.common.errors import (
    AdapterError,
    GuardError,
    NothingToDoError,
    NotSupportedError,
    RequestError,
    TopicRecreatedError,
    UnknownOutcomeError,
    WrongClusterError,
)
from ktui.adapters.common.partial_files import remove_partial_files
from ktui.adapters.common.running_work import take_interruptions
from ktui.adapters.live.advice import with_advice
from ktui.tui.cli.ending import ON_END
from ktui.tui.cli.fitting.width import fit_text
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.installation import REPLACED_MESSAGE, was_replaced
lazy from ktui.adapters.live.metadata_notes import MetadataNotes, collecting
lazy from ktui.tui.cli.missing_names import suggestion_for
lazy from ktui.tui.tty.crash import report_crash

_SIGNAL_EXIT_BASE: Final = 128


class ExitCode(IntEnum):
    """The exit codes that scripts rely on. After a signal, the code is 128 plus the signal number."""

    DONE = 0
    UNHEALTHY = 1
    REFUSED = 1
    NO_CONNECTION = 2
    INCOMPLETE = 2
    GUARDED = 3
    UNKNOWN = 4


class SignalError(Exception):
    """Raised when a signal interrupts the command."""

    def __init__(self, number: int) -> None:
        super().__init__(signal.Signals(number).name)
        self.code = _SIGNAL_EXIT_BASE + number


def exit_code_for(error: BaseException) -> int:
    """Return the exit code for an error that ends a command."""
    match error:
        case SignalError():
            return error.code
        case NothingToDoError():
            return ExitCode.DONE
        case UnknownOutcomeError():
            return ExitCode.UNKNOWN
        case GuardError():
            return ExitCode.GUARDED
        case WrongClusterError():
            return ExitCode.GUARDED
        case TopicRecreatedError() | RequestError(name="CHANGED_MEANWHILE"):  # The plan is outdated.
            return ExitCode.GUARDED
        case RequestError(name="MISMATCHED_ENDPOINT_TYPE"):  # A controller's port was given as a broker's.
            return ExitCode.NO_CONNECTION
        case RequestError() | NotSupportedError():
            return ExitCode.REFUSED
        case _:
            return ExitCode.NO_CONNECTION


def run_command(work: Callable[[], Coroutine[Any, Any, int | None]]) -> NoReturn:
    """Run a command's coroutine, report any error and exit the process, without waiting for blocked threads."""
    notes = MetadataNotes()
    failure: Exception | None = None
    try:
        with collecting(notes):
            # Calling `work` runs the command's lazy imports, which Ctrl-C could not interrupt inside the event loop.
            code = asyncio.run(_run_until_signal(work())) or ExitCode.DONE
    except BrokenPipeError:
        code = ExitCode.DONE
    except (AdapterError, SignalError) as error:
        if isinstance(error, AdapterError):
            import logging

            logging.getLogger("ktui").warning("command failed: %s", error)
            print_error(_with_suggestion(error))
        code = exit_code_for(error)
        failure = error
    except Exception as error:  # noqa: BLE001 - it is reported
        code = report_internal_error(error)
        failure = error
    for note in () if isinstance(failure, SignalError) else notes:  # A stream has outlived its first read.
        print_note(note)
    remove_partial_files()
    _print_interruptions()
    if on_end := ON_END.get():
        on_end(failure)
    exit_process(code)


def _print_interruptions() -> None:
    """Print what each interrupted change or backup has left behind."""
    for interruption in take_interruptions():
        print_error(safe(interruption.message))


def _with_suggestion(error: AdapterError) -> str:
    """Return the error's message, with similar names if it is about a topic or group that does not exist."""
    message = with_advice(error)
    if not isinstance(error, RequestError):
        return message

    async def append_suggestion() -> None:
        nonlocal message
        if suggestion := await suggestion_for(error):
            message = f"{message.removesuffix('.')}. {suggestion}"

    with contextlib.suppress(Exception):  # A failed or interrupted lookup must not hide the actual error.
        asyncio.run(_run_until_signal(append_suggestion()))
    return message


def report_internal_error(error: Exception) -> ExitCode:
    """Write a crash report for an unexpected error, print a short notice and return the exit code.

    A full disk, a limit on file size and an upgrade under the running process are not bugs, so they get only an
    error message.
    """
    if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
        print_error(f"cannot write the output: {error.strerror}")
        return ExitCode.NO_CONNECTION
    if was_replaced():
        print_error(REPLACED_MESSAGE)
        return ExitCode.NO_CONNECTION

    print_error(report_crash(error))
    return ExitCode.NO_CONNECTION


def print_error(message: str) -> None:
    """Print a sanitised message to standard error with the prefix `ktui: `, preserving its line breaks."""
    lines = map(safe, message.splitlines())
    write_error(fit_text("ktui: " + "\n".join(lines), sys.stderr) + "\n")


def print_note(message: str) -> None:
    """Print an informational note to standard error."""
    print_error(f"note: {message}")


def write_error(text: str) -> None:
    """Write text to standard error, ignoring write errors so that they cannot affect the exit code."""
    with contextlib.suppress(OSError):
        sys.stderr.write(text)
        sys.stderr.flush()


def exit_process(code: int) -> NoReturn:
    """Flush the output and exit the process immediately, ignoring a closed pipe.

    After a signal, standard output is not flushed, because a stalled reader would block the exit.
    """
    if code < _SIGNAL_EXIT_BASE:
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.flush()
    with contextlib.suppress(OSError, ValueError):
        sys.stderr.flush()
    os._exit(code)


async def _run_until_signal(work: Awaitable[int | None]) -> int | None:
    """Await `work`. On SIGINT, SIGTERM or SIGHUP, cancel it and raise `SignalError`."""
    loop = asyncio.get_running_loop()
    task = asyncio.ensure_future(work)
    received: list[int] = []

    def on_signal(number: int) -> None:
        received.append(number)
        task.cancel()

    loop.add_signal_handler(signal.SIGINT, on_signal, signal.SIGINT)
    loop.add_signal_handler(signal.SIGTERM, on_signal, signal.SIGTERM)
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # nohup ignores SIGHUP
        loop.add_signal_handler(signal.SIGHUP, on_signal, signal.SIGHUP)
    try:
        return await task
    except asyncio.CancelledError:
        if received:
            raise SignalError(received[0]) from None
        raise
    finally:
        # The loop closes its wakeup socket before it removes the handlers: a signal in between prints a traceback.
        signal.set_wakeup_fd(-1)
