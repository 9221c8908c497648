"""A size or disk figure that its broker has failed to update is marked wherever it is shown."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from tests.tui.builders import NOW, kraft, partition, sizes, topic
from tests.tui.harness import console

pytestmark = pytest.mark.slow


def with_stale_broker(broker: int) -> ClusterSnapshot:
    """Return a cluster in which broker 1 leads `orders`, and broker 2 leads `audit`."""
    topics = [topic("orders", [partition(0, (1, 2, 3))]), topic("audit", [partition(0, (2, 3, 1))])]
    replicas = {each: {"orders": {0: 654_336}, "audit": {0: 2_048}} for each in (1, 2, 3)}
    known = replace(sizes({"orders": 654_336, "audit": 2_048}), replicas=replicas)
    fault = ReadFailure("log dirs", f"broker {broker}", "not responding", NOW)
    return kraft(topics, sizes=known, faults=(fault,))


@pytest.mark.parametrize("screen", ["topics", "partitions"])
async def test_only_the_sizes_from_a_stale_leader_are_marked(screen: str) -> None:
    async with console(with_stale_broker(1), size=(160, 45)) as ui:
        await ui.command(screen)
        assert "~639K" in ui.line_with("orders")
        assert " 2.0Ki" in ui.line_with("audit")


@pytest.mark.parametrize("screen", ["overview", "brokers"])
async def test_only_the_disk_usage_of_a_stale_broker_is_marked(screen: str) -> None:
    async with console(with_stale_broker(3), size=(160, 45)) as ui:
        await ui.command(screen)
        (marked,) = (line for line in ui.lines if re.search(r"~\d+%", line))
        assert re.search(r"\b3 ", marked)
