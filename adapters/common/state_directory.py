"""The state directory: where it is, and how its files are written and read.

Every new directory and file is private, and files are replaced atomically. What exists keeps its mode, which an
administrator may have chosen. `StateFile` ignores errors, so the journals and the audit log do not use it.

Most commands load this module, so it imports its libraries on first use.
"""

from pathlib import Path
from typing import Final, cast
lazy import json
lazy import logging

lazy import msgspec
lazy import platformdirs

lazy from ktui.adapters.common.atomic_file import write_atomically

MALFORMED: Final = (ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError)
"""What parsing raises for damaged JSON, or for JSON of the wrong shape."""


def default_state_directory() -> Path:
    """Return the user's state directory for ktui, which may not exist yet."""
    return platformdirs.user_state_path("ktui", appauthor=False)


def make_private_directory(directory: Path) -> None:
    """Create a directory and its missing parents, all accessible only to their owner. Raises OSError."""
    try:
        directory.mkdir(mode=0o700, exist_ok=True)
    except FileNotFoundError:
        if directory.parent == directory:
            raise
        make_private_directory(directory.parent)  # `parents=True` would not apply the mode to them.
        directory.mkdir(mode=0o700, exist_ok=True)


def write_private(path: Path, data: bytes, *, sync: bool = False) -> None:
    """Replace a file atomically, creating its directory. With `sync`, it survives a power loss. Raises OSError."""
    make_private_directory(path.parent)
    write_atomically(path, data, mode=0o600, sync=sync)


class StateFile[T]:
    """A JSON file of one type, such as a `msgspec.Struct`, that ktui can work without.

    With the type `object`, the caller checks the content, and msgspec is not imported.
    """

    def __init__(self, path: Path, shape: type[T]) -> None:
        self.path = path
        self._shape = shape
        self.failure: OSError | None = None
        """The error of the last `save`, if it failed."""

    def load(self) -> T | None:
        """Return the content, or None if the file is missing. One that is unusable is also logged."""
        try:
            document = json.loads(self.path.read_bytes())
            return cast("T", document) if self._shape is object else convert_document(document, self._shape)
        except FileNotFoundError:
            return None
        except (OSError, *MALFORMED) as error:
            self._warn("read", error)
            return None

    def save(self, content: T, *, sync: bool = False) -> bool:
        """Replace the content, and return whether that worked. Only the first of successive failures is logged."""
        text = json.dumps(content, separators=(",", ":"), default=_to_builtins)
        try:
            write_private(self.path, text.encode(), sync=sync)
        except OSError as error:
            if self.failure is None:
                self._warn("write", error)
            self.failure = error
            return False
        self.failure = None
        return True

    def _warn(self, verb: str, error: Exception) -> None:
        logging.getLogger(__name__).warning("cannot %s %s: %s", verb, self.path, error)


def convert_document[T](document: object, shape: type[T]) -> T:
    """Check parsed JSON against a type and convert it. Raises ValueError."""
    try:
        return msgspec.convert(document, shape, strict=False)  # Also accepts 3.0 for an integer.
    except msgspec.ValidationError as error:  # Not a ValueError in every supported version.
        raise ValueError(str(error)) from None


def _to_builtins(value: object) -> object:
    return msgspec.to_builtins(value)
