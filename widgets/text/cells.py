"""The plain values that widgets draw: text runs with a tone, and table column specs."""

from dataclasses import KW_ONLY, field
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen

SELECTED_MARK: Final = "▌"
"""The marker at the left of the selected row."""

NO_VALUE: Final = sentinel("NO_VALUE")
"""The `value` of a text run that stands for nothing more than its text."""


class Tone(StrEnum):
    """The semantic role of a piece of text, which each widget maps to a theme style."""

    NORMAL = "normal"
    MUTED = "muted"
    GOOD = "good"
    WARN = "warn"
    BAD = "bad"
    ACCENT = "accent"
    TITLE = "title"
    MARK = "mark"
    CHANGED = "changed"
    KEY = "key"
    CURRENT = "current"
    """The current location, such as the active tab."""
    PAST = "past"
    """The older part of a curve. The newest part is ACCENT."""
    STEADY = "steady"
    """A sparkline without a change, which is dimmer than any text. One with a change is ACCENT."""
    RULE = "rule"
    """Borders and separator lines."""
    NUMBER = "number"
    BADGE_RED = "badge-red"
    BADGE_YELLOW = "badge-yellow"
    BADGE_GREEN = "badge-green"
    BADGE_BLUE = "badge-blue"
    BADGE_MAGENTA = "badge-magenta"
    BADGE_CYAN = "badge-cyan"
    BADGE_GREY = "badge-grey"


class Align(StrEnum):
    """The horizontal alignment of text in a column."""

    LEFT = "left"
    RIGHT = "right"


@frozen
class TextRun:
    """A piece of text in a single tone. The text must already be free of control characters."""

    text: str
    tone: Tone = Tone.NORMAL
    is_spare: bool = False
    """Whether to omit the run entirely, instead of truncating it, if it does not fit."""
    value: object = field(default=NO_VALUE, compare=False, repr=False)
    """The exact value that the text rounds or abbreviates, or None if it is unknown. Tables sort and export it."""


type Line = tuple[TextRun, ...]
type Cell = TextRun | Line


@frozen
class ColumnSpec:
    """The definition of a table column, with widths in terminal cells.

    The column can shrink to `min_width` (0 means no shrinking) and grow to `max_width` (0 means no limit). If
    the columns do not fit, the highest `rank` is dropped first, and rank 0 is never dropped. A column with
    `min_spare` is shown only if that many cells remain beyond the minimum widths. With `holds_names`, long text is
    shortened to the words in which the rows differ, and the column is widened if those do not fit.
    """

    key: str
    title: str
    width: int
    align: Align = Align.LEFT
    _: KW_ONLY
    grow: bool = False
    min_width: int = 0
    max_width: int = 0
    rank: int = 0
    min_spare: int = 0
    holds_names: bool = False
    holds_status: bool = False
    """Whether the column sorts by the severity of its tone before its text."""
    is_sortable: bool = True
    label: str = ""
    """The column's name in messages and exports, if neither its title nor its key is suitable."""
    unit: str = ""
    """The unit of the exact values, such as `bytes`, if the name does not imply it."""
    spark_width: int = 0
    """The number of cells at the end that hold a sparkline, which is the last thing to give way to names."""
    spark_title: str = ""
    """The heading of the sparkline, such as its span. It is no part of the column's name."""
    yields_to_names: bool = False
    """Whether the column is dropped despite a rank of 0, if names cannot be told apart otherwise."""
    export_position: int = 0
    """Exports are ordered by this, and then as the columns are displayed."""

    @property
    def name(self) -> str:
        """Return the column's name in lower case. An abbreviated title, such as `PART`, is spelled out by the key."""
        title = self.title.strip().lower()
        return self.label or (self.key if self.key.startswith(title) else title)

    @property
    def narrowest_width(self) -> int:
        """Return the smallest width that the column can shrink to."""
        return min(self.width, self.min_width) if self.min_width else self.width


def line(*parts: str | TextRun) -> Line:
    """Build a line from text runs and plain strings."""
    return tuple(TextRun(part) if isinstance(part, str) else part for part in parts)


def as_line(cell: Cell) -> Line:
    """Return a cell as a line, wrapping a single run in a tuple."""
    return (cell,) if isinstance(cell, TextRun) else cell


def plain(cell: Cell) -> str:
    """Return a cell's text without its tones."""
    return "".join(run.text for run in as_line(cell))
