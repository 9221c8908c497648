"""The files that this process has begun and not finished. `os._exit` skips the `finally` blocks of their writers."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

_PARTIAL: Final[set[Path]] = set()


class PartialFile:
    """A file that was just created, and that is removed at exit unless `keep` is called first."""

    def __init__(self, path: Path) -> None:
        self._path = path.absolute()
        _PARTIAL.add(self._path)

    def keep(self) -> None:
        """Mark the file as finished."""
        _PARTIAL.discard(self._path)

    def remove(self) -> None:
        """Remove the file unless it is finished, ignoring errors."""
        if self._path in _PARTIAL:
            _remove(self._path)


def remove_partial_files() -> None:
    """Remove all unfinished files, ignoring errors."""
    for path in tuple(_PARTIAL):
        _remove(path)


def _remove(path: Path) -> None:
    with suppress(OSError):
        path.unlink()
    _PARTIAL.discard(path)
