"""Prints lines and JSON to standard output, and read failures to standard error."""

import contextlib
import json
import signal
import sys
from collections.abc import Iterable, Iterator, Mapping

from ktui.adapters.cluster.model import CERTIFICATE, CUT_OFF_FAULT, LISTED_AS_PROBLEMS, ReadFailure
from ktui.tui.cli.exits import SignalError, print_error, print_note
from ktui.tui.cli.fitting.width import fit_text, output_width
from ktui.tui.text.advertised import merge_unreachable
from ktui.tui.text.sanitise import safe
from ktui.tui.text.unsupported import unsupported_names, unsupported_note


def print_lines(lines: Iterable[str], *, end: str = "\n") -> None:
    """Print and flush the lines. A closed pipe is ignored, so that it does not change the exit code."""
    with contextlib.suppress(BrokenPipeError), _interruptible_by_signals():
        sys.stdout.writelines(f"{line}{end}" for line in lines)
        sys.stdout.flush()


def print_text(lines: Iterable[str]) -> None:
    """Print lines for people, which are wrapped on a terminal. Use `print_lines` for data."""
    print_lines(lines if output_width() is None else map(fit_text, lines))


@contextlib.contextmanager
def _interruptible_by_signals() -> Iterator[None]:
    """Make SIGINT and SIGTERM raise `SignalError` inside the block.

    A stalled reader blocks the event loop, which would otherwise handle the signals, so they must interrupt the
    write itself.
    """
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    loop_handlers = {
        number: handler
        for number, handler in handlers.items()
        if callable(handler) and handler is not signal.default_int_handler
    }

    def on_signal(number: int, _: object) -> None:
        raise SignalError(number)

    try:
        for number in loop_handlers:
            signal.signal(number, on_signal)
        yield
    finally:
        for number, handler in loop_handlers.items():
            signal.signal(number, handler)
            signal.siginterrupt(number, False)


def print_json(document: Mapping[str, object]) -> None:
    """Print the document as JSON on one line."""
    print_lines((json.dumps(document, ensure_ascii=False),))


def print_change_result(line: str, *, is_json: bool = False) -> None:
    """Print the outcome of a change, falling back to standard error if standard output is not writable.

    The change has already been applied, so a write error must not make the exit code report a failure.
    """
    try:
        sys.stdout.write(f"{line if is_json else fit_text(line)}\n")
        sys.stdout.flush()
    except OSError as error:
        print_error(line)
        if not isinstance(error, BrokenPipeError):
            print_error(f"note: cannot write to standard output: {error.strerror}")


def print_read_failures(faults: Iterable[ReadFailure]) -> None:
    """Print the read failures and warnings to standard error, and one note for all unsupported data.

    Failures that differ only in their location share a line.
    """
    faults = merge_unreachable(faults)
    if unsupported := unsupported_names(faults):
        print_note(unsupported_note(unsupported))
    locations: dict[tuple[str, str], list[str]] = {}
    for fault in faults:
        if not fault.is_unsupported:
            locations.setdefault((fault.what, fault.reason), []).append(fault.where)
    for (what, reason), wheres in locations.items():
        prefix = "" if what in (CERTIFICATE, *LISTED_AS_PROBLEMS) else "could not read "
        subject = "stale metadata" if what == CUT_OFF_FAULT else f"{prefix}{safe(what)}"
        print_error(f"{subject} ({', '.join(map(safe, wheres))}): {safe(reason)}")
