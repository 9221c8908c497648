"""Crash handling: a short message for the user, and a report that contains no cluster data."""

from __future__ import annotations

import importlib.metadata
import logging
import os
import platform
import re
import sys
import traceback
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from ktui import __version__

log = logging.getLogger("ktui")

_LIBRARIES: Final = ("textual", "rich", "aiokafka", "kazoo", "kio", "cramjam", "click", "plotext")
_OF_CODE_ALONE: Final = (
    AttributeError, ImportError, NameError, NotImplementedError, RecursionError, ZeroDivisionError,
)  # fmt: skip
"""The errors whose messages name only code. Other messages may quote a topic, an address or a value."""
_PATH: Final = re.compile(r"""(?<![\w.])/[^\s'")]+""")


def crashed(error: BaseException, *, folder: Path | None = None) -> str:
    """Log the error, write a crash report and return the message to print.

    `folder` defaults to the user's state directory.
    """
    log.error("crashed with an internal error", exc_info=error)
    where = _write(error, folder or _state_folder())
    report = (
        f"Please attach {where} to a bug report. It contains no names, addresses or secrets from your "
        "cluster. The log in the same directory has more context, but does include names."
        if where is not None
        else "The crash report could not be written. Check the log for details."
    )
    return (
        f"crashed with an internal error ({type(error).__name__} at {_place(error)}). {report} If a "
        "change was in progress, check whether it was applied before you retry."
    )


def report_of(error: BaseException) -> str:
    """Return the text of the crash report, with versions, error types and code locations.

    The report has no values or arguments, and nothing from the environment except the terminal type.
    """
    return "\n".join(_lines(error)) + "\n"


def _lines(error: BaseException) -> Iterator[str]:
    """Yield the lines of the crash report: versions, terminal, time and tracebacks."""
    yield f"ktui {__version__}, Python {platform.python_version()}, {platform.system()} {platform.machine()}"
    yield ", ".join(f"{name} {_version(name)}" for name in _LIBRARIES)
    yield f"terminal {os.environ.get('TERM', 'unknown')}, encoding {sys.getfilesystemencoding()}"
    yield datetime.now(UTC).isoformat(timespec="seconds")
    yield from _told(error)


def _told(error: BaseException) -> Iterator[str]:
    """Yield the redacted traceback of an error, its chain of causes and the members of any exception group."""
    shown: BaseException | None = error
    while shown is not None:
        yield ""
        yield f"{type(shown).__module__}.{type(shown).__qualname__}{_text_of(shown)}"
        for frame in traceback.extract_tb(shown.__traceback__):
            yield f"  {_short(frame.filename)}:{frame.lineno} in {frame.name}"
        if isinstance(shown, BaseExceptionGroup):
            for number, inner in enumerate(shown.exceptions, start=1):
                yield f"{number} of {len(shown.exceptions)} in this group:"
                yield from _told(inner)
        before, shown = shown, shown.__cause__ or (None if shown.__suppress_context__ else shown.__context__)
        if shown is not None:
            yield "caused by" if shown is before.__cause__ else "while handling"


def _text_of(error: BaseException) -> str:
    """Return the suffix for an error's line: its message with shortened paths, or a placeholder if it may hold
    cluster data.
    """
    if not isinstance(error, _OF_CODE_ALONE):
        return "  (message omitted)"
    return ": " + _PATH.sub(lambda found: _short(found[0]), str(error))


def _place(error: BaseException) -> str:
    """Return the file and line where the error was raised."""
    frames = traceback.extract_tb(error.__traceback__)
    return f"{_short(frames[-1].filename)}:{frames[-1].lineno}" if frames else "an unknown location"


def _short(path: str) -> str:
    """Return a source path relative to its package or library, without this machine's directories."""
    parts = Path(path).parts
    for root in ("site-packages", "ktui"):
        if root in parts:
            at = len(parts) - 1 - parts[::-1].index(root)
            return "/".join(parts[at + (root == "site-packages") :])
    return "/".join(parts[-2:])


def _version(name: str) -> str:
    """Return the installed version of a package, or `unknown`."""
    try:
        return importlib.metadata.version(name)
    except importlib.metadata.PackageNotFoundError:
        return "unknown"


def _write(error: BaseException, folder: Path) -> Path | None:
    """Write the crash report to a new private file and return its path, or None if that fails."""
    path = folder / f"crash-{datetime.now(UTC):%Y%m%dT%H%M%SZ}-{os.getpid()}.txt"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600, exist_ok=False)
        path.write_text(report_of(error), encoding="utf-8")
    except OSError:
        return None
    return path


def _state_folder() -> Path:
    """Return the user's state directory for ktui."""
    import platformdirs

    return platformdirs.user_state_path("ktui", appauthor=False)
