"""Shows a suggested command in the console: as the key or console command that does the same, or ready to paste."""

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.common.suggestions import split_commands
from ktui.widgets.text.cells import Line, TextRun
from ktui.widgets.text.fitting import head, text_width, wrap_line

_MIN_WIDTH: Final = 20
_CLOSED_QUOTES: Final = re.compile(r"'[^']*'|\"[^\"]*\"")
_QUOTES: Final = re.compile(f"{_CLOSED_QUOTES.pattern}|['\"]")
_SHELL_WORD: Final = re.compile(rf"(?:{_CLOSED_QUOTES.pattern}|\S)+")


def for_console(lines: Iterable[Line], key: Callable[[str], str]) -> tuple[Line, ...]:
    """Replace the shell commands that the lines say to run. `key` returns the key bound to a console command."""
    return tuple(tuple(replace(run, text="".join(_parts(run.text, key))) for run in runs) for runs in lines)


def wrap_around_commands(message: str, width: int, indent: str) -> Iterator[Line]:
    """Wrap a message to `width` cells after the indent, with each command on lines of its own."""
    for prose, command, _ in split_commands(message):
        if prose.strip():
            yield from ((TextRun(indent), *line) for line in wrap_line((TextRun(prose.strip()),), width))
        if command:
            yield from ((TextRun(text),) for text in wrap_command(command, width, indent))


def wrap_command(command: str, width: int, indent: str) -> list[str]:
    """Wrap a shell command with backslashes. Otherwise its first line could run alone, on the default cluster."""
    if text_width(command) <= width:
        return [indent + command]
    room = max(width, _MIN_WIDTH) + len(indent) - len(" \\")
    lines = [indent]
    for word in _SHELL_WORD.findall(command):
        if lines[-1] == indent:
            lines[-1] += word
        elif text_width(f"{lines[-1]} {word}") <= room:
            lines[-1] += f" {word}"
        else:
            lines[-1:] = [f"{lines[-1]} \\", indent + word]
        while text_width(lines[-1]) > room:
            # Within a word, an indent would be a separator. Within single quotes, a backslash would be text.
            start = head(lines[-1], room - 1)
            quote = next((piece for piece in _QUOTES.findall(start) if len(piece) == 1), "")
            lines[-1:] = [f"{start}{quote}\\", quote + lines[-1][len(start) :]]
    return lines


def _parts(message: str, key: Callable[[str], str]) -> Iterator[str]:
    closing_quote = ""
    for rest, text, command in split_commands(message):
        prose = rest.removeprefix(closing_quote)
        closing_quote = ""
        if (
            command is None
            or command.console_command is None
            or not prose.endswith(("run ", "run: ", "run `"))
        ):
            yield prose + text
            continue
        # A key works only on its own screen.
        bound = command.screen and key(command.console_command)
        yield prose.rpartition("run")[0]
        yield f"press {bound}" if bound else f"run :{command.console_command}"
        yield f" in :{command.screen}" if command.screen else ""
        yield "." if prose.endswith(": ") else ""
        closing_quote = "`" if prose.endswith("`") else ""
