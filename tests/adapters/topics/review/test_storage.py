"""The replica sizes that a review reads."""

from unittest.mock import AsyncMock

from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.topics.review.storage import read_sizes


async def test_topic_review_reports_the_broker_and_path_of_a_failed_log_directory() -> None:
    healthy = LogDirUsage("/a", None, 9, 5)
    failed = LogDirUsage("/b", "storage error", None, None)
    client = AsyncMock()
    client.on_broker.side_effect = [LogDirs((healthy,), {}), LogDirs((healthy, failed), {"orders": {0: 4}})]
    sizes, faults = await read_sizes(client, [1, 2])
    assert [(fault.where, fault.reason) for fault in faults] == [("broker 2", "/b: storage error")]
    assert sizes.of_replica(2, "orders", 0) == 4
