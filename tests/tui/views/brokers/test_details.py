"""The partitions of the selected broker appear below a short broker list."""

import pytest

from tests.tui.builders import kraft, partition, small, topic, without_broker_2
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow


async def test_details_panel_shows_the_impact_when_the_selected_broker_goes_down() -> None:
    async with console(small(), size=(120, 40)) as ui:
        await ui.press("2")
        assert "─ ● Broker 1 " in ui.text
        assert "leads 10 partitions" in ui.text
        await ui.press("j")
        await ui.publish(without_broker_2(small()))
        assert "─ ✕ Broker 2 " in ui.text
        assert ui.text.index("acks=all writes rejected") < ui.text.index("next failure blocks writes")


@pytest.mark.parametrize(("height", "has_details"), [(15, False), (40, True)])
async def test_problem_details_are_hidden_when_the_table_fills_the_screen(
    height: int, has_details: bool
) -> None:
    topics = [topic(f"orders-{number}", [partition(0, [1, 2, 3], [1])]) for number in range(10)]
    async with console(kraft(topics), size=(80, height)) as ui:
        await ui.press("5", "tab")
        await ui.until(lambda: "10 partitions in 10 topics" in ui.text)
        await ui.until(lambda: "orders-0" in ui.text and ("─ orders-0 " in ui.text) is has_details)
        await ui.settle()
        assert ("─ orders-0 " in ui.text) is has_details


async def test_brokers_screen_selects_the_missing_broker_when_first_opened_after_an_outage() -> None:
    async with console(small(), size=(120, 40), first_screen="brokers") as shown:
        await shown.publish(without_broker_2(small()))
        assert shown.app.screen.focused is not None
        assert selected(shown) == "1"  # The cursor stays put while the screen is open.
        await shown.press("1", "2")
        assert selected(shown) == "2"
        await shown.until(lambda: "✕ Broker 2 down since 13:59:19" in shown.text)
        assert "under min ISR" in shown.text
        assert "orders ×6" in shown.text
        await shown.press("up", "1", "2")
        assert selected(shown) == "1"  # The outage has already been shown.


@pytest.mark.extended
async def test_enter_shows_the_worst_partitions_of_a_missing_broker_first() -> None:
    async with console(without_broker_2(small()), size=(120, 40), first_screen="brokers") as shown:
        await shown.press("enter")
        await shown.until(lambda: "HEALTH↓" in shown.text)
        await shown.until(lambda: shown.lines[5].split()[:1] == ["▌"])
        assert "orders" in shown.lines[5]
        await shown.press("escape", "up", "enter")
        await shown.until(lambda: "TOPIC↑" in shown.text)


def selected(shown: Console) -> str:
    """Return the broker under the cursor."""
    return (
        next(line for line in shown.lines if line.startswith("▌"))[1:]
        .replace("✕", "")
        .replace("◆", "")
        .split()[0]
    )
