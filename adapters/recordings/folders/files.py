"""Which files of a folder are its recordings. Anything with another name is neither played nor deleted."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from ktui.adapters.recordings.frames import MAGIC

_NAME: Final = re.compile(r"\d{8}T\d{6}Z\.ktui")
_MOMENT: Final = "%Y%m%dT%H%M%SZ"


class Named(NamedTuple):
    """A file, and the second that its name tells."""

    at: int
    path: Path


def name_for(at: int) -> str:
    """Names sort as their moments do."""
    return f"{datetime.fromtimestamp(at, UTC):{_MOMENT}}.ktui"


def files_in(folder: Path) -> list[Named]:
    """Oldest first. OSError."""
    found = []
    for path in folder.iterdir():
        if _NAME.fullmatch(path.name) and not path.is_dir():
            with suppress(ValueError):  # not a real date
                found.append(Named(int(datetime.fromisoformat(path.stem).timestamp()), path))
    return sorted(found)


def is_own(path: Path) -> bool:
    """Whether a recorder wrote this file; the name alone does not prove it. A kill may have cut it short."""
    try:
        if path.is_symlink() or not path.is_file():
            return False
        with path.open("rb") as file:
            return MAGIC.startswith(file.read(len(MAGIC)))
    except OSError:
        return False
