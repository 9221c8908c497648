"""A program for a real terminal with a large table, whose model keys can replace.

`e` sets an equal model, and `c` sets one with a changed row. After painting, it appends the key to the file that its
argument names.
"""

import sys
from pathlib import Path

from textual.app import App, ComposeResult

from ktui.widgets.tables.big_table import BigTable
from tests.widgets.doubles import COLUMNS, Numbers

ROWS = 200_000


class SwappingApp(App[None]):
    def compose(self) -> ComposeResult:
        yield BigTable(COLUMNS)

    def on_mount(self) -> None:
        self.query_one(BigTable).focus()
        self.show("s", {})

    def show(self, key: str, changed: dict[int, int]) -> None:
        self.query_one(BigTable).show(Numbers(ROWS, changed))
        self.call_after_refresh(self.note, key)

    def note(self, key: str) -> None:
        with Path(sys.argv[1]).open("a") as notes:
            notes.write(key)

    def key_e(self) -> None:
        self.show("e", {})

    def key_c(self) -> None:
        self.show("c", {7: 4242})


if __name__ == "__main__":
    SwappingApp().run()
