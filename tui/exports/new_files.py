"""Writing export files to the current directory without overwriting existing ones."""

import errno
import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import TextIO

from ktui.adapters.common.atomic_file import rename_to_new
from ktui.adapters.common.last_attempt import LastAttempt
from ktui.adapters.common.partial_files import PartialFile
from ktui.adapters.common.running_work import RunningWork, track
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.tui.text.sanitise import safe


def last_export() -> LastAttempt:
    return LastAttempt(default_state_directory(), "export")


def track_export(path: Path) -> AbstractContextManager[RunningWork]:
    """List an export as running work."""
    return track(f"Export: {path.name}", lambda: f"Interrupted: {path.name} was not written.", last_export())


@contextmanager
def new_export(path: Path) -> Iterator[TextIO]:
    """Create an export's file, which gets its name only if the block completes. Raises OSError, also if it exists.

    Only its owner can read it, because exports can hold records, configs and ACLs.
    """
    with track_export(path):
        if os.path.lexists(path):
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST))
        # Not in a thread: that could create the file after a cancelled export has cleaned up.
        descriptor, partial = PartialFile.beside(path)
        try:
            with os.fdopen(descriptor, "w", encoding="utf-8", errors="backslashreplace", newline="") as file:
                yield file
                file.flush()
                os.fsync(descriptor)
            rename_to_new(partial.path, path)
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
