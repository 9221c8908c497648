"""A leftover replication throttle is one problem, not a warning per broker on every screen."""

import pytest

from ktui.adapters.cluster.model import THROTTLE, ReadFailure
from ktui.adapters.polling.throttles import LEFTOVER_THROTTLE_MESSAGE
from tests.tui.builders import NOW, kraft, topic
from tests.tui.harness import console


@pytest.mark.slow
async def test_leftover_throttles_on_two_brokers_are_listed_as_one_problem() -> None:
    faults = tuple(
        ReadFailure(THROTTLE, f"broker {number}", LEFTOVER_THROTTLE_MESSAGE, NOW) for number in (1, 2)
    )
    async with console(kraft([topic("orders")], faults=faults)) as ui:
        await ui.press("5")
        row = ui.line_with("T remove throttle")
        assert "leftover throttle on 2" in row
        assert "recovering replicas" in row
        assert "--clear-throttle" not in ui.text
