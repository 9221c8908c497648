"""What long topic names may take from the other columns."""

import re

import pytest

from ktui.tui.cells.rates import message_rate_column
from ktui.tui.cells.response_times import response_column
from ktui.tui.cells.row_order import starts_descending
from tests.support.naming import LONG_NAMINGS, changelog
from tests.tui.builders import kraft, topic, without_broker_2
from tests.tui.harness import console
from tests.tui.rate_builders import rates

STEMS = ("orders", "payments", "invoices", "refunds")


@pytest.mark.slow
@pytest.mark.parametrize(("width", "cells"), [(80, 8), (100, 8), (160, 15)])
async def test_topics_keep_their_sparklines_beside_long_names(width: int, cells: int) -> None:
    names = [naming(stem) for naming in LONG_NAMINGS for stem in STEMS]
    healthy = kraft([topic(name, 3) for name in names])
    async with console(healthy, size=(width, 24)) as ui:
        await ui.command("topics")
        for snapshot, health in ((healthy, "ok"), (without_broker_2(healthy), "at min ISR")):
            ui.feed.publish(snapshot, rates=rates({names[0]: (20.0,) * 30}))
            row = re.compile(f"{health} +20 ▅{{{cells}}}")
            await ui.until(lambda row=row: row.search(ui.text))


@pytest.mark.slow
@pytest.mark.parametrize("width", [80, 120, 160])
async def test_one_long_name_displaces_no_column(width: int) -> None:
    shown = []
    for name in ("fraud-scoring-results", changelog("orders")):
        async with console(kraft([topic(each, 3) for each in (*STEMS, name)]), size=(width, 24)) as ui:
            await ui.command("topics")
            shown.append(ui.app.pages.view.table.shown_columns)
    assert shown[0] == shown[1]


def test_columns_with_a_sparkline_sort_the_highest_value_first() -> None:
    assert starts_descending(message_rate_column(12))
    assert starts_descending(response_column(6))


@pytest.mark.slow
@pytest.mark.parametrize(("keys", "selected"), [("j", "t-59"), ("Gk", "t-58")])
async def test_new_order_is_shown_from_its_first_row(keys: str, selected: str) -> None:
    async with console(kraft([topic(f"t-{number:02}", 1 + number) for number in range(60)])) as ui:
        await ui.press("3", *keys)
        await ui.command("sort part")
        await ui.until(lambda: "t-59" in ui.lines[4])
        assert ui.app.pages.view.table.cursor_key == selected


@pytest.mark.slow
async def test_saved_order_that_loads_late_leaves_the_cursor_on_its_row() -> None:
    async with console(kraft([topic(f"t-{number:02}", 1 + number) for number in range(60)])) as ui:
        await ui.press("3", "j")
        view = ui.app.pages.view
        ui.app.state.memory._sorts_to_restore[view._saved_table_name] = ("partitions", True)
        view.update_view()
        await ui.until(lambda: view.table.listed_rows.row(0).key == "t-59")
        assert view.table.cursor_key == "t-01"


@pytest.mark.slow
async def test_row_chosen_while_a_new_order_is_built_keeps_the_cursor(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with console(kraft([topic(f"t-{number:02}", 1 + number) for number in range(60)])) as ui:
        await ui.press("3", "j")
        view = ui.app.pages.view
        with monkeypatch.context() as slow:
            slow.setattr(view.rebuild, "request", lambda from_start=False: None)
            await ui.command("sort part")
            await ui.press("j")
        view.update_view()
        await ui.until(lambda: view.table.listed_rows.row(0).key == "t-59")
        assert view.table.cursor_key == "t-02"


@pytest.mark.slow
@pytest.mark.parametrize(("keys", "selected"), [("", "t-59"), ("jk", "t-00")])
async def test_only_an_untouched_cursor_stays_on_top_when_the_rates_arrive(keys: str, selected: str) -> None:
    names = [f"t-{number:02}" for number in range(60)]
    async with console(kraft([topic(name, 1) for name in names]), first_screen="topics") as ui:
        table = ui.app.pages.view.table
        await ui.until(lambda: table.cursor_key == "t-00")
        await ui.press(*keys)
        await ui.move(rates({name: (10.0 * number,) * 3 for number, name in enumerate(names)}), 30)
        await ui.until(lambda: table.listed_rows.row(0).key == "t-59")
        assert table.cursor_key == selected


@pytest.mark.slow
async def test_cursor_returns_to_the_first_row_that_a_key_has_opened() -> None:
    names = [f"t-{number:02}" for number in range(60)]
    async with console(kraft([topic(name, 1) for name in names]), first_screen="topics") as ui:
        table = ui.app.pages.view.table
        await ui.until(lambda: table.cursor_key == "t-00")
        await ui.press("c")
        await ui.move(rates({name: (10.0 * number,) * 3 for number, name in enumerate(names)}), 30)
        await ui.press("escape")
        await ui.until(lambda: table.listed_rows.row(0).key == "t-59")
        assert table.cursor_key == "t-00"
