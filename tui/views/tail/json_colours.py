"""Syntax highlighting for pretty-printed JSON."""

from __future__ import annotations

import re
from typing import Final

from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

_TOKEN: Final = re.compile(
    r'(?P<name>"(?:[^"\\]|\\.)*")(?=: )|(?P<text>"(?:[^"\\]|\\.)*")|(?P<other>[^\s{}\[\],:"]+)'
)
_TONES: Final = {"name": Tone.ACCENT, "text": Tone.GOOD, "other": Tone.NUMBER}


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
