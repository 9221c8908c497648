"""Rewrites advice that names a shell command for the console, where a key does the same."""

from __future__ import annotations

from collections.abc import Callable

from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.widgets.text.cells import Line, TextRun


def with_console_keys(lines: tuple[Line, ...], key: Callable[[str], str]) -> tuple[Line, ...]:
    """Replace an outcome's advice to run a shell command with the key that does the same in the console."""
    command, keys = f"run: {CLEAR_THROTTLE_COMMAND}", f"press {key('clear-throttle')} in :reassignments."
    return tuple(tuple(TextRun(run.text.replace(command, keys), run.tone) for run in runs) for runs in lines)
