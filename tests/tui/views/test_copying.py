"""`y` copies values, whatever the terminal has room to draw."""

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.tui.exports.table_file import tab_separated
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun
from tests.tui.builders import kraft, small, topic, without_broker_2
from tests.tui.group_builders import detail, part, view
from tests.tui.harness import console
from tests.tui.rate_builders import rates


def test_row_has_the_values_of_the_export_and_stays_one_line() -> None:
    columns = [ColumnSpec("name", "NAME", 5), *(ColumnSpec(key, key, 5, Align.RIGHT) for key in "abc")]
    rate = (TextRun("505", value=505.0), TextRun("  start ▅▅"))
    row = Row("key", (TextRun("a…", value="a\tb\n"), rate, TextRun("4.0Ki", value=4096), TextRun("?")))
    name, *values = tab_separated(row, columns).split("\t")
    assert name.isprintable()
    assert values == ["505", "4096", ""]


def test_list_is_copied_as_in_the_export() -> None:
    names = (TextRun("", value=("a", "b")), TextRun("a"), TextRun(", +1"))
    assert tab_separated(Row("key", (names,)), [ColumnSpec("groups", "GROUPS", 5)]) == "a b"


@pytest.mark.slow
async def test_problem_is_the_same_text_on_both_screens_at_any_size() -> None:
    copied = set()
    for screen, size in (("problems", (80, 24)), ("overview", (80, 24)), ("problems", (160, 45))):
        async with console(without_broker_2(small()), size=size, first_screen=screen) as ui:
            await ui.press("y")
            copied.add(ui.app.clipboard)
    (text,) = copied
    assert text.startswith("local: broker 2 is down")
    assert "at min ISR" in text
    assert "Next: " in text
    assert not any(part in text for part in ("…", "─", "   ", "press "))


@pytest.mark.slow
async def test_problem_has_the_whole_names_of_the_affected_topics() -> None:
    name = "prod.logistics.fleet." + "very-long-" * 6 + "v2"
    async with console(without_broker_2(kraft([topic(name)])), first_screen="problems") as ui:
        await ui.press("y")
        assert f"producers to {name} " in ui.app.clipboard


@pytest.mark.slow
async def test_problem_has_a_shell_command_instead_of_a_key() -> None:
    late = detail("billing", part(0, 0, 50, status=LagStatus.WARNING, behind_s=900.0))
    async with console(small(), first_screen="problems") as ui:
        ui.feed.publish(groups=view(details={"billing": late}))
        await ui.until(lambda: "billing is falling behind" in ui.text)
        await ui.press("y")
        assert ui.app.clipboard.endswith("Next: ktui group why billing")


@pytest.mark.slow
async def test_overview_row_has_the_whole_name() -> None:
    name = "prod.commerce.orders." + "very-long-" * 6 + "v1"
    async with console(kraft([topic(name)])) as ui:
        await ui.move(rates({name: (100.0, 100.0)}))
        board = ui.app.pages.view._board
        board.select(next(key for key in board.keys if key.place.subject == name))
        assert name not in "\n".join(ui.lines[:-3])
        await ui.press("y")
        assert ui.app.clipboard.split() == [name, "100"]
