"""Lines up the `subject   old → new` rows of a plan on a terminal."""

from collections.abc import Iterable
from typing import Final, TextIO

from ktui.tui.cli.fitting.prose import printed_width
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.text.sanitise import safe
from ktui.tui.tty.charset import Charset, detect_charset

_GAP: Final = "   "
_ARROW: Final = " → "


def fit_facts(facts: Iterable[str], stream: TextIO | None = None) -> list[str]:
    """Return the sanitised facts. On a terminal, their changes start in one column if they all fit that way."""
    lines = [*map(safe, facts)]
    if (width := output_width(stream)) is None:
        return lines
    rows = {line: line.split(_GAP, 1) for line in lines if _ARROW in line.partition(_GAP)[2]}
    widest = max((printed_width(subject) for subject, _ in rows.values()), default=0)
    aligned = {
        line: subject + " " * (widest - printed_width(subject)) + _GAP + change
        for line, (subject, change) in rows.items()
    }
    if all(printed_width(line) <= width for line in aligned.values()):
        lines = [aligned.get(line, line) for line in lines]
    return lines if detect_charset() is Charset.UNICODE else [line.replace(_ARROW, " -> ") for line in lines]
