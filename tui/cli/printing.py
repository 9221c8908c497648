"""Lines and documents on standard output; what could not be read on standard error."""

from __future__ import annotations

import contextlib
import json
import signal
import sys
from collections.abc import Iterable, Iterator, Mapping

from ktui.adapters.cluster.model import CERTIFICATE, THROTTLE, Fault
from ktui.tui.cli.exits import Interrupted, complain
from ktui.tui.text.sanitise import safe


def print_lines(lines: Iterable[str]) -> None:
    """An answer, at once. A reader that has gone had enough: the exit code is that of the answer all the same."""
    with contextlib.suppress(BrokenPipeError), _ended_by_signals():
        sys.stdout.writelines(f"{line}\n" for line in lines)
        sys.stdout.flush()


@contextlib.contextmanager
def _ended_by_signals() -> Iterator[None]:
    """While a reader stands still, so does the loop that is to hear of signals: they end the writing itself."""
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    of_loop = {
        number: handler
        for number, handler in handlers.items()
        if callable(handler) and handler is not signal.default_int_handler
    }

    def end(number: int, _: object) -> None:
        raise Interrupted(number)

    try:
        for number in of_loop:
            signal.signal(number, end)
        yield
    finally:
        for number, handler in of_loop.items():
            signal.signal(number, handler)
            signal.siginterrupt(number, False)


def print_json(document: Mapping[str, object]) -> None:
    """One document on one line."""
    print_lines((json.dumps(document, ensure_ascii=False),))


def tell_change(line: str) -> None:
    """What became of a change: on standard error where standard output takes it no more.

    The change is made, whatever becomes of the words: the exit code must not say that it failed.
    """
    try:
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()
    except OSError as error:
        complain(line)
        if not isinstance(error, BrokenPipeError):
            complain(f"note: cannot write to standard output: {error.strerror}")


def tell_faults(faults: Iterable[Fault]) -> None:
    """A line each."""
    for f in faults:
        is_warning = f.what in (CERTIFICATE, THROTTLE)
        complain(
            f"{'' if is_warning else 'could not read '}{safe(f.what)} ({safe(f.where)}): {safe(f.reason)}"
        )
