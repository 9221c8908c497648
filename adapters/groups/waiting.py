"""Finds the consumer groups that wait for open transactions, from data that is already known. Does no I/O.

Brokers do not report a consumer's isolation level. A group that has committed an offset past the start of a
transaction reads uncommitted records, and every other group on that partition counts as waiting. On
`__consumer_offsets`, the groups that the partition stores count, because their pending offsets may be blocked.
"""

from collections.abc import Mapping
from dataclasses import replace

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.coordinator_partition import coordinator_partition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.transactions.model import NOT_SCANNED, PartitionTransaction, TransactionsSnapshot

type _Positions = Mapping[TopicPartition, int]
"""A group's committed offset on each partition that it consumes, or -1 where it has not committed yet."""


class WaitingGroups:
    """A join of open transactions and consumer groups that rereads a group only when its details change."""

    def __init__(self) -> None:
        self._scan = self._joined = NOT_SCANNED
        self._groups: GroupsSnapshot | None = None
        self._positions: dict[str, tuple[GroupDetail, _Positions]] = {}

    def attach(
        self, scan: TransactionsSnapshot, groups: GroupsSnapshot, snapshot: ClusterSnapshot
    ) -> TransactionsSnapshot:
        """Return the scan with the waiting groups of each transaction. An unchanged result is the same object."""
        if scan is not self._scan:
            self._scan = scan
            self._joined = scan
            self._groups = None
            self._positions = {}
        if scan.transactions and groups is not self._groups:
            self._groups = groups
            consumers = self._consumers(groups, snapshot)
            is_known = _has_all_groups(groups)
            joined = tuple(
                _with_groups(transaction, consumers[transaction.topic_partition], is_known=is_known)
                for transaction in scan.transactions
            )
            if joined != self._joined.transactions:
                self._joined = replace(scan, transactions=joined)
        return self._joined

    def _consumers(
        self, groups: GroupsSnapshot, snapshot: ClusterSnapshot
    ) -> dict[TopicPartition, dict[str, int]]:
        """Return the position of each group on each partition that has an open transaction."""
        found: dict[TopicPartition, dict[str, int]] = {t.topic_partition: {} for t in self._scan.transactions}
        before = self._positions
        self._positions = {}
        for name, detail in groups.details.items():
            entry = before.get(name)
            if entry is None or entry[0] is not detail:
                parts = (part for part in detail.partitions or () if (part.topic, part.index) in found)
                entry = (
                    detail,
                    {(p.topic, p.index): -1 if p.committed is None else p.committed for p in parts},
                )
            self._positions[name] = entry
            for key, position in entry[1].items():
                found[key][name] = position
        offsets_topic = snapshot.topics.get(OFFSETS_TOPIC)
        if offsets_topic is not None and any(topic == OFFSETS_TOPIC for topic, _ in found):
            for name in groups.by_name:
                key = OFFSETS_TOPIC, coordinator_partition(name, offsets_topic.partition_count)
                found.get(key, {})[name] = -1
        return found


def _has_all_groups(groups: GroupsSnapshot) -> bool:
    """Return whether the offsets of every group have been read."""
    is_listed = groups.is_listed and not (groups.faults or groups.offline)
    details = map(groups.details.get, groups.by_name)
    return is_listed and all(detail is not None and detail.partitions is not None for detail in details)


def _with_groups(
    transaction: PartitionTransaction, positions: Mapping[str, int], *, is_known: bool
) -> PartitionTransaction:
    """Return the transaction with the groups that have not passed it. Finding none proves nothing unless `is_known`."""
    start = transaction.start_offset
    names = tuple(sorted(name for name, position in positions.items() if start is None or position <= start))
    return replace(transaction, groups=names if names or is_known else None)
