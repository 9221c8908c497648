import pytest

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes
from tests.tui.builders import GIB, kraft, topic
from tests.tui.harness import console
from tests.tui.rate_builders import rates

pytestmark = pytest.mark.slow

RATES = {"pay.cards": (8.0,) * 8, "pay.refunds": (2.0,) * 8, "repay.loans": (40.0,) * 8}


def teams() -> ClusterSnapshot:
    sizes = dict.fromkeys(RATES, GIB)
    return kraft(map(topic, (*RATES, "repay.unknown", "orders")), sizes=DiskSizes(by_topic=sizes))


async def test_tab_sums_by_prefix_and_enter_lists_exactly_the_topics_of_a_prefix() -> None:
    async with console(teams()) as ui:
        await ui.press("3", "tab")
        await ui.move(rates(RATES))
        assert ui.lines[2].startswith("Topics  5 in 3 prefixes")
        assert ui.line_with("repay.").split()[-8:] == [
            "repay.",
            "2",
            "6",
            "ok",
            "≥40",
            "▅" * 8,
            "?",
            "≥1.0Gi",
        ]
        assert ui.line_with(" pay.").split()[-8:] == ["pay.", "2", "6", "ok", "10", "▅" * 8, "?", "2.0Gi"]
        await ui.press("g", "down", "enter")
        assert ui.lines[2].startswith("Topics pay.*  2 of 5  10 msg/s  2.0Gi")
        assert "loans" not in ui.text
        await ui.press("escape")
        assert "[by prefix]" in ui.lines[2]
        await ui.press("3")
        assert ui.lines[2].startswith("Topics  5 of 5  ")


async def test_filter_shows_its_totals_and_applies_to_both_tabs() -> None:
    async with console(teams()) as ui:
        await ui.move(rates(RATES))
        await ui.command("topics pay")
        assert ui.lines[2].startswith("Topics  4 of 5  ≥50 msg/s  ≥3.0Gi")
        await ui.press("tab")
        assert ui.lines[2].startswith("Topics  4 in 2 prefixes  ≥50 msg/s  ≥3.0Gi")
        await ui.press("escape", "tab")
        assert "msg/s" not in ui.lines[2]
