"""Released definitions from `metrics`."""

from __future__ import annotations

from ktui._adapters.groups.log_offsets import LeaderRanges
from ktui._adapters.live.state_publisher import ClusterState
from ktui._adapters.metrics.exporter import _build_page
from ktui._adapters.metrics.text import MetricsPage


def build_metrics_page(
    picture: ClusterState, ranges: LeaderRanges, read_after: float, *, each_partition: bool
) -> MetricsPage:
    """Build the broker, topic and group metrics for a cluster state. Groups last read before `read_after` are
    omitted.
    """
    return _build_page(picture, ranges, read_after, set() if each_partition else {"topics", "groups"})
