"""Scans a cluster for open transactions, on request or once a minute.

A background scan examines only suspects: partitions that were held at the same last stable offset in the previous
scan, or that no earlier scan covered. Without suspects, it costs two ListOffsets requests per broker.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.transactions.examination import examine, listed_by_coordinators, unexamined
from ktui.adapters.transactions.model import (
    NOT_SCANNED,
    TRANSACTIONS,
    PartitionTransaction,
    TransactionsSnapshot,
)
from ktui.adapters.transactions.stable_offsets import (
    HeldRange,
    OffsetScan,
    follow_leaders,
    read_offsets,
    scan_offsets,
)
from ktui.adapters.transactions.unread_partitions import UnreadPartitions
from ktui.adapters.transactions.verdict import MOST_SERIOUS_FIRST, TransactionStatus, unknown_verdict

PERIOD_S: Final = 60.0
START_DELAY_S: Final = 2.0
"""The delay before the first scan, which must not compete with the first screen. Also the interval at which an
unreachable cluster is checked.
"""
MAX_SUSPECTS: Final = 1_000
"""The maximum number of partitions that a background scan examines, longest held first."""
_MAX_FAULTS: Final = 20
_UNREPLICATED_REASON: Final = (
    "the leader reports no open transaction, so its marker has probably not reached all in-sync replicas"
)


class _Held(NamedTuple):
    """A partition's held offsets, and the time since which its last stable offset has not moved."""

    topic_id: bytes | None
    offsets: HeldRange
    since: float
    predates_scans: bool
    is_stalled: bool = False
    """Whether an earlier scan saw the same last stable offset."""


class TransactionPoller(PollLoop):
    """A scanner for open transactions that remembers how long each partition has been held back."""

    def __init__(
        self,
        pool: LinkPool,
        snapshot: Callable[[], ClusterSnapshot],
        on_scan: Callable[[TransactionsSnapshot], None] = lambda scan: None,
        *,
        timeout_s: float,
    ) -> None:
        super().__init__()
        self.pace = 1.0
        """The factor for the polling period. Values below 1 have no effect."""
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._snapshot = snapshot
        self._on_scan = on_scan
        self._timeout_s = timeout_s
        self._latest = NOT_SCANNED
        self._held: Mapping[TopicPartition, _Held] = {}
        self._offsets = OffsetScan()
        self._scanned_at = -inf
        """The `time.monotonic()` at which the latest scan ended."""
        self._lock = asyncio.Lock()

    async def run(self) -> None:
        """Scan periodically until cancelled."""
        await self._poll_forever(self._pause_s())

    async def _step(self) -> float:
        snapshot = self._snapshot()
        is_readable = snapshot.is_loaded and snapshot.brokers_loaded and not snapshot.is_unanswered
        if is_readable and self._due_in_s() <= 0 and not self._lock.locked():
            await self._pool.gate.take_turn()
            await self.scan(only_suspects=True)
        return self._pause_s()

    def _pause_s(self) -> float:
        return min(PERIOD_S, max(START_DELAY_S, self._due_in_s()))

    def _due_in_s(self) -> float:
        return self._scanned_at + PERIOD_S * max(1.0, self.pace) - time.monotonic()

    def refresh(self) -> None:
        """Scan again now if the latest scan found anything, which a change may have ended."""
        if self._latest.transactions:
            self._scanned_at = -inf
            self.hurry()

    async def scan(
        self, topics: Collection[str] | None = None, *, only_suspects: bool = False
    ) -> TransactionsSnapshot:
        """Scan these topics, or all of them, and publish and return the result. Failures are part of the result."""
        async with self._lock:
            try:
                self._latest = await self._scan(self._snapshot(), topics, only_suspects=only_suspects)
            finally:
                self._scanned_at = time.monotonic()
            self._on_scan(self._latest)
            return self._latest

    async def _scan(
        self, snapshot: ClusterSnapshot, names: Collection[str] | None, *, only_suspects: bool
    ) -> TransactionsSnapshot:
        """Read the offsets, examine the partitions that are held back, and build the snapshot."""
        topics = snapshot.topics if names is None else list(filter(None, map(snapshot.topics.get, names)))
        offsets = await scan_offsets(self._pool, topics, timeout_s=self._timeout_s)
        if not only_suspects:
            await follow_leaders(self._client, offsets)
        now = time.time()
        held = dict(self._track(snapshot, offsets, now))
        brokers = [broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING]
        found = await self._examine(snapshot, brokers, held, offsets, only_suspects=only_suspects)
        if offsets.unread and not only_suspects:
            found += await listed_by_coordinators(self._client, brokers, offsets.unread)
        found += self._carry_over(offsets.unread, {transaction.topic_partition for transaction in found})
        keeps_failing = offsets.has_failed_again(self._offsets)
        self._held = held
        self._offsets = offsets
        return TransactionsSnapshot(
            tuple(sorted((_with_age(transaction, held) for transaction in found), key=_seriousness)),
            now,
            not only_suspects,
            _faults(offsets.unread, now),
            frozenset(offsets.unread.topics),
            keeps_failing,
        )

    def _track(
        self, snapshot: ClusterSnapshot, offsets: OffsetScan, now: float
    ) -> Iterator[tuple[TopicPartition, _Held]]:
        """Yield each held partition with its history. A partition that could not be read keeps its last state."""
        for key, held in offsets.held.items():
            topic = snapshot.topics.get(key[0])
            before = self._held.get(key)
            topic_id = None if topic is None else topic.id
            if before is not None and (before.topic_id, before.offsets.stable) == (topic_id, held.stable):
                yield key, before._replace(offsets=held, is_stalled=True)
            else:
                yield (
                    key,
                    _Held(topic_id, held, now, self._latest is NOT_SCANNED or key in self._offsets.unread),
                )
        yield from ((key, before) for key, before in self._held.items() if key in offsets.unread)

    async def _examine(
        self,
        snapshot: ClusterSnapshot,
        brokers: Collection[int],
        held: Mapping[TopicPartition, _Held],
        offsets: OffsetScan,
        *,
        only_suspects: bool,
    ) -> list[PartitionTransaction]:
        """Return the transactions on the held partitions, or only on the suspects among them."""
        keys: Sequence[TopicPartition] = list(offsets.held)
        found: list[PartitionTransaction] = []
        if only_suspects:
            # After an abort the last stable offset moves, but the next transaction may be hanging too.
            doubtful = {t.topic_partition for t in self._latest.with_status(TransactionStatus.HANGING)}
            suspects = [
                key for key in keys if held[key].is_stalled or held[key].predates_scans or key in doubtful
            ]
            suspects.sort(key=lambda key: (held[key].since, -held[key].offsets.size))
            keys = suspects[:MAX_SUSPECTS]
            reason = f"only {MAX_SUSPECTS:,} partitions are examined in the background"
            found += (unexamined(key, held[key].offsets, reason) for key in suspects[MAX_SUSPECTS:])
        leaders = LeaderMap(filter(None, map(snapshot.topics.get, {topic for topic, _ in keys})))
        found += await examine(self._client, brokers, {key: held[key].offsets for key in keys}, leaders)
        explained = {transaction.topic_partition for transaction in found}
        # Usually the transaction has simply ended since the offsets were read.
        if unexplained := [key for key in keys if key not in explained and held[key].is_stalled]:
            still_held = (await read_offsets(self._client, unexplained)).held
            found += (
                unexamined(key, offsets, _UNREPLICATED_REASON)
                for key, offsets in still_held.items()
                if offsets.stable == held[key].offsets.stable
            )
        return found

    def _carry_over(
        self, unread: Mapping[TopicPartition, FailureReason], listed: Collection[TopicPartition]
    ) -> list[PartitionTransaction]:
        """Return the previous scan's doubtful transactions on unread partitions, whose verdict is now unknown."""
        return [
            replace(transaction, verdict=unknown_verdict(unread[key].text, unread[key].kind))
            for transaction in self._latest.transactions
            if (key := transaction.topic_partition) in unread and key not in listed
            if transaction.start_offset is not None and transaction.status is not TransactionStatus.LIVE
        ]


def _with_age(
    transaction: PartitionTransaction, held: Mapping[TopicPartition, _Held]
) -> PartitionTransaction:
    """Return the transaction with the time since which its partition has been held back, if that is known."""
    state = held.get(transaction.topic_partition)
    if state is None:
        return transaction
    return replace(transaction, first_seen=state.since, predates_scans=state.predates_scans)


def _seriousness(transaction: PartitionTransaction) -> tuple[int, int, str, int]:
    """Return a key that sorts by status, and then by the number of offsets held back."""
    rank = MOST_SERIOUS_FIRST.index(transaction.status)
    return rank, -(transaction.held_back or 0), transaction.topic, transaction.partition


def _faults(unread: UnreadPartitions, now: float) -> tuple[ReadFailure, ...]:
    """Return one read failure for each distinct reason, naming its first partition and counting the others."""
    faults = []
    for reason, ((topic, index), count) in list(unread.summarize().items())[:_MAX_FAULTS]:
        more = and_more(count - 1)
        faults.append(ReadFailure(TRANSACTIONS, f"{topic}-{index}{more}", reason.text, now, kind=reason.kind))
    return tuple(faults)
