"""Reads the offsets and timestamps that the rules need. Each search goes only to the partitions that need it.

Above `MAX_FUTURE_SEARCHES`, a future record is found only an hour after it was written, unless the topic's retention
is shorter than that. Until then, the record delays nothing.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.client.client import NO_SUCH_TOPIC, KafkaClient
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import (
    InconclusiveLookupError,
    NoRecord,
    TimeResult,
    UntimedRecordsError,
)
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSearch, OffsetSpec, TopicPartition
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.common.steps import Steps, run_steps, step_chunks
from ktui.adapters.topics.review import compaction, retention, skew, unused
from ktui.adapters.topics.review.facts import FUTURE_MS, ClusterFacts, Records, TopicFacts
from ktui.adapters.topics.review.model import DAY_MS, HOUR_MS

MAX_FUTURE_SEARCHES: Final = 10_000
"""The number of active partitions up to which each is searched for a future record of the last hour."""
type Select = Callable[[TopicFacts], Iterable[int]]
"""A function that returns the partitions of a topic to which a search applies."""


class OffsetReader:
    """A reader that adds offsets to the facts of topics, with one request per leader and search.

    A topic with a failed partition gets an error and is not searched again, so a broker that hangs costs one
    timeout.
    """

    def __init__(self, client: KafkaClient, topics: Sequence[TopicFacts]) -> None:
        self._client = client
        self._topics = {facts.name: facts for facts in topics}
        self.leaders = LeaderMap(facts.topic for facts in topics)
        own = [facts.topic for facts in topics]
        self._lookup = TimeLookup.for_topics(client, own, self.leaders, is_exact=False)
        self.deleted: set[str] = set()
        """The topics that were deleted during the review."""

    async def read_ends(self) -> None:
        """Read the end offsets of all partitions."""
        for facts, found in await self.search(OffsetSpec.LATEST, _all_partitions):
            facts.ends = {index: end.offset for index, end in found.items() if end.offset > 0}

    async def read_starts(self, cluster: ClusterFacts) -> None:
        """Find where each written partition starts. Where the oldest record is needed, it also shows that."""
        for facts, found in await self.search(0, lambda facts: retention.partitions_to_date(facts, cluster)):
            facts.oldest = {
                index: record for index, record in found.items() if record.offset < facts.ends[index]
            }
            facts.starts = {index: record.offset for index, record in facts.oldest.items()}
            facts.overdue = retention.overdue_partitions(facts, cluster)
        undated = await self.search(
            OffsetSpec.EARLIEST, lambda facts: facts.ends.keys() - facts.starts.keys()
        )
        for facts, found in undated:
            facts.starts |= {i: start.offset for i, start in found.items() if start.offset < facts.ends[i]}

    async def read_activity(self, cluster: ClusterFacts) -> None:
        """Find the first records of the last hour, and of other windows where the last hour leaves a question."""
        await self._read_window(cluster, HOUR_MS, lambda _: True)
        await self._read_window(
            cluster, cluster.idle_ms, lambda facts: unused.needs_idle_search(facts, cluster)
        )
        skewed = {
            facts.name for facts in self._readable() if facts.starts and skew.may_be_skewed(facts, cluster)
        }
        await self._read_window(
            cluster, DAY_MS, lambda facts: facts.name in skewed or retention.needs_growth(facts)
        )
        await self._read_window(cluster, skew.SHORT_WINDOW_MS, lambda facts: facts.name in skewed)
        since = {name: at for name in skewed if (at := skew.retained_since(self._topics[name], cluster))}
        for facts, found in await self.search(
            since, lambda facts: facts.starts if facts.name in since else ()
        ):
            facts.retained_ms = cluster.now_ms - since[facts.name]
            facts.windows[facts.retained_ms] = found

    async def read_ages(self, cluster: ClusterFacts) -> None:
        """Find the future records, the extent of expired ones, and the timestamps that findings rely on."""

        def needs_oldest(facts: TopicFacts) -> Iterable[int]:
            is_needed = compaction.may_await_compaction(facts, cluster) or unused.may_lack_timestamps(
                facts, cluster
            )
            return facts.starts if is_needed else retention.undated_future_partitions(facts)

        await self._read_future(cluster)
        cutoffs = {
            facts.name: max(0, cluster.now_ms - facts.config.retention_ms)
            for facts in self._readable()
            if facts.config is not None and facts.config.retention_ms is not None
        }
        for facts, found in await self.search(cutoffs, lambda facts: facts.overdue):
            facts.unexpired = found
        await self._read_max_timestamps(cluster)
        for facts, found in await self.search(0, needs_oldest):
            facts.oldest |= found

    async def confirm_quiet(self, cluster: ClusterFacts) -> None:
        """Read the end offsets of the topics that look unwritten again. A backfill has old timestamps."""

        def looks_quiet(facts: TopicFacts) -> Iterable[int]:
            has_expired = not facts.overdue.keys() <= facts.unexpired.keys()
            is_quiet = has_expired or unused.is_idle(facts, cluster) or not (facts.starts or facts.is_managed)
            return _all_partitions(facts) if is_quiet else ()

        for facts, found in await self.search(OffsetSpec.LATEST, looks_quiet):
            facts.has_grown |= any(end.offset > facts.ends.get(index, 0) for index, end in found.items())

    async def search(self, at: int | Mapping[str, int], select: Select) -> list[tuple[TopicFacts, Records]]:
        """Search the selected partitions, and return the records found in each topic that had no error."""
        partitions = await run_steps(self._select(select))
        if not partitions:
            return []
        if isinstance(at, OffsetSpec):
            found, errors = await self._client.search_offsets(partitions, at, self.leaders)
        else:
            keys = [(name, index) for name, indexes in partitions.items() for index in indexes]
            found, errors = await run_steps(self._split_results(await self._lookup.find(keys, at)))
            # A deleted record with a future timestamp makes every search inconclusive, and is a finding itself.
            await self._add_max_timestamps(
                [key for key in errors if isinstance(errors[key], InconclusiveLookupError)]
            )
        for (name, _), error in errors.items():
            self._fail(name, error)
        return [(facts, found[name]) for name in partitions if (facts := self._topics[name]).error is None]

    async def _read_window(
        self, cluster: ClusterFacts, window_ms: int, is_needed: Callable[[TopicFacts], bool]
    ) -> None:
        """Find the first records of a window in the topics that need it and do not have it yet."""

        def select(facts: TopicFacts) -> Iterable[int]:
            return (
                facts.starts if facts.starts and window_ms not in facts.windows and is_needed(facts) else ()
            )

        for facts, found in await self.search(max(0, cluster.now_ms - window_ms), select):
            facts.windows[window_ms] = found

    async def _read_future(self, cluster: ClusterFacts) -> None:
        """Find the first future record of each partition that has a retention time.

        Once such a record is an hour old, the search for the last hour finds it. A newer one needs a search of its
        own, which a large review saves unless the retention is so short that the record may already delay it.
        """
        retention_ms = {
            facts.name: facts.config.retention_ms
            for facts in self._readable()
            if facts.windows.get(HOUR_MS)
            and facts.config is not None
            and facts.config.retention_ms is not None
        }
        recent = {name: self._topics[name].windows[HOUR_MS] for name in retention_ms}
        is_large = sum(map(len, recent.values())) > MAX_FUTURE_SEARCHES

        def select(facts: TopicFacts) -> Iterable[int]:
            records = recent.get(facts.name, {})
            if records and is_large and retention_ms[facts.name] > HOUR_MS:
                return [index for index, record in records.items() if cluster.is_future(record.timestamp_ms)]
            return records

        for facts, found in await self.search(cluster.now_ms + FUTURE_MS, select):
            facts.future = found

    async def _read_max_timestamps(self, cluster: ClusterFacts) -> None:
        """Read the largest timestamps where they add to a finding. Brokers before Kafka 3.0 do not report them."""

        def select(facts: TopicFacts) -> Iterable[int]:
            if unused.is_idle(facts, cluster):
                return facts.starts
            return facts.future.keys() | facts.overdue.keys()

        selected = await run_steps(self._select(select))
        await self._add_max_timestamps(
            [(name, index) for name, indexes in selected.items() for index in indexes]
        )

    async def _add_max_timestamps(self, partitions: Sequence[TopicPartition]) -> None:
        for (name, index), timestamp_ms in (await self._lookup.max_timestamps(partitions)).items():
            self._topics[name].max_timestamps[index] = timestamp_ms

    def _split_results(self, results: Mapping[TopicPartition, TimeResult]) -> Steps[OffsetSearch]:
        """Separate the records from the errors. Missing timestamps are no error, because the rules allow for them."""
        search = OffsetSearch(defaultdict(dict), {})
        for chunk in step_chunks(results.items()):
            for (name, index), result in chunk:
                if isinstance(result, OffsetAndTimestamp):
                    search.found[name][index] = result
                elif result is NoRecord.OLDER_RECORD:
                    facts = self._topics[name]
                    is_compacted = facts.config is None or facts.config.is_compacted
                    facts.may_hide_records |= is_compacted or facts.starts.get(index, 0) > 0
                elif isinstance(result, AdapterError) and not isinstance(result, UntimedRecordsError):
                    search.errors[name, index] = result
            yield
        return search

    def _readable(self) -> Iterable[TopicFacts]:
        return (facts for facts in self._topics.values() if facts.error is None)

    def _select(self, select: Select) -> Steps[dict[str, Iterable[int]]]:
        """Incrementally collect the selected partitions of the topics that have no error."""
        partitions: dict[str, Iterable[int]] = {}
        for chunk in step_chunks(self._topics.items()):
            partitions |= {
                name: indexes for name, facts in chunk if not facts.error and (indexes := select(facts))
            }
            yield
        return partitions

    def _fail(self, name: str, error: AdapterError) -> None:
        """Record a topic's first error."""
        facts = self._topics[name]
        facts.error = facts.error or str(error)
        facts.note_failure(error)
        # A broker that merely lags behind the metadata returns the same code, but as a retriable error.
        if isinstance(error, RequestError) and error.code in NO_SUCH_TOPIC and not error.is_retriable:
            self.deleted.add(name)


def _all_partitions(facts: TopicFacts) -> range:
    return range(facts.topic.partition_count)
