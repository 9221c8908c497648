"""The initial cursor position on the Brokers screen."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import DiskSizes
from ktui.tui.resources.brokers import SelectedBroker
from tests.tui.builders import small, without_broker_2
from tests.tui.harness import console

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("keys", "chosen"), [((), 2), (("j",), 1)], ids=["untouched", "a key was pressed"])
async def test_cursor_jumps_to_the_missing_broker_after_loading_unless_the_user_pressed_a_key(
    keys: tuple[str, ...], chosen: int
) -> None:
    now = without_broker_2(small())
    async with console(replace(now, brokers=(), brokers_loaded=False)) as ui:
        await ui.press("2", *keys)
        await ui.publish(now)
        assert ui.app.pages.view.current_selection().resource == SelectedBroker(chosen)


async def test_broker_page_opens_with_its_largest_partition_selected() -> None:
    sizes = DiskSizes(1, replicas={1: {"orders": {0: 5, 3: 900}}})
    async with console(replace(small(), sizes=sizes), first_screen="brokers") as ui:
        await ui.press("enter")
        await ui.until(lambda: ui.lines[5].split()[:3] == ["▌", "orders", "3"])
