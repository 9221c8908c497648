"""Instrumented table models and single-widget apps for widget tests."""

from collections.abc import Hashable, Sequence

from textual import on
from textual.app import App, ComposeResult
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import SELECTED_MARK, Align, ColumnSpec, TextRun

COLUMNS = (
    ColumnSpec("name", "NAME", 20, grow=True),
    ColumnSpec("value", "VALUE", 8, Align.RIGHT),
)
LETTERS = [f"{letter}{number}" for letter in "abcdefgh" for number in range(10)]


class Names:
    """A model with one row per name, which counts row lookups."""

    def __init__(self, names: Sequence[str], values: dict[str, int] | None = None) -> None:
        self._names = names
        self._values = values or {}
        self._index = {name: index for index, name in enumerate(names)}
        self.row_calls = 0

    @property
    def count(self) -> int:
        return len(self._names)

    def row(self, index: int) -> Row:
        self.row_calls += 1
        name = self._names[index]
        return Row(name, (TextRun(name), TextRun(str(self._values.get(name, 0)))))

    def index_of(self, key: Hashable) -> int | None:
        return self._index.get(str(key))


class Numbers:
    """A model with too many rows to build in full. Each key and name is derived from the index."""

    def __init__(self, count: int, changed: dict[int, int] | None = None) -> None:
        self.count = count
        self.changed = changed or {}
        self.row_calls = 0

    def row(self, index: int) -> Row:
        self.row_calls += 1
        return Row(index, (TextRun(f"topic-{index}"), TextRun(str(self.changed.get(index, 0)))))

    def index_of(self, key: Hashable) -> int | None:
        return key if isinstance(key, int) and key < self.count else None


class CountingTable(BigTable):
    """Counts the lines that are drawn."""

    rendered: list[int]

    def render_line(self, y: int) -> Strip:
        self.__dict__.setdefault("rendered", []).append(y)
        return super().render_line(y)


class TableApp(App[None]):
    def __init__(self, table: CountingTable | None = None) -> None:
        super().__init__()
        self.table = table or CountingTable(COLUMNS, empty_text="Nothing here.")
        self.heard: list[Message] = []

    def compose(self) -> ComposeResult:
        yield self.table

    def on_mount(self) -> None:
        self.table.focus()

    def on_big_table_highlighted(self, event: BigTable.Highlighted) -> None:
        self.heard.append(event)

    def on_big_table_selected(self, event: BigTable.Selected) -> None:
        self.heard.append(event)

    def on_big_table_mark_toggled(self, event: BigTable.MarkToggled) -> None:
        self.heard.append(event)

    @on(BigTable.HeaderClicked)
    def note_header_click(self, event: BigTable.HeaderClicked) -> None:
        self.heard.append(event)


class WidgetApp(App[None]):
    """An app with one widget, which records the messages of the given types."""

    def __init__(self, *widgets: Widget) -> None:
        super().__init__()
        self.widgets = widgets

    def compose(self) -> ComposeResult:
        yield from self.widgets


def shown_lines(widget: Widget) -> list[str]:
    return [widget.render_line(y).text.rstrip() for y in range(widget.size.height)]


def shown_rows(table: BigTable) -> list[str]:
    """Return the first word of each visible row, without the selection mark."""
    lines = [text.removeprefix(SELECTED_MARK) for text in shown_lines(table)[1:]]
    return [text.split()[0] for text in lines if text.strip()]
