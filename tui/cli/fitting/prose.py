"""Wraps text between words, but never inside a name, a quotation or a command.

Half of a pasted command would run without its other options, so the terminal is left to wrap one that is too long.
"""

import re
from collections.abc import Iterator
from typing import Final

import click

from ktui.adapters.common.suggestions import split_commands
lazy from ktui.widgets.text.fitting import text_width

_QUOTED: Final = r"""`[^`]*+`|"[^"]*+"|(?<!\w)'[^']*+'"""
_SPACED_PATH: Final = r"(?<![^ ])~?/[^ ]++(?<![.,:;])(?> [^ /]++/[^ ]*+)++"
_WORD: Final = re.compile(rf"( *+)((?>{_QUOTED}|{_SPACED_PATH}|(?<![\w-])--[a-z-]++ (?! )|[^ ])++)")
_LABEL: Final = re.compile(r"ktui: |[> ] \d+\. |.{1,12}? {2,}(?<!.{17})(?=\S)(?!(?:.*?\S  ){3})")
"""The start of a line below which its continuation lines stay blank. The first of many fields is no label."""
_FIELD_GAP: Final = "  "


def printed_width(text: str) -> int:
    """Return the number of cells that the text occupies, without its colours."""
    text = click.unstyle(text) if "\x1b" in text else text
    if text.isascii():
        return len(text)

    return text_width(text)


def wrap(text: str, width: int | None, indent: int | None = None) -> Iterator[str]:
    """Yield the lines of the text within `width`. By default, continuation lines are indented past a short label."""
    for line in text.split("\n"):
        if width is None or printed_width(line) <= width:
            yield line
        else:
            yield from _fill(line, width, _hanging_indent(click.unstyle(line)) if indent is None else indent)


def _hanging_indent(line: str) -> int:
    label = _LABEL.match(line)
    return label.end() if label else len(line) - len(line.lstrip(" ")) + len(_FIELD_GAP)


def _fill(text: str, width: int, indent: int) -> Iterator[str]:
    line = ""
    for gap, piece in _pieces(text, width - indent):
        if line and printed_width(line + gap + piece) > width:
            yield line
            line = " " * min(indent, width - printed_width(piece)) + piece
        else:
            line += gap + piece
    yield line


def _pieces(text: str, room: int) -> Iterator[tuple[str, str]]:
    """Yield the unbreakable pieces, each after its gap. A field, which wider gaps delimit, stays whole if it fits."""
    fields: list[list[tuple[str, str]]] = []
    for gap, word in _words(text.rstrip(" ")):
        if not fields or gap.startswith(_FIELD_GAP):
            fields.append([])
        fields[-1].append((gap, word))
    for words in fields:
        whole = " ".join(word for _, word in words)
        yield from [(words[0][0], whole)] if printed_width(whole) <= room else words


def _words(text: str) -> Iterator[tuple[str, str]]:
    """Yield each word after its gap. A command is one word, together with its prompt or the `&&` before it."""
    outline = "".join(prose + "\0" * len(command) for prose, command, _ in split_commands(text))
    for joint in ("$ \0", "\0 && \0"):
        outline = outline.replace(joint, "\0" * len(joint))
    for word in _WORD.finditer(outline):
        yield word[1], text[word.start(2) : word.end(2)]
