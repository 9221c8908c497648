"""Reads the past traffic of partitions from their leaders, and keeps the lookups for later queries."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, replace
from itertools import dropwhile
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.topic_settings import TIERING_NAMES
from ktui.adapters.client.reader import Fetcher, PartitionReader
from ktui.adapters.client.requests.topic_settings import settings_from_configs
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import Steps, coalesce_steps, run_steps
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.counting import PartitionSearch, StepCounts, build_series, count_partition
from ktui.adapters.rates.past.leader_search import LeaderSearch
from ktui.adapters.rates.past.model import Doubt, PastTraffic, TrafficSeries
from ktui.adapters.rates.past.pacing import PacedBroker
from ktui.adapters.rates.past.time_index import TimeIndex
from ktui.adapters.rates.smoothing import WINDOW_S
from ktui.frozen import frozen
lazy from ktui.adapters.rates.past.ordering import check_ordering

AUTOMATIC_LOOKUPS: Final = 5_000
"""The most lookups that all automatic queries of a console make together, until its budget is renewed."""
_MAX_CACHED_LOOKUPS: Final = 1_000_000
_REPORT_INTERVAL_S: Final = 0.25
_REPORT_REST: Final = 10
"""The least time between partial results, as a multiple of the time that it takes to build one."""
_ORDERING_CHECK_S: Final = 5.0
_CLEANUP_POLICY: Final = "cleanup.policy"

type Searches = Mapping[TopicPartition, PartitionSearch]
Report = Callable[[PastTraffic], None]


@frozen
class TrafficQuery:
    """The series to count, each with its partitions, and the times in ms between which to count."""

    topics: Sequence[Topic | TopicDescription]
    series: Mapping[RateKey, Sequence[TopicPartition]]
    boundaries: Sequence[int]
    """At least two ascending times, of which the last is the present."""
    is_automatic: bool = False
    """Whether the user did not request this. It then has a budget, fetches no records, and skips tiered topics
    and slow brokers.
    """
    skipped_brokers: Collection[int] = ()
    active_topics: Collection[str] = ()
    """The topics that live samples show to be receiving records now."""
    is_for_sparklines: bool = field(default=False, kw_only=True)
    """Whether an automatic query gives up if the budget allows only steps that are too long to draw."""
    stops_when_drawable: bool = field(default=False, kw_only=True)
    """Whether an automatic query ends once its steps are fine enough to draw, and leaves the rest of the budget."""
    first_topics: Collection[str] = field(default=(), kw_only=True)
    """The topics that an automatic query makes drawable before the others, in case its budget runs out."""
    starts_ms: Mapping[RateKey, int] = field(default_factory=dict, kw_only=True)
    """The times before which some series have no steps."""


class TrafficHistory:
    """The source of past traffic for one console or command. It runs one query at a time."""

    def __init__(
        self,
        pool: BrokerPool,
        timeout_s: float = 10.0,
        is_diagnosed_slow: Callable[[int], bool] = lambda _: False,
        topic_exists: Callable[[str], bool] = lambda _: True,
    ) -> None:
        self.lookups = 0
        """The number of lookups so far. A lookup is one partition at one timestamp."""
        self._is_diagnosed_slow = is_diagnosed_slow
        self._topic_exists = topic_exists
        self._automatic_left = AUTOMATIC_LOOKUPS
        self._pool = pool
        self._timeout_s = timeout_s
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._brokers: dict[int, PacedBroker] = {}
        self._cache: dict[TopicPartition, TimeIndex] = {}
        self._topic_ids: dict[str, bytes | None] = {}
        self._lock = asyncio.Lock()

    def affordable_lookups(self, reserve: float = 0.0) -> int:
        """Return how many automatic lookups are left, without a share of the budgets that is held in reserve."""
        brokers = tuple(self._brokers.values())
        # A query's partitions are spread over the brokers, so the first to run out of time limits it.
        in_time = (len(brokers) * broker.affordable_lookups(reserve) for broker in brokers)
        return max(0, int(min([self._automatic_left - reserve * AUTOMATIC_LOOKUPS, *in_time])))

    def renew_budget(self) -> None:
        """Restore the budget of automatic queries, except for the brokers that are still slow."""
        self._automatic_left = AUTOMATIC_LOOKUPS
        for broker in self._brokers.values():
            if not broker.is_slow:
                broker.renew_budget()

    @property
    def was_strained(self) -> bool:
        """Whether a broker has responded so slowly that the budget went less far than it usually does."""
        return any(broker.was_strained for broker in tuple(self._brokers.values()))

    def is_slow(self, broker: int) -> bool:
        """Return whether an automatic query would skip a broker because of earlier responses."""
        return broker in self._brokers and self._brokers[broker].is_slow

    async def read(self, query: TrafficQuery, report: Report | None = None) -> PastTraffic:
        """Run a query, passing ever finer results to `report`. What cannot be read is unknown, not an exception."""
        searches = {key: PartitionSearch() for keys in query.series.values() for key in keys}
        async with self._lock, asyncio.TaskGroup() as tasks:
            work = tasks.create_task(self._search(query, searches))
            interval_s = _REPORT_INTERVAL_S
            while report is not None and not (await asyncio.wait([work], timeout=interval_s))[0]:
                began = time.thread_time()
                report(
                    await run_steps(coalesce_steps(_summarize(query, searches, _progress(query, searches))))
                )
                interval_s = max(_REPORT_INTERVAL_S, _REPORT_REST * (time.thread_time() - began))
            await work
            return await run_steps(coalesce_steps(_summarize(query, searches, 1.0)))

    async def _search(self, query: TrafficQuery, searches: Searches) -> None:
        self._evict(query, searches)
        local = await self._read_configs(query, searches)
        wanted = {
            key: search for key, search in searches.items() if key[0] in local or not query.is_automatic
        }
        leaders = LeaderMap(query.topics)
        await self._search_leaders(query, wanted, leaders, local)
        if failed := {key: leaders.leader(key) for key, search in wanted.items() if search.error}:
            await self._client.refresh_leaders(leaders, {topic for topic, _ in failed})
            moved = {key: wanted[key] for key, leader in failed.items() if leaders.leader(key) != leader}
            await self._search_leaders(query, moved, leaders, local)
        _compare_with_live(query, searches)
        if not query.is_automatic:
            await self._check_ordering(query, searches, local)

    def _evict(self, query: TrafficQuery, searches: Searches) -> None:
        """Drop the lookups of deleted and recreated topics and, if the cache is full, all those outside the query."""
        ids = {topic.name: topic.id for topic in query.topics}
        recreated = {name for name, topic_id in ids.items() if self._topic_ids.get(name) != topic_id}
        self._topic_ids = {
            name: one for name, one in self._topic_ids.items() if self._topic_exists(name)
        } | ids
        is_full = sum(map(len, self._cache.values())) > _MAX_CACHED_LOOKUPS
        self._cache = {
            key: index
            for key, index in self._cache.items()
            if key[0] in self._topic_ids and key[0] not in recreated and (key in searches or not is_full)
        }

    async def _read_configs(self, query: TrafficQuery, searches: Searches) -> set[str]:
        """Mark the partitions that are or may be compacted, and return the topics that are known not to be tiered."""
        names = [topic.name for topic in query.topics]
        keys = (_CLEANUP_POLICY, *TIERING_NAMES)
        doubts = dict.fromkeys(names, Doubt.UNKNOWN_CONFIG)
        local = set()
        with suppress(AdapterError):
            for name, configs in (await self._client.configs_of_topics(names, keys)).items():
                if isinstance(configs, AdapterError) or _CLEANUP_POLICY not in configs:
                    continue
                settings = settings_from_configs(configs.values())
                doubts[name] = Doubt.COMPACTED if settings.is_compacted else Doubt.NONE
                if not settings.is_tiered:
                    local.add(name)
        for (name, _), search in searches.items():
            search.doubts = doubts[name]
        return local

    async def _search_leaders(
        self, query: TrafficQuery, searches: Searches, leaders: LeaderMap, local: Collection[str]
    ) -> None:
        """Search all leaders side by side, so that a slow one delays only its own partitions."""
        shares: defaultdict[int, dict[TopicPartition, PartitionSearch]] = defaultdict(dict)
        for key, search in searches.items():
            leader = leaders.leader(key)
            search.error = None
            search.searched = 0
            if leader == NO_LEADER:
                search.error = str(leaders.error(key))
            elif leader in query.skipped_brokers:
                search.error = f"broker {leader} is not responding"
            else:
                shares[leader][key] = search
        fetcher = None if query.is_automatic else Fetcher(self._client, query.topics, read_committed=False)
        workers = []
        for leader, share in shares.items():
            broker = self._brokers.setdefault(
                leader, PacedBroker(self._pool, leader, self._timeout_s, self._is_diagnosed_slow)
            )
            allowance = self._automatic_left * len(share) // len(searches) if query.is_automatic else None
            workers.append(LeaderSearch(broker, share, self._cache, allowance, fetcher, local))
        try:
            async with asyncio.TaskGroup() as tasks:
                for worker in workers:
                    tasks.create_task(
                        worker.run(
                            query.boundaries,
                            is_for_sparklines=query.is_for_sparklines,
                            stops_when_drawable=query.stops_when_drawable,
                            first_topics=query.first_topics,
                        )
                    )
        finally:
            lookups = sum(worker.lookups for worker in workers)
            self.lookups += lookups
            self._automatic_left -= lookups if query.is_automatic else 0

    async def _check_ordering(self, query: TrafficQuery, searches: Searches, local: Collection[str]) -> None:
        """Sample the timestamps of the local topics, as far as permissions and a time limit allow."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_ORDERING_CHECK_S):
                for topic in (topic for topic in query.topics if topic.name in local):
                    reader = PartitionReader(self._client, topic, read_committed=False, max_throttle_s=0)
                    own = {
                        n: searches[key] for n in reader.partitions if (key := (topic.name, n)) in searches
                    }
                    with suppress(AdapterError):
                        await check_ordering(reader, own, query.boundaries)


def _compare_with_live(query: TrafficQuery, searches: Searches) -> None:
    """Mark the topics that are being written to, although their timestamps say that they are idle."""
    recent_ms = query.boundaries[-1] - round(1000 * WINDOW_S)
    for topic in query.topics:
        own = [searches[key] for key in query.series.get(topic.name, ())]
        if topic.name in query.active_topics and all(search.is_idle_since(recent_ms) for search in own):
            for search in own:
                search.doubts |= Doubt.OLD_TIMESTAMPS


def _progress(query: TrafficQuery, searches: Searches) -> float:
    """Return the share of the work that is done. It stays below 1, because checks follow the last lookup."""
    times = len(query.boundaries) + 1
    done = sum(times if search.error else search.searched for search in searches.values())
    return min(0.99, done / max(1, times * len(searches)))


def _summarize(query: TrafficQuery, searches: Searches, progress: float) -> Steps[PastTraffic]:
    """Sum the partitions of each series, yielding to the event loop."""
    owners: defaultdict[TopicPartition, list[RateKey]] = defaultdict(list)
    for name, keys in query.series.items():
        for key in keys:
            owners[key].append(name)
    totals: dict[RateKey, StepCounts] = {}
    for key, search in searches.items():
        counts = count_partition(search, query.boundaries)
        for name in owners[key]:
            totals[name] = totals[name].plus(counts) if name in totals else counts
        yield
    series = {}
    for name, total in totals.items():
        series[name] = build_series(total, [searches[key] for key in query.series[name]], query.boundaries)
        if name in query.starts_ms:
            series[name] = _since(series[name], query.starts_ms[name])
        yield
    return PastTraffic(series, query.boundaries[-1], progress)


def _since(series: TrafficSeries, start_ms: int) -> TrafficSeries:
    """Return a series from the first time that was looked up at or after `start_ms`."""
    steps = dropwhile(
        lambda step: step.start_ms < start_ms or step.start_ms in series.interpolated_ms, series.steps
    )
    return replace(series, steps=tuple(steps))
