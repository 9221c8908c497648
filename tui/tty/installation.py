"""Detection of a package that was replaced under a running process, which can then no longer import its modules."""

import os
from typing import Final

REPLACED_MESSAGE: Final = "ktui was upgraded or reinstalled while it was running. Restart it."

# The single-file build is a zip archive, whose members have no status of their own.
_PATH: Final[str] = getattr(globals().get("__loader__"), "archive", __file__)


def _identity() -> tuple[int, int] | None:
    """Return values that change when an installer writes the file again, or None if the file is gone."""
    try:
        status = os.stat(_PATH)  # noqa: PTH116 - pathlib is slow to import
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns


_IDENTITY_AT_START: Final = _identity()


def was_replaced() -> bool:
    """Return whether the installed package is no longer the one that this process started from."""
    return _identity() != _IDENTITY_AT_START
