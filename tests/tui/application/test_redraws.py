"""A cluster state redraws a screen only if the screen shows something of what is new."""

from unittest.mock import Mock

import pytest

from ktui.adapters.brokers.latency.model import LatencySnapshot
from tests.tui.builders import large
from tests.tui.harness import console
from tests.tui.rate_builders import busy


@pytest.mark.slow
@pytest.mark.parametrize(
    ("screen", "redraws"), [("topics", 0), ("overview", 0), ("brokers", 1), ("latency", 1)]
)
async def test_response_times_redraw_only_their_screens_and_rates_redraw_all(
    screen: str, redraws: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with console(large(3, 1), first_screen=screen) as ui:
        await ui.move(busy())
        monkeypatch.setattr(ui.app.pages.view, "tick", tick := Mock())
        ui.feed.publish(latency=LatencySnapshot())
        await ui.until(lambda: ui.app.state.cluster_state is ui.feed.state)
        assert tick.call_count == redraws
        ui.feed.publish(latency=LatencySnapshot(), rates=busy(2))
        await ui.until(lambda: ui.app.state.cluster_state is ui.feed.state)
        assert tick.call_count == redraws + 1
