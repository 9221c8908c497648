"""The naming and listing of recordings in a directory. Files with other names are neither played nor deleted."""

import re
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.recordings.frames import MAGIC

_NAME_PATTERN: Final = re.compile(r"\d{8}T\d{6}Z\.ktui")
_TIMESTAMP_FORMAT: Final = "%Y%m%dT%H%M%SZ"


class TimestampedFile(NamedTuple):
    """The path of a recording, and the start time in its file name in seconds since the epoch."""

    at: int
    path: Path


def recording_file_name(at: int) -> str:
    """Return the file name for a recording that starts at `at`. The names sort chronologically."""
    return f"{datetime.fromtimestamp(at, UTC):{_TIMESTAMP_FORMAT}}.ktui"


def list_recordings(directory: Path) -> list[TimestampedFile]:
    """List the recordings in a directory, oldest first. Raises OSError if it cannot be read."""
    found = []
    for path in directory.iterdir():
        if _NAME_PATTERN.fullmatch(path.name) and not path.is_dir():
            with suppress(ValueError):  # not a real date
                found.append(TimestampedFile(int(datetime.fromisoformat(path.stem).timestamp()), path))
    return sorted(found)


def is_recorder_file(path: Path) -> bool:
    """Return whether a recorder wrote this file, which the name alone does not prove.

    A file whose header was truncated by a kill also counts.
    """
    try:
        if path.is_symlink() or not path.is_file():
            return False
        with path.open("rb") as file:
            return MAGIC.startswith(file.read(len(MAGIC)))
    except OSError:
        return False
