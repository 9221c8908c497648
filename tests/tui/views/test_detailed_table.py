"""The details below a table fit the space that the table leaves."""

from dataclasses import replace

import pytest

from tests.tui.builders import broker, kraft, topic, without_broker_2
from tests.tui.harness import console


@pytest.mark.slow
@pytest.mark.parametrize("more", [2, 6])
async def test_details_panel_shrinks_when_the_table_grows(more: int) -> None:
    ill = without_broker_2(kraft([topic(f"topic-{number}", 6) for number in range(8)]))
    async with console(ill, size=(80, 40)) as ui:  # Tall enough for the whole placement map.
        await ui.press("2", "down")
        panel = ui.app.pages.view.query_one(".details")
        before = panel.size.height
        others = tuple(broker(number) for number in range(4, 4 + more))
        await ui.publish(replace(ill, revision=2, brokers=(*ill.brokers, *others)))
        await ui.settle()
        assert panel.size.height == before - more
        assert not panel.show_vertical_scrollbar
