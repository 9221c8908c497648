"""Truncate, pad and wrap text by terminal cells instead of characters."""

from collections.abc import Iterator

from rich.cells import cell_len

from ktui.widgets.text.cells import Align, Cell, Line, TextRun, Tone, as_line

ELLIPSIS = "…"


def text_width(text: str) -> int:
    """Return the width of a string in terminal cells."""
    # Every shortened name has an ellipsis, and is too rare for Rich's cache.
    return len(text) if text.isascii() or text.replace(ELLIPSIS, "").isascii() else cell_len(text)


def cell_width(cell: Cell) -> int:
    """Return the width of a run or line in terminal cells."""
    if isinstance(cell, TextRun):
        return text_width(cell.text)
    return text_width(cell[0].text) if len(cell) == 1 else sum([text_width(run.text) for run in cell])


def head(text: str, width: int) -> str:
    """Return the longest prefix of the text that fits in `width` cells."""
    if text.isascii():
        return text[: max(0, width)]
    used = 0
    for index, character in enumerate(text):
        used += cell_len(character)
        if used > width:
            return text[:index]
    return text


def cut(text: str, width: int) -> str:
    """Truncate text to `width` cells, ending with an ellipsis if anything was removed."""
    if text_width(text) <= width:
        return text
    return head(text, width - 1) + ELLIPSIS if width > 0 else ""


def cut_start(text: str, width: int) -> str:
    """Truncate text to `width` cells by replacing its start with an ellipsis.

    This suits names in a cluster, which often share a prefix.
    """
    if text_width(text) <= width:
        return text
    index = len(text)
    while index and text_width(text[index - 1 :]) < width:
        index -= 1
    return ELLIPSIS + text[index:] if width > 0 else ""


def cut_middle(text: str, width: int) -> str:
    """Truncate text to `width` cells by replacing its middle with an ellipsis."""
    if text_width(text) <= width:
        return text
    start = head(text, (width - 1) // 2)
    return start + cut_start(text[len(start) :], width - text_width(start))


def fit(text: str, width: int, align: Align = Align.LEFT) -> str:
    """Pad or truncate text to exactly `width` cells."""
    shown = cut(text, width)
    padding = " " * (width - text_width(shown))
    return padding + shown if align is Align.RIGHT else shown + padding


def cut_line(whole: Line, width: int) -> Line:
    """Truncate a line to `width` cells with an ellipsis. A spare run that does not fit is omitted instead."""
    if cell_width(whole) <= width:
        return whole
    runs: list[TextRun] = []
    remaining = width
    for index, run in enumerate(whole):
        is_last = all(not later.text or later.is_spare for later in whole[index + 1 :])
        needed = text_width(run.text)
        if needed < remaining or (needed == remaining and is_last):
            runs.append(run)
            remaining -= needed
            continue
        if remaining > 0 and not run.is_spare:
            runs.append(TextRun(head(run.text, remaining - 1) + ELLIPSIS, run.tone))
        break
    return tuple(runs)


def fit_line(cell: Cell, width: int, align: Align = Align.LEFT) -> Line:
    """Pad or truncate a run or line to exactly `width` cells."""
    if isinstance(cell, TextRun) and cell.tone is not Tone.CHANGED:
        return (TextRun(fit(cell.text, width, align), cell.tone),)
    shown = as_line(cell)
    if (missing := width - cell_width(shown)) < 0:
        shown = cut_line(shown, width)
        missing = width - cell_width(shown)
    if missing <= 0:
        return shown
    padding = TextRun(" " * missing)
    return (padding, *shown) if align is Align.RIGHT else (*shown, padding)


def wrap_line(whole: Line, width: int) -> tuple[Line, ...]:
    """Wrap a line to `width` cells, breaking at spaces where possible."""
    if width <= 0 or cell_width(whole) <= width:
        return (whole,)
    lines: list[Line] = []
    current: list[TextRun] = []
    used = 0
    for word in _split_words(whole):
        for piece in _split_long_word(word, width):
            is_space = piece.text.isspace()
            size = text_width(piece.text)
            if used + size > width:
                if not is_space:
                    lines.append(_strip_trailing_spaces(current))
                    current = [piece]
                    used = size
                continue
            if is_space and not current and lines:
                continue
            current.append(piece)
            used += size
    if current:
        lines.append(_strip_trailing_spaces(current))
    return tuple(lines)


def _split_words(line: Line) -> Iterator[TextRun]:
    """Split a line into runs that are each a word or a sequence of spaces, keeping their tones."""
    for run in line:
        start = 0
        for index in range(1, len(run.text) + 1):
            if index == len(run.text) or (run.text[index] == " ") != (run.text[index - 1] == " "):
                yield TextRun(run.text[start:index], run.tone)
                start = index


def _split_long_word(word: TextRun, width: int) -> Iterator[TextRun]:
    """Split a word into pieces of at most `width` cells."""
    rest = word.text
    while text_width(rest) > width:
        part = head(rest, width) or rest[0]
        yield TextRun(part, word.tone)
        rest = rest[len(part) :]
    if rest:
        yield TextRun(rest, word.tone)


def _strip_trailing_spaces(runs: list[TextRun]) -> Line:
    """Return the runs as a line, without any trailing runs of whitespace."""
    stripped = list(runs)
    while stripped and stripped[-1].text.isspace():
        stripped.pop()
    return tuple(stripped)
