"""The line above the key bar that shows the selected object's name in full."""

from typing import Final

from rich.cells import chop_cells

from ktui.tui.subject import Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, text_width

_ALWAYS_FITS: Final = 16
"""The width of a name that no table has to shorten."""
_MAX_LINES: Final = 6
"""Enough for the longest topic name in the narrowest window. A group's name has no such limit."""
_NOUNS: Final = {Kind.ACL: "ACL", Kind.SCHEMA: "subject"}


class SubjectLine(LinesPanel):
    """A line that takes room only once a long name is selected, and then keeps it so that the table does not jump."""

    DEFAULT_CSS = "SubjectLine { height: 0; background: $surface; overflow: hidden hidden; }"

    def __init__(self) -> None:
        super().__init__()
        self._reserved = 0

    def follow(self, subject: Subject, *, may_shrink: bool = False) -> None:
        lines = subject_lines(subject, self.app.size.width)
        is_needed = any(text_width(ref.name) > _ALWAYS_FITS for ref in subject.chain)
        height = max(len(lines) if is_needed else 0, 0 if may_shrink else self._reserved)
        if height != self._reserved:
            self._reserved = self.styles.height = height
        if height and lines != self.lines:
            self.show(lines)


def subject_lines(subject: Subject, width: int) -> tuple[Line, ...]:
    """Format the object, wrapped if necessary, and as many of its parents as fit beside it."""
    if not subject.chain:
        return ()
    first, *parents = subject.chain
    noun = TextRun(f" {_NOUNS.get(first.kind, first.kind)} ", Tone.MUTED)
    name = safe(first.full_name)
    line: Line = (noun, TextRun(name))
    if cell_width(line) > width:
        return tuple((TextRun(piece),) for piece in chop_cells(name, max(2, width))[:_MAX_LINES])
    for parent in parents:
        longer = (*line, TextRun(f"  · {parent.kind} {safe(parent.name)}", Tone.MUTED))
        if parent.name not in first.name.split() and cell_width(longer) <= width:
            line = longer
    return (line,)
