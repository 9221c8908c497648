"""Corrects topic metadata for brokers that are down but are still listed as leaders or in-sync replicas.

Metadata lists such brokers until a controller notices that they are gone. That takes seconds, or never happens
if no controller is left or no broker can report the change.
"""

from array import array
from collections.abc import Collection, Mapping
from itertools import compress, count
from typing import Final

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE, BrokerShare, Shares, in_sync_counts
from ktui.adapters.cluster.partitions import (
    NO_LEADER,
    NOT_LOADED,
    Column,
    joined_columns,
    with_leaders_and_isr,
)
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas, membership_mask
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.adapters.common.ui_priority import ScreenPriority


class ServedTopics:
    """A view of the topics with down brokers removed as leaders and from ISRs. Unaffected topics are reused."""

    def __init__(self, screen: ScreenPriority | None = None) -> None:
        self._screen = screen or ScreenPriority()
        self._down: frozenset[int] = frozenset()
        self._remaining_isrs = _RemainingIsrCache(self._down)
        self._reported = self._remove_down_brokers = TopicMap()
        self._chunks: dict[TopicChunk, TopicChunk] = {}
        """The corrected chunk for each reported chunk."""

    def follow(self, reported: TopicMap, gone: Collection[int]) -> TopicMap:
        """Return the reported topics (`reported`) with the brokers in `gone` removed as leaders and from ISRs."""
        down = frozenset(gone)
        if self._down != down:
            self._remaining_isrs = _RemainingIsrCache(down)
            self._down = down
            self._chunks = {}
        elif reported.chunks is self._reported.chunks:
            return self._remove_down_brokers
        self._reported = self._remove_down_brokers = reported
        if down:
            cached = self._chunks
            chunks = self._screen.iterate(reported.chunks)
            self._chunks = {
                chunk: cached.get(chunk) or _remove_down_brokers(chunk, self._remaining_isrs)
                for chunk in chunks
            }
            if any(chunk is not served for chunk, served in self._chunks.items()):
                self._remove_down_brokers = TopicMap.of_chunks(
                    self._chunks.values(), self._adjust_shares(reported.shares)
                )
        return self._remove_down_brokers

    def _adjust_shares(self, reported: Shares) -> Shares:
        """Adjust the per-broker counts: a down broker leads nothing, and is in sync only where no other replica is."""
        gone = self._down
        last_in_sync: Mapping[int, int] = {}
        if any(
            remaining == number and not gone.isdisjoint(lookup_replicas(number))
            for number, remaining in self._remaining_isrs.items()
        ):
            last_in_sync = in_sync_counts(
                [topic.table for topic in chunk.topics] for chunk in self._chunks.values()
            )
        shares = {
            broker: BrokerShare(0, share.replicas, last_in_sync.get(broker, 0)) if broker in gone else share
            for broker, share in reported.items()
        }
        return {broker: share for broker, share in shares.items() if share != EMPTY_SHARE}


class _RemainingIsrCache(dict[int, int]):
    """A cache from an interned ISR to the same ISR without the down brokers. A cluster has few distinct ISRs."""

    def __init__(self, gone: frozenset[int]) -> None:
        super().__init__()
        self.gone: Final = gone

    def __missing__(self, number: int) -> int:
        """Remove the down brokers from an ISR, unless none would remain, because only they can become leader again."""
        remaining = [broker for broker in lookup_replicas(number) if broker not in self.gone]
        updated = self[number] = intern_replicas(remaining) if remaining else number
        return updated


def _remove_down_brokers(chunk: TopicChunk, remaining_isrs: _RemainingIsrCache) -> TopicChunk:
    """Return the chunk with down brokers removed as leaders and from ISRs, or the same chunk if it is unaffected."""
    tables = [topic.table for topic in chunk.topics]
    leaders, in_sync = (
        array("i", joined_columns(tables, column_id).tobytes()) for column_id in (Column.LEADER, Column.ISR)
    )
    leader_rows = list(compress(count(), map(remaining_isrs.gone.__contains__, leaders)))
    isr_rows = list(compress(count(), membership_mask(in_sync.tobytes(), remaining_isrs.gone)))
    if not (leader_rows or isr_rows):
        return chunk
    for row in leader_rows:
        leaders[row] = NO_LEADER
    for row in isr_rows if NOT_LOADED in leaders else ():
        if leaders[row] == NOT_LOADED and remaining_isrs.gone.issuperset(lookup_replicas(in_sync[row])):
            leaders[row] = NO_LEADER  # Kafka 2.4 only reports a down leader as unavailable
    for row in isr_rows:
        in_sync[row] = remaining_isrs[in_sync[row]]
    leaders_now = leaders.tobytes()
    in_sync_now = in_sync.tobytes()
    replacements: list[tuple[int, Topic]] = []
    start = 0
    width = len(Column)
    for position, (topic, table) in enumerate(zip(chunk.topics, tables, strict=True)):
        end = start + len(table) // width
        updated = with_leaders_and_isr(table, leaders_now[start:end], in_sync_now[start:end])
        if updated != table:
            replacements.append((position, topic.with_table(updated, None)))
        start = end
    return chunk.with_topics(replacements) if replacements else chunk
