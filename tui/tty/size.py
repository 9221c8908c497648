"""The size of the terminal that the console draws on."""

import os
from typing import Final

_STDERR: Final = 2


def terminal_size() -> os.terminal_size | None:
    """Return the size that the terminal reports, or None if there is no terminal or it reports 0x0."""
    try:
        size = os.get_terminal_size(_STDERR)
    except OSError:
        return None
    return size if size.columns and size.lines else None


def ignore_size_variables() -> None:
    """Remove COLUMNS and LINES, which go stale on the first resize, unless nothing else gives the size."""
    if terminal_size() is not None:
        for name in ("COLUMNS", "LINES"):
            os.environ.pop(name, None)
