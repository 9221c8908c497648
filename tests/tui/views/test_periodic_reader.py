"""Which requests of a view count as automatic."""

import asyncio

import pytest

from ktui.adapters.client.connections.gate.activity import current_activity
from ktui.tui.views.periodic_reader import PeriodicReader
from tests.tui.builders import small
from tests.tui.harness import console


@pytest.mark.slow
async def test_only_repeats_are_automatic_and_a_refresh_overtakes_one_that_is_held() -> None:
    are_automatic: list[bool] = []

    async def read(_: object) -> int:
        activity = current_activity()
        are_automatic.append(activity is not None)
        if activity is not None:
            with activity.held():
                await asyncio.Event().wait()
        return len(are_automatic)

    async with console(small(), cluster=type("Cluster", (), {"pool": None})()) as ui:
        reader = PeriodicReader(ui.app.state, ui.app.screen, lambda: None, read, period_s=0)
        reader.refresh_if_due()
        await ui.until(lambda: reader.value == 1)
        reader.refresh_if_due()
        await ui.until(lambda: len(are_automatic) == 2)
        ui.app.state.refresh()
        reader.refresh_if_due()
        await ui.until(lambda: reader.value == 3)
    assert are_automatic == [False, True, False]
