"""The breadcrumbs that show the current location and the path to it."""

import pytest

from ktui.tui.actions.page_stack import Location
from ktui.tui.views.view import breadcrumb_line
from ktui.widgets.text.cells import plain
from tests.tui.builders import small
from tests.tui.harness import console


@pytest.mark.parametrize(
    ("places", "text"),
    [
        ([Location("groups")], ""),
        ([Location("topics"), Location("topic", "a"), Location("review"), Location("upgrade")], ""),
        (
            [Location("topics"), Location("topic", "a"), Location("groups"), Location("group", "b")],
            "Groups › b",
        ),
        (
            [Location("groups"), Location("group", "reports"), Location("why", "reports")],
            "Groups › reports › lag causes",
        ),
        (
            [Location("brokers"), Location("broker", 3), Location("broker-settings", 3)],
            "Brokers › broker 3 › configs",
        ),
        ([Location("tail"), Location("tail", "orders")], "Records › orders"),
        ([Location("topics"), *(Location("topic", name) for name in "abcd")], "… › a › b › c › d"),
    ],
)
def test_breadcrumbs_show_the_navigation_path(places: list[Location], text: str) -> None:
    assert plain(breadcrumb_line(places)) == text


@pytest.mark.slow
async def test_breadcrumbs_appear_beside_the_title_only_on_nested_screens() -> None:
    async with console(small()) as ui:
        await ui.press("2", "enter")
        assert ui.lines[2].rstrip().endswith("Brokers › broker 1")
        await ui.press("2")
        assert "›" not in ui.lines[2]
