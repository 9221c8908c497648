"""Which files of a folder are its recordings. Whatever has another name is neither played nor deleted."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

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
        if _NAME.fullmatch(path.name):
            with suppress(ValueError):  # a day that no year has
                found.append(Named(int(datetime.fromisoformat(path.stem).timestamp()), path))
    return sorted(found)
