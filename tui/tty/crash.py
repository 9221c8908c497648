"""Crash handling: a short message for the user, and a report that contains no cluster data."""

import importlib.metadata
import locale
import logging
import os
import platform
import re
import traceback
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from ktui import __version__
from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)

log = logging.getLogger("ktui")

_LIBRARIES: Final = ("textual", "rich", "aiokafka", "kazoo", "kio", "cramjam", "click", "plotext")
_SAFE_MESSAGE_ERRORS: Final = (
    AttributeError, ImportError, NameError, NotImplementedError, RecursionError, ZeroDivisionError,
)  # fmt: skip
"""The errors whose messages name only code. Other messages may quote a topic, an address or a value."""
_PATH: Final = re.compile(r"""(?<![\w.])/[^\s'")]+""")


def report_crash(error: BaseException, *, directory: Path | None = None) -> str:
    """Log the error, write a crash report and return the message to print.

    `directory` defaults to the user's state directory.
    """
    log.error("crashed with an internal error", exc_info=error)
    path = _write_report(error, directory or default_state_directory())
    report = (
        f"Please attach {path} to a bug report. The file contains no names, addresses or secrets from your "
        "cluster. The log in the same directory has more context, but does include names."
        if path is not None
        else "The crash report could not be written. Check the log for details."
    )
    return (
        f"crashed with an internal error ({type(error).__name__} at {_error_location(error)}). {report} If a "
        "change was in progress, check whether it was applied before you retry."
    )


def format_crash_report(error: BaseException) -> str:
    """Return the text of the crash report, with versions, error types and code locations.

    The report has no values or arguments, and nothing from the environment except the terminal type.
    """
    return "\n".join(_report_lines(error)) + "\n"


def _report_lines(error: BaseException) -> Iterator[str]:
    """Yield the lines of the crash report: versions, terminal, time and tracebacks."""
    yield f"ktui {__version__}, Python {platform.python_version()}, {platform.system()} {platform.machine()}"
    yield ", ".join(f"{name} {_package_version(name)}" for name in _LIBRARIES)
    yield f"terminal {os.environ.get('TERM', 'unknown')}, encoding {locale.getencoding()}"
    yield datetime.now(UTC).isoformat(timespec="seconds")
    yield from _traceback_lines(error)


def _traceback_lines(error: BaseException) -> Iterator[str]:
    """Yield the redacted traceback of an error, its chain of causes and the members of any exception group."""
    current: BaseException | None = error
    while current is not None:
        yield ""
        yield f"{type(current).__module__}.{type(current).__qualname__}{_redacted_message(current)}"
        for frame in traceback.extract_tb(current.__traceback__):
            yield f"  {_shorten_path(frame.filename)}:{frame.lineno} in {frame.name}"
        if isinstance(current, BaseExceptionGroup):
            for number, inner in enumerate(current.exceptions, start=1):
                yield f"{number} of {len(current.exceptions)} in this group:"
                yield from _traceback_lines(inner)
        previous = current
        current = current.__cause__ or (None if current.__suppress_context__ else current.__context__)
        if current is not None:
            yield "caused by" if current is previous.__cause__ else "while handling"


def _redacted_message(error: BaseException) -> str:
    """Return the suffix for an error's line: its message with shortened paths, or a placeholder if it may hold
    cluster data.
    """
    if not isinstance(error, _SAFE_MESSAGE_ERRORS):
        return "  (message omitted)"
    return ": " + _PATH.sub(lambda match: _shorten_path(match[0]), str(error))


def _error_location(error: BaseException) -> str:
    """Return the file and line where the error was raised."""
    frames = traceback.extract_tb(error.__traceback__)
    return f"{_shorten_path(frames[-1].filename)}:{frames[-1].lineno}" if frames else "an unknown location"


def _shorten_path(path: str) -> str:
    """Return a source path relative to its package or library, without this machine's directories."""
    parts = Path(path).parts
    for root in ("site-packages", "ktui"):
        if root in parts:
            at = len(parts) - 1 - parts[::-1].index(root)
            return "/".join(parts[at + (root == "site-packages") :])
    return "/".join(parts[-2:])


def _package_version(name: str) -> str:
    """Return the installed version of a package, or `unknown`."""
    try:
        return importlib.metadata.version(name)
    except importlib.metadata.PackageNotFoundError:
        return "unknown"


def _write_report(error: BaseException, directory: Path) -> Path | None:
    """Write the crash report to a new private file and return its path, or None if that fails."""
    path = directory / f"crash-{datetime.now(UTC):%Y%m%dT%H%M%SZ}-{os.getpid()}.txt"
    try:
        make_private_directory(directory)
        path.touch(mode=0o600, exist_ok=False)
        path.write_text(format_crash_report(error), encoding="utf-8")
    except OSError:
        return None
    return path
