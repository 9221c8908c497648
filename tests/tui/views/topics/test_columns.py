"""Adding a column to Topics takes one declaration."""

import csv
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.loaded_modules import ROOT

# The screens read the table when they are imported, so the column is added in a fresh interpreter.
PROGRAM = """
import asyncio, os, sys
from pathlib import Path

from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.views.topics import columns
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun

LETTERS = Column(
    ColumnSpec("letters", "LETTERS", 8, Align.RIGHT),
    lambda topic, _: TextRun("long" if len(topic.name) > 7 else "short", value=len(topic.name)),
    help="the length of the name",
    sort=Sort(lambda topic, _: -len(topic.name)),
)
columns.TABLE = Columns(*columns.TABLE.declared, LETTERS, layout=columns.TABLE.layout)

from tests.tui.builders import small
from tests.tui.harness import console

async def main():
    os.chdir(sys.argv[1])
    async with console(small(), size=(200, 45)) as ui:
        await ui.press("3")
        await ui.command("sort letters")
        await ui.until(lambda: "LETTERS↓" in ui.text and "audit.log" in ui.lines[4])
        Path("table.txt").write_text(ui.text)
        await ui.command("export csv")
        await ui.until(lambda: "Written to" in ui.text)  # The rest wraps where the path ends.
        await ui.press("question_mark", "tab")
        await ui.until(lambda: "Legend" in ui.text)
        Path("help.txt").write_text(ui.text)

asyncio.run(main())
"""


@pytest.mark.slow
def test_one_declaration_adds_a_column_that_is_drawn_sorted_exported_and_explained(tmp_path: Path) -> None:
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, tmp_path], cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr

    lengths = [("audit.log", "9"), ("invoices", "8"), ("payments", "8"), ("orders", "6")]
    rows = [line.strip("▌ ").split() for line in (tmp_path / "table.txt").read_text().splitlines()[4:8]]
    assert [(row[0], row[-1]) for row in rows] == [
        (name, "short" if name == "orders" else "long") for name, _ in lengths
    ]
    (export,) = tmp_path.glob("*.csv")
    exported = csv.DictReader(export.read_text(encoding="utf-8-sig").splitlines())
    assert [(row["name"], row["letters"]) for row in exported] == lengths
    legend = [line.split() for line in (tmp_path / "help.txt").read_text().splitlines()]
    assert any(" ".join(words).startswith("LETTERS the length of the name") for words in legend)
