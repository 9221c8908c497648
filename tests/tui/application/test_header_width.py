"""The header uses the width that it has."""

from __future__ import annotations

from tests.tui.builders import kraft, partition, topic, without_broker_2
from tests.tui.harness import console


async def test_the_header_shortens_a_name_only_if_it_must() -> None:
    name = "team-payments.settlement-events.reconciled.v2"
    snapshot = without_broker_2(kraft([topic(name, [partition(0, (2,))])]))
    async with console(snapshot, size=(160, 45)) as ui:
        assert f"{name} is offline" in ui.header
        await ui.pilot.resize_terminal(80, 24)
        await ui.until(lambda: "…" in ui.header and "is offline" in ui.header)
