"""Finds the transactions that block compaction. The cleaner never passes a partition's last stable offset.

Most open transactions end within moments, and one in the active segment blocks nothing. A transaction is therefore
reported only if it is hanging, or if it is old or large and its last stable offset is seen to stand still.
"""

import asyncio
import time
from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.topics.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.topics.review.model import MINUTE_MS
from ktui.adapters.topics.review.offsets import OffsetReader
from ktui.adapters.transactions.examination import examine
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.adapters.transactions.stable_offsets import (
    HeldRange,
    OffsetScan,
    follow_leaders,
    read_offsets,
    scan_offsets,
)
from ktui.adapters.transactions.verdict import TransactionStatus

STANDSTILL_S: Final = 5.0
"""How long a last stable offset must stand still, unless its transaction is provably hanging."""
_MAX_NORMAL_AGE_MS: Final = 15 * MINUTE_MS
"""The default of `transaction.max.timeout.ms`."""


class BlockingTransactions:
    """A search for blocking transactions. Call `scan` early and `find` late, so that most have ended in between."""

    def __init__(self, client: KafkaClient, offsets: OffsetReader, topics: Mapping[str, TopicFacts]) -> None:
        self._client = client
        self._offsets = offsets
        self._topics = topics
        self._held: Mapping[TopicPartition, HeldRange] = {}
        self._scanned_at = 0.0

    async def scan(self, pool: LinkPool, timeout_s: float) -> None:
        """Read the last stable offsets of the compacted topics that hold records."""
        compacted = [
            facts.topic
            for facts in self._topics.values()
            if facts.starts and not facts.error and facts.config is not None and facts.config.is_compacted
        ]
        scan = await scan_offsets(pool, compacted, timeout_s=timeout_s)
        await follow_leaders(self._client, scan)
        self._held = scan.held
        self._scanned_at = time.monotonic()
        self._record_errors(scan)

    async def find(self, cluster: ClusterFacts, brokers: Collection[int]) -> None:
        """Add the blocking transactions to the facts of their topics."""
        held = await self._still_held(self._held)
        if not held:
            return
        oldest: dict[TopicPartition, PartitionTransaction] = {}
        examined = await examine(self._client, brokers, held, self._offsets.leaders)
        for transaction in sorted(examined, key=lambda transaction: transaction.start_offset or 0):
            oldest.setdefault(transaction.topic_partition, transaction)
        blocking = {
            key for key, transaction in oldest.items() if transaction.status is TransactionStatus.HANGING
        }
        others = {key: transaction for key, transaction in oldest.items() if key not in blocking}
        suspects = await self._old(cluster, others) | {key for key in others if self._is_large(cluster, key)}
        if suspects:
            await asyncio.sleep(self._scanned_at + STANDSTILL_S - time.monotonic())
            blocking.update(await self._still_held(suspects))
        for name, index in blocking:
            self._topics[name].blocking[index] = oldest[name, index]

    async def _still_held(self, partitions: Collection[TopicPartition]) -> dict[TopicPartition, HeldRange]:
        """Return the partitions whose last stable offset is where the scan saw it."""
        scan = await read_offsets(self._client, [key for key in partitions if not self._topics[key[0]].error])
        self._record_errors(scan)
        return {key: held for key, held in scan.held.items() if held.stable == self._held[key].stable}

    async def _old(
        self, cluster: ClusterFacts, transactions: Mapping[TopicPartition, PartitionTransaction]
    ) -> set[TopicPartition]:
        """Return the partitions whose transaction is older than a segment or than any normal transaction.

        The records' timestamps stand in for the start time where the coordinator does not report it.
        """
        cutoffs: dict[str, int] = {}
        undated: dict[str, list[int]] = {}
        old: set[TopicPartition] = set()
        for (name, index), transaction in transactions.items():
            config = self._topics[name].config
            assert config is not None, "only compacted topics are scanned"
            cutoffs[name] = cluster.now_ms - min(config.segment_ms, _MAX_NORMAL_AGE_MS)
            if transaction.started_at is None:
                undated.setdefault(name, []).append(index)
            elif transaction.started_at * 1000 < cutoffs[name]:
                old.add((name, index))
        for facts, recent in await self._offsets.search(cutoffs, lambda facts: undated.get(facts.name, ())):
            for index in undated[facts.name]:
                if index not in recent or recent[index].offset > self._held[facts.name, index].stable:
                    old.add((facts.name, index))
        return old

    def _is_large(self, cluster: ClusterFacts, key: TopicPartition) -> bool:
        """Return whether the records behind the last stable offset fill at least one segment."""
        facts = self._topics[key[0]]
        index = key[1]
        if facts.config is None or index not in facts.starts:
            return False
        size = facts.leader_bytes(cluster.sizes, index) or 0
        return size * facts.share_from(index, self._held[key].stable) >= facts.config.segment_bytes

    def _record_errors(self, scan: OffsetScan) -> None:
        for (name, _), reason in scan.unread.items():
            self._topics[name].error = self._topics[name].error or reason.text
