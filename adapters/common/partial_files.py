"""The files that this process has begun and not finished. `os._exit` skips the `finally` blocks of their writers."""

from contextlib import suppress
from pathlib import Path
from typing import Final
lazy import tempfile

_MAX_NAME_LENGTH: Final = 50
_PARTIAL: Final[set[Path]] = set()


class PartialFile:
    """A file with a temporary name, which is removed at exit unless it has been renamed."""

    def __init__(self, path: Path) -> None:
        self.path = path.absolute()
        _PARTIAL.add(self.path)

    @staticmethod
    def beside(final: Path) -> tuple[int, PartialFile]:
        """Create a private file whose name shows that it is unfinished, and return its descriptor. Raises OSError."""
        descriptor, name = tempfile.mkstemp(".partial", f"{final.name[:_MAX_NAME_LENGTH]}.", final.parent)
        return descriptor, PartialFile(Path(name))

    def remove(self) -> None:
        """Remove the file if it still has its temporary name, ignoring errors."""
        _remove(self.path)


def remove_partial_files() -> None:
    """Remove all unfinished files, ignoring errors."""
    for path in tuple(_PARTIAL):
        _remove(path)


def _remove(path: Path) -> None:
    with suppress(OSError):
        path.unlink()
    _PARTIAL.discard(path)
