"""The width that output must fit. This module imports nothing heavy, because every error message uses it."""

import os
import sys
from typing import Final, TextIO

_MIN_WIDTH: Final = 40


def output_width(stream: TextIO | None = None) -> int | None:
    """Return the columns of the stream's terminal, or None if it has none.

    A terminal without a size, which `ssh -tt` and `docker run -t` give to scripts, counts as a pipe.
    """
    try:
        columns = os.get_terminal_size((stream or sys.stdout).fileno()).columns
    except AttributeError, OSError, ValueError:
        return None
    chosen = os.environ.get("COLUMNS", "")
    columns = (int(chosen) if chosen.isdecimal() else 0) or columns
    return max(_MIN_WIDTH, columns) if columns else None


def fit_text(text: str, stream: TextIO | None = None) -> str:
    """Return the text wrapped for the stream, which defaults to standard output."""
    if (width := output_width(stream)) is None:
        return text
    try:
        from ktui.tui.cli.fitting.prose import wrap

        return "\n".join(wrap(text, width))
    except ImportError, OSError:
        # An outcome must be reported even after an upgrade, or with no file descriptor left for an import.
        return text
