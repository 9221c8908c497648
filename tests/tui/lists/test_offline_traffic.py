import pytest

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.keys import CLUSTER
from ktui.tui.lists.offline_traffic import find_interrupted_topics
from tests.tui.builders import NOW, kraft, partition, topic
from tests.tui.harness import console
from tests.tui.rate_builders import rates

LOST = partition(0, [2], [2], leader=-1)
TOPICS = (
    topic("audit", [LOST]),
    topic("half", [LOST, partition(1, [1])]),
    topic("idle", [LOST]),
    topic("__x", [LOST], is_internal=True),
    topic("orders"),
)
MOVED = (2.0, 2.0, 2.0, None, None)
RATES = rates(
    {
        "audit": MOVED,
        "half": MOVED,
        "idle": (0.0, 0.0, 0.0, None, None),
        "__x": MOVED,
        "orders": (5.0,) * 5,
        CLUSTER: (7.0, 7.0, 7.0, 5.0, 5.0),
    }
)


def test_traffic_that_stops_when_a_topic_goes_offline_is_reported_as_interrupted() -> None:
    assert find_interrupted_topics(TopicMap.of(TOPICS), RATES) == [("audit", NOW - 2, 2.0)]
    assert find_interrupted_topics(TopicMap.of([topic("audit")]), RATES) == []


@pytest.mark.slow
async def test_busy_topic_that_goes_offline_stays_on_the_overview_marked_offline() -> None:
    async with console(kraft(TOPICS), size=(120, 40)) as ui:
        await ui.move(RATES)
        assert ui.line_with("Busiest topics")
        assert any("audit" in line and "? offline" in line and "2.0" in line for line in ui.lines)
        await ui.press("colon")
        await ui.type("stopped")
        await ui.press("enter")
        await ui.until(lambda: "1 stopped in the last 24 hours" in ui.text)
        assert "1 offline" in ui.line_with("audit")


@pytest.mark.slow
async def test_outage_lists_the_topics_that_lost_the_most_traffic_first() -> None:
    moved = {"audit": (2.0,) * 40 + (None,) * 2, "half": (500.0,) * 40 + (0.0,) * 2, "orders": (5.0,) * 42}
    async with console(kraft(TOPICS), size=(80, 45)) as ui:
        await ui.move(rates(moved))
        rows = ui.lines[ui.lines.index(ui.line_with("Changed")) + 1 :][:4]
        assert [row.strip("─ ").split()[0] for row in rows] == ["half", "audit", "Busiest", "orders"]
