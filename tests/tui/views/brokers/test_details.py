"""The partitions of the selected broker appear below a short broker list."""

from __future__ import annotations

import pytest

from tests.tui.builders import small, without_broker_2
from tests.tui.harness import Console, console


async def test_broker_details_show_the_leader_count_when_healthy_and_the_impact_when_down() -> None:
    async with console(small(), size=(120, 40)) as ui:
        await ui.press("2")
        assert "─ ● Broker 1 " in ui.text
        assert "leads 10 partitions" in ui.text
        await ui.press("j")
        await ui.publish(without_broker_2(small()))
        assert "─ ✕ Broker 2 " in ui.text
        assert ui.text.index("acks=all writes rejected") < ui.text.index("next failure blocks writes")


async def test_problem_details_are_hidden_in_a_short_terminal() -> None:
    async with console(small(), size=(80, 15)) as ui:
        await ui.press("5")
        await ui.publish(without_broker_2(small()))
        assert "─ orders " not in ui.text


async def test_brokers_screen_selects_the_missing_broker_when_first_opened_after_an_outage() -> None:
    async with console(small(), size=(120, 40), first_screen="brokers") as shown:
        await shown.publish(without_broker_2(small()))
        assert shown.app.screen.focused is not None
        assert selected(shown) == "1"  # The cursor stays put while the screen is open.
        await shown.press("1", "2")
        assert selected(shown) == "2"
        await shown.until(lambda: "✕ Broker 2 left at 13:59:19" in shown.text)
        assert "under min ISR" in shown.text
        assert "orders ×6" in shown.text
        await shown.press("up", "1", "2")
        assert selected(shown) == "1"  # The outage has already been shown.


@pytest.mark.thorough
async def test_enter_shows_the_worst_partitions_of_a_missing_broker_first() -> None:
    async with console(without_broker_2(small()), size=(120, 40), first_screen="brokers") as shown:
        await shown.press("enter")
        await shown.until(lambda: "HEALTH↓" in shown.text)
        await shown.until(lambda: shown.lines[4].split()[:1] == ["▌"])
        assert "orders" in shown.lines[4]
        await shown.press("escape", "up", "enter")
        await shown.until(lambda: "TOPIC↑" in shown.text)


def selected(shown: Console) -> str:
    """The broker under the cursor."""
    return (
        next(line for line in shown.lines if line.startswith("▌"))[1:]
        .replace("✕", "")
        .replace("◆", "")
        .split()[0]
    )
