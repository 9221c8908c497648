"""Runs a topic review: reads the cheap facts of all topics, then the costly ones of suspects, and applies the rules."""

import asyncio
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import (
    NO_TOPICS_RETURNED,
    BrokerState,
    ClusterSnapshot,
    Mode,
    ReadFailure,
    broker_location,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.name_selection import select_topic_names
from ktui.adapters.common.steps import Steps, StepTimer, run_steps, step_chunks
from ktui.adapters.partitions.preconditions import polled_brokers
from ktui.adapters.topics.review.blocking import BlockingTransactions
from ktui.adapters.topics.review.compaction import find_compaction_problems
from ktui.adapters.topics.review.consumers import GroupSurvey, read_recent_commits, read_traffic
from ktui.adapters.topics.review.durability import find_no_spare_replica
from ktui.adapters.topics.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.topics.review.model import (
    DEFAULT_IDLE_MS,
    EndOffsets,
    Finding,
    FindingKind,
    TopicReview,
    Unchecked,
)
from ktui.adapters.topics.review.names import is_managed
from ktui.adapters.topics.review.offsets import OffsetReader
from ktui.adapters.topics.review.retention import find_future_records, find_retention_problems
from ktui.adapters.topics.review.skew import find_skew
from ktui.adapters.topics.review.skew_causes import with_skew_causes
from ktui.adapters.topics.review.storage import check_hidden_topics, read_configs, read_sizes
from ktui.adapters.topics.review.unused import find_unused
from ktui.adapters.topics.users.model import Check, TopicUsers
from ktui.adapters.topics.users.search import UserSearch
from ktui.adapters.topics.users.sources import UserSources

_RULES: Final = (
    find_retention_problems,
    find_compaction_problems,
    find_unused,
    find_skew,
    find_no_spare_replica,
)
_STEPS: Final = 5


class TopicReviewer:
    """A single review of the topics in one snapshot."""

    def __init__(
        self,
        config: ConnectionConfig,
        pool: LinkPool,
        snapshot: ClusterSnapshot,
        *,
        patterns: Sequence[str] = (),
        idle_ms: int = DEFAULT_IDLE_MS,
        progress: Callable[[str], None] = lambda _: None,
    ) -> None:
        """Prepare to review the topics that match any of the patterns, or all topics if there is no pattern."""
        self._config = replace(config, metrics_urls=config.metrics_urls_for(snapshot.hosts))
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=config.timeout_s, is_urgent=True)
        self._snapshot = snapshot
        self._patterns = patterns
        self._idle_ms = idle_ms
        self._progress = progress
        self._brokers = [broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING]
        self._faults = [fault for fault in snapshot.faults if (fault.what, fault.where) == NO_TOPICS_RETURNED]
        self._gaps: list[ReadFailure] = []
        self._topics: dict[str, TopicFacts] = {}

    async def run(self, earlier: TopicReview | None = None) -> TopicReview:
        """Review the topics. Failures are part of the result. An `earlier` review reveals writes since then."""
        await run_steps(self._select_topics())
        offsets = OffsetReader(self._client, list(self._topics.values()))
        cluster = await self._read_cluster(offsets)
        end_offsets = dict(self._compare_end_offsets(cluster, {} if earlier is None else earlier.end_offsets))
        self._show_step(2, "finding recent records")
        await offsets.read_starts(cluster)
        transactions = BlockingTransactions(self._client, offsets, self._topics)
        await transactions.scan(self._pool, self._config.timeout_s)
        await offsets.read_activity(cluster)
        self._show_step(3, "checking retention")
        await offsets.read_ages(cluster)
        self._show_step(4, "checking open transactions")
        await transactions.find(cluster, self._brokers)
        await offsets.confirm_quiet(cluster)
        topics = [facts for name, facts in self._topics.items() if name not in offsets.deleted]
        await read_recent_commits(self._client, topics, cluster)
        results = await run_steps(judge_topics(topics, cluster))
        self._show_step(5, "sampling the keys of skewed topics")
        known = [finding for finding in results if finding.kind is not FindingKind.UNKNOWN]
        findings = await with_skew_causes(self._pool, self._snapshot.topics, known, target=self._config)
        unknown = tuple(finding for finding in results if finding.kind is FindingKind.UNKNOWN)
        faults = tuple(self._faults)
        gaps = (
            *(gap for gap in self._gaps if not (gap.is_denied or gap.is_unsupported)),
            *_topic_gaps(topics),
        )
        return TopicReview(
            cluster.now_ms, self._idle_ms, len(topics), findings, unknown, faults, end_offsets, gaps
        )

    def _is_selected(self, name: str) -> bool:
        return not self._patterns or bool(select_topic_names(self._patterns, [name]).names)

    def _select_topics(self) -> Steps[None]:
        pace = StepTimer()
        names = (topic.name for topic in self._snapshot.topics)
        selected = set(select_topic_names(self._patterns, names).names) if self._patterns else None
        for topic in self._snapshot.topics:
            if not topic.is_deleting and (selected is None or topic.name in selected):
                error = None if topic.partition_count else "its partitions have not been loaded"
                self._topics[topic.name] = TopicFacts(topic, is_managed(topic), error)
            if pace.is_over():
                yield
                pace.restart()

    async def _read_cluster(self, offsets: OffsetReader) -> ClusterFacts:
        """Read the offset ranges, sizes, configs and consumers concurrently, so that their timeouts overlap."""
        count = len(self._topics)
        groups = GroupSurvey(self._pool, self._snapshot, self._topics, timeout_s=self._config.timeout_s)

        def show_progress(done: int) -> None:
            self._show_step(1, f"reading offsets and configs ({done:,} of {count:,})")

        (sizes, size_faults), metrics_faults, *_ = await asyncio.gather(
            read_sizes(self._client, self._brokers),
            read_traffic(self._config, self._brokers, self._topics),
            offsets.read_ends(),
            groups.run(),
            self._read_other_users(),
            read_configs(self._client, list(self._topics.values()), show_progress),
        )
        hidden = await check_hidden_topics(self._client, self._snapshot, sizes, self._is_selected)
        down = [
            ReadFailure(
                "log dirs",
                broker_location(broker.id),
                "the broker is down",
                time.time(),
                kind=FailureKind.OTHER,
            )
            for broker in self._snapshot.brokers
            if broker.state is BrokerState.MISSING
        ]
        self._faults += (*groups.faults, *hidden, *size_faults, *down, *metrics_faults)
        with_replicas = (fault for fault in down if fault.broker in self._snapshot.shares)
        self._gaps += (*groups.gaps, *hidden, *size_faults, *with_replicas, *metrics_faults)
        gap = next((f"{fault.where}: {fault.reason}" for fault in groups.faults), None)
        snapshot = replace(self._snapshot, sizes=sizes)
        may_have_elr = snapshot.mode is Mode.KRAFT and not (snapshot.metadata_version or "").startswith("3.")
        return ClusterFacts(
            round(time.time() * 1000), self._idle_ms, sizes, gap, polled_brokers(snapshot), may_have_elr
        )

    async def _read_other_users(self) -> None:
        """Add the users that `GroupSurvey` cannot see to each topic."""
        sources = UserSources(self._client, self._config, {topic.name for topic in self._snapshot.topics})
        search = UserSearch(sources, {}, (Check.MIRROR_MAKER, Check.CONNECTORS))
        await search.run((), within_s=self._config.timeout_s)
        await run_steps(self._add_other_users(search))

    def _add_other_users(self, search: UserSearch) -> Steps[None]:
        gaps = search.gaps()
        for chunk in step_chunks(list(self._topics.values())):
            for facts in chunk:
                facts.others = TopicUsers(search.users_of(facts.name), gaps)
            yield

    def _compare_end_offsets(
        self, cluster: ClusterFacts, earlier: Mapping[str, EndOffsets]
    ) -> Iterator[tuple[str, EndOffsets]]:
        """Yield each topic's end offsets, and mark the topics that have grown since an earlier review."""
        for name, facts in self._topics.items():
            if facts.error is not None:
                continue
            total = sum(facts.ends.values())
            before = earlier.get(name)
            grew_at_ms = None
            if before is not None and before.topic_id == facts.topic.id and total >= before.total:
                grew_at_ms = cluster.now_ms if total > before.total else before.grew_at_ms
            facts.has_grown = grew_at_ms is not None and cluster.now_ms - grew_at_ms < cluster.idle_ms
            yield name, EndOffsets(facts.topic.id, total, grew_at_ms)

    def _show_step(self, number: int, text: str) -> None:
        self._progress(f"step {number} of {_STEPS}: {text}")


def _topic_gaps(topics: Iterable[TopicFacts]) -> Iterator[ReadFailure]:
    """Yield one failure for all topics whose offsets or configs could not be read, since there may be thousands."""
    if failed := [(facts.name, facts.failure) for facts in topics if facts.failure is not None]:
        name, error = failed[0]
        yield ReadFailure.from_error(
            "offsets or configs", name + and_more(len(failed) - 1), error, time.time()
        )


def judge_topics(topics: Iterable[TopicFacts], cluster: ClusterFacts) -> Steps[list[Finding]]:
    """Incrementally apply all rules to the topics, and return the findings, largest first."""
    findings: list[Finding] = []
    pace = StepTimer()
    for facts in topics:
        for rule in _RULES if facts.error is None else (find_future_records,):
            findings += rule(facts, cluster)
        if (reason := facts.error or facts.config_error) is not None:
            footprint = facts.footprint(cluster.sizes)
            findings.append(
                Finding(facts.name, FindingKind.UNKNOWN, footprint, Unchecked(reason), is_reclaimable=False)
            )
        if pace.is_over():
            yield
            pace.restart()
    return sorted(findings, key=lambda finding: (-finding.footprint.known_bytes, finding.topic))
