"""Shows a suggested command as the key or the console command that does the same."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from ktui.adapters.common._suggestions import split_commands
from ktui.widgets.text.cells import Line


def for_console(lines: Iterable[Line], key: Callable[[str], str]) -> tuple[Line, ...]:
    """Replace the shell commands that the lines say to run. `key` returns the key bound to a console command."""
    return tuple(tuple(replace(run, text="".join(_parts(run.text, key))) for run in runs) for runs in lines)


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
