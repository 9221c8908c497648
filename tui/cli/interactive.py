"""Tells a person at a terminal from a script."""

import sys


def is_interactive() -> bool:
    """Return whether both standard input and standard error are terminals."""
    return sys.stdin.isatty() and sys.stderr.isatty()
