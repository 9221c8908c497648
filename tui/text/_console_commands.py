"""Shows a suggested command in the console: as the key or console command that does the same, or ready to paste."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.common._suggestions import split_commands
from ktui.widgets.text.cells import Line, TextRun
from ktui.widgets.text.fitting import cell_width, wrap_line

_CONTINUATION: Final = TextRun(" \\")


def for_console(lines: Iterable[Line], key: Callable[[str], str]) -> tuple[Line, ...]:
    """Replace the shell commands that the lines say to run. `key` returns the key bound to a console command."""
    return tuple(tuple(replace(run, text="".join(_parts(run.text, key))) for run in runs) for runs in lines)


def wrap_around_commands(message: str, width: int) -> Iterator[Line]:
    """Wrap a message, with each command on lines of its own."""
    for prose, command, _ in split_commands(message):
        if prose.strip():
            yield from wrap_line((TextRun(prose.strip()),), width)
        if command:
            yield from wrap_command((TextRun(command),), width)


def wrap_command(command: Line, width: int) -> tuple[Line, ...]:
    """Wrap a shell command with backslashes. Otherwise its first line could run alone, on the default cluster."""
    if cell_width(command) <= width:
        return (command,)
    *first, last = wrap_line(command, width - len(_CONTINUATION.text))
    return (*((*line, _CONTINUATION) for line in first), last)


def _parts(message: str, key: Callable[[str], str]) -> Iterator[str]:
    for prose, text, command in split_commands(message):
        if command is None or command.console_command is None or not prose.endswith(("run ", "run: ")):
            yield prose + text
            continue
        # A key works only on its own screen.
        bound = command.screen and key(command.console_command)
        yield prose.rpartition("run")[0]
        yield f"press {bound}" if bound else f"run :{command.console_command}"
        yield f" in :{command.screen}" if command.screen else ""
        yield "." if prose.endswith(": ") else ""
