"""Topics held in memory, reviewed by the real searches and rules without a server."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any, Final, cast

from ktui.adapters.client.batches.record_batch import parse_batches
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.client.requests.offsets.wire import EARLIEST_LOCAL, MAX_TIMESTAMP
from ktui.adapters.client.types import (
    OffsetAndTimestamp,
    OffsetSearch,
    OffsetSpec,
    Timestamps,
    TopicPartition,
)
from ktui.adapters.cluster.model import DiskSizes, LogDirUsage
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.topics.review.facts import ClusterFacts, GroupPosition, TopicFacts, Traffic
from ktui.adapters.topics.review.log_config import parse_log_config
from ktui.adapters.topics.review.model import DAY_MS, DEFAULT_IDLE_MS, Finding, FindingKind, TopicReview
from ktui.adapters.topics.review.names import is_managed
from ktui.adapters.topics.review.offsets import OffsetReader
from ktui.adapters.topics.review.reviewer import judge_topics
from ktui.adapters.topics.users.model import TopicUsers
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.tui.builders import GIB, NOW, topic

NOW_MS: Final = round(NOW * 1000)
DEFAULT_CONFIGS: Final = {
    "cleanup.policy": "delete",
    "retention.ms": str(7 * DAY_MS),
    "retention.bytes": "-1",
    "segment.ms": str(7 * DAY_MS),
    "segment.bytes": str(GIB),
    "max.message.bytes": "1048588",
    "min.cleanable.dirty.ratio": "0.5",
}
READER: Final = GroupPosition("billing", True, {})


@dataclass
class Log:
    """One partition. It has three replicas, on brokers 1 to 3."""

    ages_ms: Sequence[int | None] = ()
    """The age of each record from the log start, or None if it has no timestamp."""
    start: int = 0
    sizes: int | Sequence[int] = 1_000
    error: AdapterError | None = None
    deleted_age_ms: int | None = None
    """The age of a deleted record whose segment remains."""
    is_being_written: bool = False

    def search(self, at: int) -> OffsetAndTimestamp | AdapterError:
        if self.error is not None:
            return self.error
        if at == OffsetSpec.LATEST:
            self.ages_ms = [*self.ages_ms, *self.ages_ms[-1:] * self.is_being_written] if self.ages_ms else ()
            return OffsetAndTimestamp(self.start + len(self.ages_ms), -1)
        if at in (OffsetSpec.EARLIEST, EARLIEST_LOCAL):
            return OffsetAndTimestamp(self.start, -1)
        if at == MAX_TIMESTAMP:
            largest = self.max_timestamp()
            return OffsetAndTimestamp(-1, -1) if largest is None else OffsetAndTimestamp(self.start, largest)
        for offset, age_ms in enumerate(self.ages_ms, self.start):
            if age_ms is not None and NOW_MS - age_ms >= at:
                return OffsetAndTimestamp(offset, NOW_MS - age_ms)
        return OffsetAndTimestamp(-1, -1)

    def fetch(self, offset: int) -> RecordSet:
        """Return the records from an offset on, each in a batch of its own."""
        data = b"".join(
            batch([SampleRecord(n, -1 if age_ms is None else NOW_MS - age_ms, None, b"", [])])
            for n, age_ms in enumerate(self.ages_ms, self.start)
            if n >= offset
        )
        batches = parse_batches(data, 0, len(data))
        header = SimpleNamespace(start=0, end=len(data))
        return RecordSet(offset, data, batches, batches, cast("Any", header), self.start + len(self.ages_ms))

    def max_timestamp(self) -> int | None:
        return max(
            (NOW_MS - age for age in (*self.ages_ms, self.deleted_age_ms) if age is not None), default=None
        )


@dataclass
class Simulated:
    """A topic, which also acts as the client that searches it."""

    logs: Sequence[Log]
    configs: Mapping[str, object] = field(default_factory=dict)
    groups: Sequence[GroupPosition] = (READER,)
    name: str = "orders"
    traffic: Traffic | None = None
    groups_gap: str | None = None
    fetch_error: AdapterError | None = None
    has_max_timestamps: bool = True
    searches: list[int] = field(default_factory=list)
    others: TopicUsers = field(default_factory=TopicUsers)

    async def search_offsets(
        self, partitions: Mapping[str, Iterable[int]], at: Timestamps, leaders: object
    ) -> OffsetSearch:
        own = at if isinstance(at, int) else at[self.name]
        self.searches += [own] if isinstance(own, int) else own.values()
        search = OffsetSearch(defaultdict(dict), {})
        for index in partitions[self.name]:
            result = self.logs[index].search(own if isinstance(own, int) else own[index])
            if own == MAX_TIMESTAMP and not self.has_max_timestamps:
                search.errors[self.name, index] = NotSupportedError()
            elif isinstance(result, AdapterError):
                search.errors[self.name, index] = result
            elif result.offset >= 0:
                search.found[self.name][index] = result
        return search

    async def on_leaders(
        self, api: object, offsets: Mapping[TopicPartition, int], *_: object, **__: object
    ) -> object:
        """Serve a Fetch request."""
        return {key: self.fetch_error or self.logs[key[1]].fetch(offset) for key, offset in offsets.items()}

    async def read(self) -> tuple[TopicFacts, ClusterFacts, OffsetReader]:
        described = topic(self.name, len(self.logs))
        config = parse_log_config(
            {**DEFAULT_CONFIGS, **{key: str(value) for key, value in self.configs.items()}}
        )
        facts = TopicFacts(
            described, is_managed(described), config=config, groups=[*self.groups], traffic=self.traffic
        )
        facts.others = self.others
        cluster = ClusterFacts(NOW_MS, DEFAULT_IDLE_MS, self._sizes(), self.groups_gap)
        reader = OffsetReader(cast("Any", self), [facts])
        await reader.read_ends()
        await reader.read_starts(cluster)
        await reader.read_activity(cluster)
        await reader.read_ages(cluster)
        await reader.confirm_quiet(cluster)
        return facts, cluster, reader

    async def findings(self) -> list[Finding]:
        facts, cluster, _ = await self.read()
        return run_steps_sync(judge_topics([facts], cluster))

    def _sizes(self) -> DiskSizes:
        by_broker: dict[int, dict[int, int]] = {1: {}, 2: {}, 3: {}}
        for index, log in enumerate(self.logs):
            for broker, size in enumerate([log.sizes] * 3 if isinstance(log.sizes, int) else log.sizes, 1):
                by_broker[broker][index] = size
        return DiskSizes(
            directories=dict.fromkeys(by_broker, (LogDirUsage("/data", None, 1_000 * GIB, 500 * GIB),)),
            replicas={broker: {self.name: sizes} for broker, sizes in by_broker.items()},
        )


def review_of(*findings: Finding, **fields: Any) -> TopicReview:
    known = tuple(finding for finding in findings if finding.kind is not FindingKind.UNKNOWN)
    unknown = tuple(finding for finding in findings if finding.kind is FindingKind.UNKNOWN)
    return replace(TopicReview(NOW_MS, DEFAULT_IDLE_MS, 4, known, unknown, (), {}), **fields)
