"""Classifies each offset of a record set as a record, a marker, an aborted record, compacted or unreadable."""

from collections.abc import Iterable

from ktui.adapters.client.batches.compiled_reader import iter_record_chunks
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.fetching.record_set import RecordSet, offsets_of, overlap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.offset_account import OffsetAccount


def account_for_offsets(fetched: RecordSet, stop: int | None) -> OffsetAccount:
    """Return the account of the offsets below `stop` that a record set covers."""
    offsets = fetched.covered(stop)
    records = _count(fetched.data, fetched.visible, offsets)
    markers = 0
    aborted = 0
    if len(fetched.visible) < len(fetched.batches):
        markers = _count(fetched.data, (batch for batch in fetched.batches if batch.is_control), offsets)
        aborted = _count(fetched.data, fetched.batches, offsets) - records - markers
    damaged = sum(len(damage.offsets) for damage in fetched.damage_before(stop))
    return OffsetAccount(
        records, markers, aborted, len(offsets) - records - markers - aborted - damaged, damaged
    )


def _count(data: bytes, batches: Iterable[RecordBatch], offsets: range) -> int:
    """Return the number of records that the batches have at these offsets."""
    start = offsets.start
    stop = offsets.stop
    return sum(
        batch.records
        if start <= batch.base_offset and batch.last_offset < stop and batch.magic > 1
        else _count_part(data, batch, offsets)
        for batch in batches
    )


def _count_part(data: bytes, batch: RecordBatch, offsets: range) -> int:
    """Count the records of a batch at these offsets, decoding them only if the header cannot tell."""
    shared = len(overlap(offsets_of(batch), offsets))
    if not shared or len(offsets_of(batch)) == (batch.records if batch.magic > 1 else 1):
        return shared
    try:
        return sum(record.offset in offsets for chunk in iter_record_chunks(data, batch) for record in chunk)
    except AdapterError:
        return shared  # The reader fails on these records too, which makes them unreadable.
