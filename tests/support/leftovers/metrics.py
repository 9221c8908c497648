"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.groups.log_offsets import LeaderRanges
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.metrics.exporter import _build_page
from ktui.adapters.metrics.text import MetricsPage


def build_metrics_page(
    picture: ClusterState, ranges: LeaderRanges, read_after: float, *, each_partition: bool
) -> MetricsPage:
    """Build the broker, topic and group metrics for a cluster state. Groups last read before `read_after` are
    omitted.
    """
    return _build_page(picture, ranges, read_after, set() if each_partition else {"topics", "groups"})
