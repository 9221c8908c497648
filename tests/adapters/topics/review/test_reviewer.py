"""A whole review, run by `TopicReviewer` against an in-memory cluster."""

from unittest.mock import AsyncMock

import pytest

from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.topics.review import reviewer
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import broker, kraft


@pytest.mark.parametrize(("patterns", "is_reported"), [((), True), (("pay*",), True), (("ord*",), False)])
async def test_review_reports_hidden_topics_if_they_are_selected(monkeypatch, patterns, is_reported) -> None:
    cluster = SimulatedCluster()
    cluster.create("orders")
    sizes = DiskSizes(1, {}, {}, replicas={1: {"orders": {0: 1}, "payments": {0: 1}}})
    monkeypatch.setattr(reviewer, "read_sizes", AsyncMock(return_value=(sizes, [])))
    classify = AsyncMock()
    classify.return_value.hidden = ["payments"]
    monkeypatch.setattr("ktui.adapters.topics.review.storage.classify_missing_in_batches", classify)
    snapshot = kraft([cluster.topic("orders")], brokers=(broker(1), broker(2)))
    review = await reviewer.TopicReviewer(cluster.target, cluster.pool, snapshot, patterns=patterns).run()
    assert any("1 more topic" in fault.reason for fault in review.faults) is is_reported
