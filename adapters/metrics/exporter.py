"""Keeps the offsets and all groups of a running cluster fresh, and a page of them ready."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common import daemon_thread
from ktui.adapters.groups.ends import LeaderRanges, joined
from ktui.adapters.groups.model import GroupListed
from ktui.adapters.groups.view import GroupsView, Wanted
from ktui.adapters.groups.watcher import GROUPS_S
from ktui.adapters.live.connect import Cluster
from ktui.adapters.live.picture import ClusterPicture
from ktui.adapters.metrics.groups import write_groups
from ktui.adapters.metrics.ranges import KEPT_S, RangeSweep
from ktui.adapters.metrics.text import Family, PackedPage, Page, PageWriter, pack_page, without
from ktui.adapters.metrics.topics import write_brokers, write_topics

MOST_PARTITIONS: Final = 10_000
"""Of the topics, or of all groups together; above it a page has sums."""
SUMS_ONLY: Final = Family("ktui_sums_only", "1 if metrics are reported per topic instead of per partition.")
GROUP_PARTITIONS_PER_S: Final = 2_000
"""Where all groups together have more than 10,000 partitions, they are read less often."""
LEAST_PAUSE_S: Final = 1.0
RESTS: Final = 20
"""The pause after a page is this many times as long as the page took to write."""
_LOOK_S: Final = 0.5


class Exporter:
    def __init__(self, cluster: Cluster, name: str, *, each_partition: bool = False) -> None:
        self._cluster = cluster
        self._name = name
        self._each_partition = each_partition
        self._was_large = False
        """It stays so: a cluster near the limit would change all its series back and forth."""
        state = cluster.poll.state
        self._sweep = RangeSweep(cluster.pool, lambda: cluster.pictures.snapshot().topics, state.must_wait_s)
        self.page: PackedPage = {}
        self._topics = TopicMap.of(())
        self._groups: Mapping[str, GroupListed] = {}
        """The page has no others than these."""
        self._lock = threading.Lock()

    @property
    def not_known(self) -> Sequence[str]:
        """Beside what the list of problems names."""
        return ("offsets",) if self._sweep.silent else ()

    async def run(self) -> None:
        """Until it is cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for work in (self._sweep.run, self._look_at_groups, self._write_pages):
                tasks.create_task(work())

    async def _look_at_groups(self) -> None:
        """As if all were on a screen: then their members and the age of what they have not read are asked for."""
        groups, names = self._cluster.groups, None
        while True:
            if groups.view.by_name is not names:
                names = groups.view.by_name
                groups.look_at(Wanted(has_list=True, groups=frozenset(names)))
            groups.pace = max(1.0, _partitions_of(groups.view) / GROUP_PARTITIONS_PER_S / GROUPS_S)
            await asyncio.sleep(_LOOK_S)

    async def _write_pages(self) -> None:
        while True:
            picture = self._cluster.pictures.picture
            count = max(picture.snapshot.topics.partition_count, _partitions_of(picture.groups))
            self._was_large |= count > MOST_PARTITIONS
            read_after = time.time() - 2 * GROUPS_S * self._cluster.groups.pace - KEPT_S
            each = self._each_partition or not self._was_large
            work = partial(self._write_page, picture, self._sweep.answers, read_after, each_partition=each)
            if isinstance(took_s := await daemon_thread.start(work, "ktui-metrics"), Exception):
                self.page = {}  # the last one would be served as the newest for as long as the error lasts
                raise took_s
            await asyncio.sleep(max(LEAST_PAUSE_S, RESTS * took_s))

    def _write_page(
        self,
        picture: ClusterPicture,
        answers: Sequence[LeaderRanges],
        read_after: float,
        *,
        each_partition: bool,
    ) -> float:
        """Gives the processor time that it took."""
        began = time.thread_time()
        page = page_of(picture, joined(answers), read_after, each_partition=each_partition)
        packed = pack_page(page, self._name)
        with self._lock:
            self.page, self._topics, self._groups = packed, picture.snapshot.topics, picture.groups.by_name
        return time.thread_time() - began

    def current_page(self) -> PackedPage:
        """The last one without what was deleted since: a new one may take seconds. On any thread."""
        with self._lock:
            picture = self._cluster.pictures.picture
            topics, groups = picture.snapshot.topics, picture.groups.by_name
            gone_topics = set() if topics is self._topics else _names(self._topics) - _names(topics)
            gone_groups = set() if groups is self._groups else self._groups.keys() - groups.keys()
            if gone_topics or gone_groups:
                self.page = without(self.page, gone_topics, gone_groups)
            self._topics, self._groups = topics, groups
            return self.page


def page_of(
    picture: ClusterPicture, ranges: LeaderRanges, read_after: float, *, each_partition: bool
) -> Page:
    """Pure. `read_after`: groups that were read before that are left out."""
    writer, snapshot = PageWriter(each_partition=each_partition), picture.snapshot
    writer.add(SUMS_ONLY, "", int(not each_partition))
    write_brokers(writer, snapshot)
    write_topics(writer, snapshot, ranges)
    write_groups(writer, picture.groups, snapshot.topics, ranges.starts, read_after)
    return writer.page()


def _partitions_of(view: GroupsView) -> int:
    return sum(len(detail.parts or ()) for detail in view.details.values())


def _names(topics: TopicMap) -> set[str]:
    return {topic.name for topic in topics if not topic.is_deleting}
