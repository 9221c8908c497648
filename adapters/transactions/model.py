"""Immutable models of the open transactions that a scan found. Unknown values are None."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from ktui.frozen import frozen
lazy from ktui.adapters.client.types import TopicPartition

if TYPE_CHECKING:
    from ktui.adapters.client.requests.transactions import Transaction
    from ktui.adapters.cluster.model import ReadFailure

TRANSACTIONS: Final = "transactions"
"""The name of this part of the cluster in read failures and in the list of unknown parts."""


@frozen
class PartitionTransaction:
    """One transaction that is open on one partition."""

    topic: str
    partition: int
    verdict: TransactionVerdict
    start_offset: int | None = None
    """The offset of its first record, or the last stable offset if the leader did not report its producers."""
    held_back: int | None = None
    """The number of offsets from its start to the high watermark, which `read_committed` consumers cannot read."""
    producer_id: int | None = None
    transaction: Transaction | None = None
    """The coordinator's state for the producer. It describes another transaction if this one is hanging."""
    first_seen: float | None = None
    """The time when a scan first saw the partition at its last stable offset, in seconds since the epoch."""
    predates_scans: bool = True
    """Whether it may have begun long before `first_seen`, because no earlier scan covered the partition."""
    groups: tuple[str, ...] | None = None
    """The names of the consumer groups that wait for it."""

    @property
    def topic_partition(self) -> TopicPartition:
        return self.topic, self.partition

    @property
    def partition_name(self) -> str:
        """Return the partition as Kafka names it, such as `orders-0`."""
        return f"{self.topic}-{self.partition}"

    @property
    def status(self) -> TransactionStatus:
        return self.verdict.status

    @property
    def transactional_id(self) -> str | None:
        return None if self.transaction is None else self.transaction.transactional_id

    @property
    def started_at(self) -> float | None:
        """Return the start time in seconds since the epoch, or None unless the coordinator lists the transaction."""
        is_listed = self.status in (TransactionStatus.LIVE, TransactionStatus.COMPLETING)
        return self.transaction.started_at if is_listed and self.transaction is not None else None


@frozen(eq=False)
class TransactionsSnapshot:
    """The result of one scan. Snapshots are compared by identity."""

    transactions: tuple[PartitionTransaction, ...] = ()
    """The transactions that were examined, most serious first."""
    scanned_at: float | None = None
    """The time of the scan in seconds since the epoch, or None if there has been no scan."""
    is_exhaustive: bool = False
    """Whether every open transaction was examined, and not only those that outlasted the previous scan."""
    faults: tuple[ReadFailure, ...] = ()
    unread_topics: frozenset[str] = frozenset()
    """The topics with a partition whose offsets could not be read."""
    keeps_failing: bool = False
    """Whether a partition that has a leader could be read neither in this scan nor in the previous one.

    A hanging transaction could then go unnoticed. Topics that the principal may not describe do not count.
    """

    def with_status(self, status: TransactionStatus) -> list[PartitionTransaction]:
        """Return the transactions that have this status."""
        return [transaction for transaction in self.transactions if transaction.status is status]

    def is_clear(self, topic: str | None) -> bool:
        """Return whether a scan has shown that the topic, or with None every topic, has only live transactions."""
        doubtful = self.unread_topics.union(
            transaction.topic
            for transaction in self.transactions
            if transaction.status is not TransactionStatus.LIVE
        )
        return self.scanned_at is not None and not (doubtful if topic is None else topic in doubtful)


NOT_SCANNED: Final = TransactionsSnapshot()
"""The snapshot before the first scan, and wherever transactions are not monitored."""
