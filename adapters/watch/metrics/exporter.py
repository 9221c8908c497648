"""Keeps the offsets and consumer groups of a live cluster up to date, and a metrics page ready to serve."""

import asyncio
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common import daemon_thread
from ktui.adapters.groups.log_offsets import LeaderRanges, merge_ranges
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.poller import GROUPS_INTERVAL_S
from ktui.adapters.groups.schedule import next_cycle_at
from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.metrics.groups import write_groups
from ktui.adapters.watch.metrics.mirrors import write_flows
from ktui.adapters.watch.metrics.offset_poller import STALE_GRACE_S, OffsetRangePoller
from ktui.adapters.watch.metrics.text import (
    CompressedPage,
    MetricFamily,
    MetricsPage,
    PageWriter,
    compress_page,
    remove_samples,
)
from ktui.adapters.watch.metrics.topics import write_brokers, write_topics

MAX_EXPORTED_PARTITIONS: Final = 10_000
"""The partition count, of all topics or of all groups, above which their metrics are aggregated per topic."""
SUMS_ONLY: Final = MetricFamily(
    "ktui_sums_only", "1 if any metrics are reported per topic instead of per partition."
)
_AGGREGATED: Final = MetricFamily(
    "ktui_aggregated",
    "1 if the metrics of topics or of groups have one sample per topic instead of per partition.",
)
GROUP_PARTITIONS_PER_S: Final = 2_000
"""The polling budget for groups. With more than 10,000 partitions in total, groups are polled less often."""
MIN_PAUSE_S: Final = 1.0
PAUSE_FACTOR: Final = 20
"""The pause after rendering a page, as a multiple of the time that rendering took."""
_CHECK_INTERVAL_S: Final = 0.5


class MetricsExporter:
    """A Prometheus exporter for one cluster, which polls offsets and groups and keeps a rendered page ready."""

    def __init__(
        self,
        cluster: LiveCluster,
        name: str,
        *,
        each_partition: bool = False,
        interval_s: float = GROUPS_INTERVAL_S,
        is_alone: bool = False,
        log: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._log = log
        self._is_alone = is_alone
        self._interval_s = interval_s
        self._cluster = cluster
        self._name = name
        self._each_partition = each_partition
        self._aggregated: set[str] = set()
        """Which of topics and groups have ever exceeded the limit. Near it, the series would otherwise flap."""
        self._offsets = OffsetRangePoller(
            cluster.pool, lambda: cluster.publisher.snapshot().topics, interval_s=interval_s
        )
        self.page: CompressedPage = {}
        self._topics = TopicMap.of(())
        self._groups: Mapping[str, GroupListing] = {}
        """The groups that the current page may contain."""
        self._lock = threading.Lock()

    @property
    def not_known(self) -> Sequence[str]:
        """Return the names of the data that could not be read, in addition to those in the problem list."""
        return ("offsets",) if self._offsets.silent else ()

    async def run(self) -> None:
        """Poll offsets and groups and render pages until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for work in (self._offsets.run, self._watch_all_groups, self._render_pages):
                tasks.create_task(work())

    async def _watch_all_groups(self) -> None:
        """Keep marking every group as visible, so that its members and time lag are polled."""
        groups = self._cluster.groups
        names = None
        groups.cycle_s = self._interval_s
        details = None
        while True:
            if groups.view.by_name is not names:
                names = groups.view.by_name
                groups.set_interest(GroupInterest(has_list=True, groups=frozenset(names)))
            if groups.view.details is not details:
                details = groups.view.details
                count = _count_group_partitions(groups.view)
                groups.pace = max(1.0, count / GROUP_PARTITIONS_PER_S / self._interval_s)
            await _next_check()

    async def _wait_for_changes(self, state: ClusterState, offsets: Sequence[LeaderRanges]) -> None:
        """Wait until a page would differ from the one that was rendered from these inputs.

        Changes to brokers and partitions are rendered at once. New offsets wait briefly for the groups of their cycle.
        """
        due_at = time.monotonic() + 2 * self._interval_s  # Data that is no longer updated must expire.
        rendered = _group_readings(state.groups)
        groups = state.groups
        while time.monotonic() < due_at:
            await _next_check()
            latest = self._cluster.publisher.state
            poller = self._cluster.groups
            if (
                latest.snapshot.topics is not state.snapshot.topics
                or latest.snapshot.brokers != state.snapshot.brokers
            ):
                return
            if latest.groups is not groups and _group_readings(groups := latest.groups) != rendered:
                return
            awaits_groups = poller.is_mid_cycle or poller.view is not groups
            if not awaits_groups and [*map(id, self._offsets.responses)] != [*map(id, offsets)]:
                return

    async def _render_pages(self) -> None:
        """Render a page on a worker thread after each change, pausing in proportion to the time that it takes."""
        while True:
            state = self._cluster.publisher.state
            offsets = self._offsets.responses
            self._aggregate_if_large("topics", state.snapshot.topics.partition_count)
            self._aggregate_if_large("groups", _count_group_partitions(state.groups))
            read_after = time.time() - 2 * self._interval_s * self._cluster.groups.pace - STALE_GRACE_S
            work = partial(self._render_page, state, offsets, read_after)
            if isinstance(took_s := await daemon_thread.start(work, "ktui-metrics"), Exception):
                # otherwise the last page would be served as current for as long as the error lasts
                self.page = {}
                raise took_s
            await asyncio.sleep(max(MIN_PAUSE_S, PAUSE_FACTOR * took_s))
            await self._wait_for_changes(state, offsets)

    def _aggregate_if_large(self, what: str, partitions: int) -> None:
        if partitions > MAX_EXPORTED_PARTITIONS and not self._each_partition and what not in self._aggregated:
            self._aggregated.add(what)
            self._log(
                f"the {what} have over {MAX_EXPORTED_PARTITIONS:,} partitions in total, so their metrics are now "
                "aggregated per topic. To keep the partition label, restart with --per-partition"
            )

    def _render_page(
        self, state: ClusterState, responses: Sequence[LeaderRanges], read_after: float
    ) -> float:
        """Render, compress and store one metrics page, and return the CPU time that it took."""
        started_at = time.thread_time()
        page = _build_page(state, merge_ranges(responses), read_after, self._aggregated)
        packed = compress_page(page, self._name, is_alone=self._is_alone)
        with self._lock:
            self.page = packed
            self._topics = state.snapshot.topics
            self._groups = state.groups.by_name
        return time.thread_time() - started_at

    def current_page(self) -> CompressedPage:
        """Return the latest page, without the topics and groups that have been deleted since it was rendered.

        Rendering a new page can take seconds. This method is thread-safe.
        """
        with self._lock:
            state = self._cluster.publisher.state
            topics = state.snapshot.topics
            groups = state.groups.by_name
            deleted_topics = (
                set()
                if topics is self._topics
                else _live_topic_names(self._topics) - _live_topic_names(topics)
            )
            deleted_groups = set() if groups is self._groups else self._groups.keys() - groups.keys()
            if deleted_topics or deleted_groups:
                self.page = remove_samples(self.page, deleted_topics, deleted_groups)
            self._topics = topics
            self._groups = groups
            return self.page


def _build_page(
    state: ClusterState, ranges: LeaderRanges, read_after: float, aggregated: set[str]
) -> MetricsPage:
    writer = PageWriter(each_partition="topics" not in aggregated)
    snapshot = state.snapshot
    writer.add(SUMS_ONLY, "", int(bool(aggregated)))
    for what in "topics", "groups":
        writer.add(_AGGREGATED, f'what="{what}"', int(what in aggregated))
    write_brokers(writer, snapshot)
    write_topics(writer, snapshot, ranges)
    writer.each_partition = "groups" not in aggregated
    write_groups(writer, state.groups, snapshot.topics, ranges.starts, read_after)
    write_flows(writer, state.flows)
    return writer.page()


async def _next_check() -> None:
    """Sleep until the next check. Checks are aligned, so that they share a wake-up."""
    now = time.monotonic()
    await asyncio.sleep(next_cycle_at(now, _CHECK_INTERVAL_S) - now)


def _group_readings(view: GroupsSnapshot) -> Mapping[str, object]:
    """Return a value for each group that changes when its offsets, lag or time lag have been read."""
    return {
        name: (detail.read_at, detail.lag, detail.behind_s is None) for name, detail in view.details.items()
    }


def _count_group_partitions(view: GroupsSnapshot) -> int:
    """Return the total number of partitions across all consumer groups."""
    return sum(len(detail.partitions or ()) for detail in view.details.values())


def _live_topic_names(topics: TopicMap) -> set[str]:
    """Return the names of the topics that are not being deleted."""
    return {topic.name for topic in topics if not topic.is_deleting}
