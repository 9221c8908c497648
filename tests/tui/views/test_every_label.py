"""Checks the labels in every table of every screen, under the naming schemes of production clusters."""

import re
from collections.abc import Hashable
from pathlib import Path

import pytest

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.application.command_line import parse
from ktui.tui.views.pages import load_view_class
from ktui.tui.views.records.tail.queries import counting_by
from ktui.tui.views.tabbed_view import TabbedView
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.grid import Grid
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import plain
from tests.support.naming import LONG_NAMINGS, Naming, dotted
from tests.tui.builders import kraft, topic
from tests.tui.harness import SMALL, Console, console
from tests.tui.views.filled_console import SUBJECTS, filled_console, named

pytestmark = pytest.mark.slow

Seen = dict[tuple[str, Hashable], str]
"""The label of each name, by column key and name."""


async def finish(ui: Console) -> None:
    await ui.settle()
    await ui.until(lambda: all(one.is_finished for one in ui.app.workers if one.group == "rebuild"))


def read_labels(table: BigTable, seen: Seen) -> None:
    """Add the visible labels to those seen before, none of which may have changed."""
    width, height = table.scrollable_content_region.size
    top = table.scroll_offset.y
    is_map = isinstance(table, Grid)
    layout = table._painter.column_layout(width)
    for position in range(top, min(table.listed_rows.count, top + height - 1)):
        row = table.listed_rows.row(position)
        text = table.render_line(position - top + 1).text[GUTTER:]
        for column in layout[:1] if is_map else (each for each in layout if each.spec.holds_names):
            name = row.key if is_map else plain(row.cells[column.index])
            label = text[column.start : column.start + column.width].strip()
            assert seen.setdefault((column.spec.key, name), label) == label


async def scroll_through(ui: Console, table: BigTable, seen: Seen) -> None:
    for position in (*range(0, table.listed_rows.count, table.size.height - 1), table.listed_rows.count):
        table.move_to_index(position)
        if table.cursor_index not in table.visible_rows:
            await ui.settle()
        read_labels(table, seen)
    assert len({(column, label) for (column, _), label in seen.items()}) == len(seen), seen
    assert not any(re.search("[#~]", label) for label in seen.values()), seen


async def check_visible_tables(ui: Console) -> None:
    """Read each table at its normal height, and then one row at a time."""
    await finish(ui)
    for table in ui.app.pages.view.query(BigTable):
        if table.size.height and (isinstance(table, Grid) or any(spec.holds_names for spec in table.columns)):
            await ui.until(lambda table=table: table.listed_rows.count > 0)  # type: ignore[misc]
            seen: Seen = {}
            read_labels(table, seen)
            table.styles.max_height = 2
            await ui.settle()
            await scroll_through(ui, table, seen)
            table.styles.max_height = None


@pytest.mark.extended(unless=["dotted"])
@pytest.mark.parametrize("naming", LONG_NAMINGS)
async def test_labels_differ_and_survive_scrolling_on_every_screen(
    naming: Naming, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    async with filled_console(monkeypatch, tmp_path, naming, SMALL) as ui:
        for name in (name for name in SCREENS if issubclass(load_view_class(name), TableScreen)):
            tail = counting_by(TailSpec(naming("orders")), "key") if name == "record-counts" else None
            await ui.app.dispatch.go(Location(name, named(SUBJECTS.get(name), naming), tail=tail))
            view = ui.app.pages.view
            await check_visible_tables(ui)
            if isinstance(view, TabbedView):
                for tab in list(view.tables):
                    view.go_to_tab(tab)
                    await check_visible_tables(ui)
            for _ in range(2 if name in ("problems", "brokers") else 0):
                await ui.press("tab")
                await check_visible_tables(ui)


@pytest.mark.extended(unless=["changelog"])
@pytest.mark.parametrize("naming", LONG_NAMINGS)
async def test_labels_of_a_long_list_survive_sorting(naming: Naming) -> None:
    async with console(kraft(topic(naming(f"shard{number}"), 1 + number % 2) for number in range(210))) as ui:
        for screen, sorts in (
            ("topics", ("name desc", "partitions", "min")),
            ("partitions", ("topic", "leader")),
        ):
            await ui.app.dispatch.go(Location(screen))
            seen: Seen = {}
            for sort in sorts:
                await ui.app.dispatch.run_typed(parse(f"sort {sort}"))
                await finish(ui)
                await scroll_through(ui, ui.app.pages.view.query(BigTable).first(), seen)
            assert len(seen) == 210


async def test_facts_stay_visible_beside_long_names(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    async with filled_console(monkeypatch, tmp_path, dotted, SMALL) as ui:
        for screen, patterns in {
            "events": (r"invoices\S*  topic created", r"orders\S*-1 +leader 1 → 2"),
            "problems": (r"broker 2 is down +6 under min ISR", r"✕ broker 2 down: 6 "),
            "transactions": (r"PARTITION +prod\.commerce\.…", r"orders\S*-0 .* 1 group"),
        }.items():
            await ui.app.dispatch.go(Location(screen))
            for pattern in patterns:
                await ui.until(lambda pattern=pattern: bool(re.search(pattern, ui.text)))  # type: ignore[misc]
