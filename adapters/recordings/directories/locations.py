"""The locations of each cluster's recordings, so that a console can find the files that a recorder writes."""

import os
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final
from urllib.parse import quote

from ktui.adapters.common.state_directory import (
    default_state_directory,
    write_private,
)
from ktui.adapters.recordings.directories.files import list_recordings

_MAX_NAME_BYTES: Final = 255
"""The file name limit of common file systems. A list of bootstrap servers can exceed it."""


def cluster_directory(parent: Path, name: str) -> Path:
    """Return the subdirectory of `parent` for one cluster. `name` is its profile name or address."""
    return parent / _as_file_name(name)


def _as_file_name(name: str) -> str:
    """Escape a cluster name for use as a file name, and shorten it with a hash if it is too long."""
    quoted = quote(name, safe=":@+,[]")
    quoted = f"%2E{quoted[1:]}" if quoted.startswith(".") else quoted
    if len(quoted) <= _MAX_NAME_BYTES:
        return quoted
    return f"{quoted[:200]}-{sha256(quoted.encode()).hexdigest()[:16]}"


def _pointer_path(name: str) -> Path:
    """Return the path of the state file that points to a cluster's recording directory."""
    return default_state_directory() / "recorded" / _as_file_name(name)


def register_directory(name: str, directory: Path) -> None:
    """Save the location of a cluster's recordings, so that the same user's consoles can find them.

    Errors are ignored, because a service without a state directory must still be able to record.
    """
    with suppress(OSError):
        write_private(_pointer_path(name), os.fsencode(directory.absolute()))


def locate_recordings(name: str, parent: Path | None = None) -> Path | None:
    """Return the directory with the cluster's newest recording, or None if there is none.

    The candidates are the cluster's subdirectory of `parent` and the directory that a recorder registered. An
    unreadable directory can be returned too, so that opening it reports the error.
    """
    candidates = [] if parent is None else [cluster_directory(parent, name)]
    with suppress(OSError):
        candidates.append(Path(os.fsdecode(_pointer_path(name).read_bytes())))
    found: list[tuple[int, Path]] = []
    for directory in candidates:
        try:
            found += [(newest.at, directory) for newest in list_recordings(directory)[-1:]]
        except PermissionError:
            found.append((0, directory))
        except OSError, ValueError:
            continue
    return max(found)[1] if found else None
