"""Detection of the batches that belong to aborted transactions."""

from collections.abc import Sequence

from ktui.adapters.client.batches.record_batch import RecordBatch


class AbortedTransactionFilter:
    """A filter for transaction markers and the batches of aborted transactions.

    It must see every batch, in order. As in the Java consumer's `PartitionRecords`, a transaction is aborted
    from its first offset to its control batch.
    """

    def __init__(self, listed: Sequence[tuple[int, int]]) -> None:
        """`listed` has the producer ID and first offset of each aborted transaction."""
        self._waiting = sorted(listed, key=lambda transaction: transaction[1], reverse=True)
        self._active: set[int] = set()

    def hides(self, batch: RecordBatch) -> bool:
        """Advance to this batch, and return whether it is a control batch or part of an aborted transaction."""
        while self._waiting and self._waiting[-1][1] <= batch.last_offset:
            self._active.add(self._waiting.pop()[0])
        if batch.is_control:
            self._active.discard(batch.producer_id)
            return True
        return batch.is_transactional and batch.producer_id in self._active
