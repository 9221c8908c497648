"""Syntax highlighting for pretty-printed JSON."""

import json
import re
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_TOKEN: Final = re.compile(
    r'(?P<name>"(?:[^"\\]|\\.)*")(?=: )|(?P<text>"(?:[^"\\]|\\.)*")|(?P<other>[^\s{}\[\],:"]+)'
)
_ESCAPE: Final = re.compile(r"(?P<unicode>(?:\\u[0-9a-fA-F]{4})+)|\\.")
_TONES: Final = {"name": Tone.ACCENT, "text": Tone.GOOD, "other": Tone.NUMBER}


def unescape_unicode(text: str) -> str:
    r"""Replace escapes such as `\u00eb` in JSON text with their characters, if they are printable and not ASCII."""

    def readable(escape: re.Match[str]) -> str:
        characters: str = json.loads(f'"{escape[0]}"') if escape["unicode"] else ""
        is_readable = characters.isprintable() and min(characters, default="") > "\x7f"
        return characters if is_readable else escape[0]

    return _ESCAPE.sub(readable, text) if "\\u" in text else text


def highlight_json(text: str) -> Line:
    """Colour the keys, strings and other values in one line of JSON, as formatted by `indent_json`."""
    runs: list[TextRun] = []
    end = 0
    for token in _TOKEN.finditer(text):
        if token.start() > end:
            runs.append(TextRun(text[end : token.start()]))
        runs.append(TextRun(safe(token[0]), _TONES[token.lastgroup or "other"]))
        end = token.end()
    if end < len(text):
        runs.append(TextRun(safe(text[end:])))
    return tuple(runs)
