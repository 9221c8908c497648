"""Copying and filtering on the Brokers screen, whose keys apply to the table or to the map."""

import pytest

from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_pressing_y_twice_on_a_broker_row_copies_the_broker_address():
    async with console(small()) as ui:
        await ui.press("2", "g", "y")
        await ui.until(lambda: "address)" in ui.text)
        await ui.press("y")
        broker = small().brokers[0]
        assert ui.app.clipboard == f"{broker.host}:{broker.port}"


async def test_y_key_copies_the_placement_map_cell_and_a_second_press_copies_the_topic_name():
    async with console(small()) as ui:
        await ui.press("2", "tab")
        await ui.until(lambda: "all topics" in ui.text)
        await ui.press("down", "y")
        topic = ui.app.pages.view.current_topic()
        assert ui.app.clipboard.startswith(f"{topic} on broker ")
        await ui.press("y")
        assert ui.app.clipboard == topic


async def test_brokers_screen_explains_how_to_filter_topics_if_the_filter_matches_no_broker():
    async with console(small()) as ui:
        await ui.press("2")
        await ui.until(lambda: "tab map" in ui.keys)
        await ui.press("slash", *"pay", "enter")
        await ui.until(lambda: "map's topics, press esc, tab and /" in ui.text)
