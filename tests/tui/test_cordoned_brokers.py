"""Every place that shows a broker's state marks a cordoned broker."""

import pytest

from ktui.adapters.brokers.latency.model import BrokerLatency, LatencySnapshot
from ktui.adapters.cluster.model import DiskSizes, LogDirUsage
from ktui.tui.cli.status.json import status_document
from ktui.tui.cli.status.text import status_lines
from tests.support.broker_faults import cluster, with_isr
from tests.tui.harness import console

OPEN, CORDONED = (LogDirUsage("/data", None, 100, 50, is_cordoned=each) for each in (False, True))
SNAPSHOT = cluster(with_isr("orders"), sizes=DiskSizes(directories={1: (CORDONED,), 2: (CORDONED, OPEN)}))


def test_status_marks_a_broker_as_cordoned_only_if_all_its_log_dirs_are_cordoned() -> None:
    brokers = status_document(SNAPSHOT, limit=None)["brokers"]

    assert [each["cordoned"] for each in brokers] == [True, False, None]
    assert [line.split()[0] for line in status_lines(SNAPSHOT, limit=None) if "cordoned" in line] == ["1"]


@pytest.mark.slow
@pytest.mark.parametrize("keys", [("1",), ("2",), ("2", "enter")], ids=["overview", "brokers", "broker"])
async def test_brokers_screen_marks_a_cordoned_broker(keys: tuple[str, ...]) -> None:
    async with console(SNAPSHOT) as ui:
        await ui.press(*keys)
        await ui.until(lambda: "cordoned" in ui.text)


@pytest.mark.slow
async def test_brokers_table_has_room_for_both_the_cordoned_label_and_the_response_time() -> None:
    async with console(SNAPSHOT, first_screen="brokers") as ui:
        ui.feed.publish(latency=LatencySnapshot({1: BrokerLatency(1)}))
        await ui.until(lambda: "RESPONSE" in ui.text)
        assert "up, cordoned" in ui.text
