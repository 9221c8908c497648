"""Writing export files to the current directory without overwriting existing ones."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import TextIO

from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.partial_files import PartialFile
from ktui.adapters.common.running_work import RunningWork, track
from ktui.tui.text.sanitise import safe


def open_private(path: str, flags: int) -> int:
    """Open a file that only its owner can read, because exports can hold records, configs and ACLs.

    Pass this function to `open` as its `opener`.
    """
    return os.open(path, flags, 0o600)


def last_export() -> LastAttempt:
    from ktui.adapters.changes.audit import (
        default_state_directory,  # Screens load without the code for changes.
    )

    return LastAttempt(default_state_directory(), "export")


def track_export(path: Path) -> AbstractContextManager[RunningWork]:
    """List an export as running work."""
    return track(f"Export: {path.name}", lambda: f"Interrupted: {path.name} was not written.", last_export())


@contextmanager
def new_export(path: Path) -> Iterator[TextIO]:
    """Create an export's file, which is removed unless the block completes. Raises OSError, also if it exists."""
    with track_export(path):
        # Not in a thread: that could create the file after a cancelled export has cleaned up.
        file = open(path, "x", encoding="utf-8", errors="backslashreplace", newline="", opener=open_private)  # noqa: SIM115
        partial = PartialFile(path)
        try:
            with file:
                yield file
            partial.keep()
        finally:
            partial.remove()


def write_new_files(stem: str, contents: Mapping[str, Iterable[str]], what: str = "") -> str:
    """Write one file per extension in `contents`, and return a message with the file names or the error.

    An existing file is never overwritten, and writing stops at the first error. `what` precedes the file names
    in the message.
    """
    written: list[str] = []
    for extension, parts in contents.items():
        path = Path(f"{stem}.{extension}")
        try:
            with new_export(path) as file:
                file.writelines(parts)
        except OSError as error:
            return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
        written.append(path.name)
    return f"Written to {safe(str(Path.cwd()))}: {what}{' and '.join(written)}"
