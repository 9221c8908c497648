"""Puts every table of every screen through sorting, filtering, export and marking.

The screens come from the registry, so a new one is tested as soon as it exists. Its data goes in `filled_console.py`.
"""

import csv
import json
import re
import sys
from collections.abc import Iterator
from itertools import groupby
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.application.command_line import parse
from ktui.tui.cells.values import cell_value
from ktui.tui.exports.table_file import field_name
from ktui.tui.views.pages import load_view_class
from ktui.tui.views.records.tail.queries import counting_by
from ktui.tui.views.tabbed_view import TabbedView
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.tables.rows import Row
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import Align, ColumnSpec
from tests.tui.harness import Console
from tests.tui.views.filled_console import SUBJECTS, exported_files, filled_console

pytestmark = pytest.mark.slow

ONE_AT_A_TIME: Final = {
    "problems": "each problem has a different remedy",
    "transactions": "each transaction needs its own verdict and confirmation",
    "quorum": "voters change one at a time, and brokers are marked on Brokers",
    "latency": "brokers are marked on Brokers",
    "why": "each cause has a different remedy",
    "dlq/letters": "a send-back takes whole causes or one dead letter",
    "tail/picker": "the picker only opens a topic",
    "dlq/picker": "the picker only opens a topic",
    "connector/topics": "changes apply to the connector",
    "connector/offsets": "changes apply to the connector",
}
"""The tables in which the selection follows the cursor, but whose rows cannot be marked, with the reason."""


def _table_screens() -> Iterator[object]:
    for name, screen in SCREENS.items():
        if issubclass(load_view_class(name), TableScreen):
            tail = counting_by(TailSpec("orders"), "key") if name == "record-counts" else None
            yield pytest.param(Location(name, SUBJECTS.get(name), tail=tail), id=name)
        if screen.choice and issubclass(load_view_class(name, is_choice=True), TableScreen):
            yield pytest.param(Location(name), id=f"{name}-picker")


class Table:
    """The active table of a console, driven by its commands."""

    def __init__(self, ui: Console, name: str) -> None:
        assert isinstance(ui.app.pages.view, TableScreen)
        self.ui = ui
        self.name = name
        self.view = ui.app.pages.view
        self.widget = self.view.active_table

    @property
    def rows(self) -> list[Row]:
        return [self.widget.listed_rows.row(index) for index in range(self.widget.listed_rows.count)]

    def values(self, column: ColumnSpec) -> list[object]:
        index = [spec.key for spec in self.widget.columns].index(column.key)
        return [cell_value(row.cells[index], column) for row in self.rows]

    async def run(self, command: str) -> None:
        await self.ui.app.dispatch.run_typed(parse(command))
        await self.finish()

    async def finish(self) -> None:
        workers = self.ui.app.workers
        await self.ui.until(
            lambda: all(one.is_finished for one in workers if one.group in ("rebuild", "export"))
        )


@pytest.mark.extended(unless=["topics", "groups", "brokers", "topic"])
@pytest.mark.parametrize("place", list(_table_screens()))
async def test_every_table_supports_sorting_filtering_export_and_row_marking(
    place: Location, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.app.dispatch.go(place)
        view = ui.app.pages.view
        if isinstance(view, TabbedView):
            for tab in view.tables:
                view.go_to_tab(tab)
                await check_table(Table(ui, f"{place.screen}/{tab}"))
            return
        is_picker = place.subject is None and SCREENS[place.screen].choice
        await check_table(Table(ui, f"{place.screen}/picker" if is_picker else place.screen))
        # These screens show several tables in one widget.
        if place.screen == "problems":
            for mode in ("topics", "partitions"):
                await ui.press("tab")
                await check_table(Table(ui, f"problems/{mode}"))
        elif place.screen == "dlq" and not is_picker:
            await Table(ui, "dlq").run("sort count")
            await ui.press("g", "enter")
            await check_table(Table(ui, "dlq/letters"))


async def check_table(table: Table) -> None:
    try:
        await table.ui.settle()
        await table.finish()
        await table.ui.until(lambda: len(table.rows) >= 2)
        await check_sorting(table)
        await check_filtering(table)
        await check_export(table)
        await check_marking(table)
    except (AssertionError, TimeoutError) as error:
        error.add_note(f"in the table {table.name}")
        raise


async def check_sorting(table: Table) -> None:
    keys = {row.key for row in table.rows}
    columns = table.view.sortable_columns()
    assert len(columns) == len(table.widget.columns) or table.name == "connector/trace"
    for column in columns:
        orders = []
        for direction in ("asc", "desc"):
            await table.run(f"sort {column.name} {direction}")
            assert table.widget.sort == (column.key, direction == "desc")
            assert {row.key for row in table.rows} == keys
            orders.append([value for value, _ in groupby(v for v in table.values(column) if v is not None)])
        if column.key != "readers":  # Topics with equally many groups are tied, whatever the groups' names.
            assert orders[0] == orders[1][::-1], column.name
        numbers = [value for value in orders[0] if isinstance(value, int | float)]
        assert numbers == sorted(numbers), column.name
    if columns:
        await check_sort_key_and_click(table)


async def check_sort_key_and_click(table: Table) -> None:
    await table.run("sort clear")
    default = table.view.effective_sort
    order = [row.key for row in table.rows]
    visited = []
    for _ in range(len(table.widget.columns) + 1):
        await table.run("sort")
        if (chosen := table.view._chosen_sort) is None:
            break
        visited.append(chosen[0])
    assert table.view._chosen_sort is None, "the cycle ends in the default order"
    assert (table.view.effective_sort, [row.key for row in table.rows]) == (default, order)
    keys = [column.key for column in table.view.sortable_columns() if column.min_spare < sys.maxsize]
    first = keys.index(visited[0])
    expected = keys[first:] + keys[:first]
    assert visited == (expected if table.view.has_default_order else expected[:-1]), (
        "hidden columns are included"
    )
    second = lay_out(table.widget.columns, table.widget.scrollable_content_region.width - GUTTER)[1]
    await table.ui.pilot.click(table.widget, offset=(GUTTER + second.start, 0))
    await table.ui.until(lambda: (table.widget.sort or ("",))[0] == second.spec.key)
    clicked = table.widget.sort
    await table.ui.press("S")
    assert clicked is not None
    assert table.widget.sort == (clicked[0], not clicked[1])
    await table.finish()


async def narrow(table: Table) -> None:
    """Apply a filter that keeps some of the rows, trying the words that they show."""
    count = len(table.rows)
    texts = [
        str(value) for column in table.widget.columns for value in table.values(column) if value is not None
    ]
    for word in dict.fromkeys(re.findall(r"[A-Za-z][\w.-]+|^\d+$", "\n".join(texts), re.MULTILINE)):
        table.view.preview_filter(word)
        await table.finish()
        if 0 < len(table.rows) < count:
            return
    # These tables are filtered by topic, and all their rows have the same one.
    assert table.name in ("group/partitions", "connector/offsets"), "no filter narrows the table"
    await table.run("filter orders")


async def check_filtering(table: Table) -> None:
    keys = [row.key for row in table.rows]
    await table.run("filter no-such-text")
    assert len(table.rows) == (table.name == "connector/trace"), "only the heading of a stack trace remains"
    assert "/no-such-text" in table.ui.text
    await table.ui.press("escape")
    await table.finish()
    assert [row.key for row in table.rows] == keys
    await narrow(table)


async def check_export(table: Table) -> None:
    for old in exported_files():
        old.unlink()
    await table.run("export csv")
    await table.run("export json")
    (csv_file,) = exported_files("csv")
    (json_file,) = exported_files("json")
    header, *lines = csv.reader(csv_file.read_text().splitlines(keepends=True))
    objects = json.loads(json_file.read_text())
    assert header == [*map(field_name, sorted(table.widget.columns, key=lambda each: each.export_position))]
    assert len(set(header)) == len(header)
    assert len(lines) == len(objects) == len(table.rows)
    await table.ui.press("escape")
    await table.finish()
    table.ui.app.clear_notifications()
    for column in table.widget.columns:
        if column.align is Align.RIGHT or column.unit:
            rounded = [
                value
                for value in table.values(column)
                if isinstance(value, str) and re.match(r"[<+\d]", value)
            ]
            assert not rounded, f"the column {column.name} has no exact values"


async def check_marking(table: Table) -> None:
    ui = table.ui
    view = table.view
    rows = table.rows
    table.widget.move_to_index(0)
    if not table.widget.can_mark:
        first = view.current_selection()
        table.widget.move_to_index(len(rows) - 1)
        has_changes = any(BY_NAME[name].changes_cluster for name in view.offered_commands())
        assert not has_changes or view.current_selection() == first or table.name in ONE_AT_A_TIME
        await ui.press("space")
        await ui.until(lambda: "These rows cannot be marked" in ui.text)
        ui.app.clear_notifications()
        return
    await ui.press("space")
    await ui.until(lambda: "1 marked" in ui.text)
    assert view.effective_marks == {rows[0].key}
    assert any(line.startswith(" * ") for line in ui.lines)
    await ui.press("u")
    await narrow(table)
    listed = {row.key for row in table.rows}
    await ui.press("asterisk", "escape")
    await table.finish()
    assert view.effective_marks == listed
    if table.name != "safe-to-stop":  # Its marks select the nodes to check together.
        selection = view.current_selection()
        chosen = sum(map(len, selection.partitions.values())) or len(selection.topics)
        assert (
            len(view.marked_resources() or selection.marked_configs) or (selection.is_marked and chosen)
        ) == len(listed)
    await ui.press("u")
    assert not view.marks


async def test_every_screen_that_contains_a_table_subclasses_table_screen(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    async with filled_console(monkeypatch, tmp_path) as ui:
        for name in SCREENS:
            if not issubclass(view_class := load_view_class(name), TableScreen):
                widgets = view_class(ui.app.state).content()
                assert not any(isinstance(widget, BigTable) for widget in widgets), name
