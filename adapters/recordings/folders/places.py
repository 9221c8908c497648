"""Where the recordings of a cluster are, so that a console finds what a recorder writes."""

from __future__ import annotations

import os
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final
from urllib.parse import quote

from ktui.adapters.changes.audit import default_state_folder
from ktui.adapters.recordings.folders.files import files_in

_LONGEST_NAME: Final = 255
"""Bytes that file systems take; a list of servers may have more."""


def folder_in(parent: Path, name: str) -> Path:
    """That of one cluster among several; `name` is its profile's, or its address."""
    return parent / _as_file_name(name)


def _as_file_name(name: str) -> str:
    quoted = quote(name, safe=":@+,[]")
    quoted = f"%2E{quoted[1:]}" if quoted.startswith(".") else quoted
    if len(quoted) <= _LONGEST_NAME:
        return quoted
    return f"{quoted[:200]}-{sha256(quoted.encode()).hexdigest()[:16]}"


def _note_of(name: str) -> Path:
    return default_state_folder() / "recorded" / _as_file_name(name)


def leave_note(name: str, folder: Path) -> None:
    """For consoles of the same user. A service may have no state folder: it records all the same."""
    note = _note_of(name)
    with suppress(OSError):
        note.parent.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        note.parent.mkdir(exist_ok=True)
        note.write_bytes(os.fsencode(folder.absolute()))


def recorded_folder(name: str, parent: Path | None = None) -> Path | None:
    """In the parent that the user has set, or where a note says: the one with the newest file. None: there is none.

    One that may not be read is given too, so that opening it says why.
    """
    places = [] if parent is None else [folder_in(parent, name)]
    with suppress(OSError):
        places.append(Path(os.fsdecode(_note_of(name).read_bytes())))
    found: list[tuple[int, Path]] = []
    for place in places:
        try:
            found += [(newest.at, place) for newest in files_in(place)[-1:]]
        except PermissionError:
            found.append((0, place))
        except (OSError, ValueError):
            continue
    return max(found)[1] if found else None
