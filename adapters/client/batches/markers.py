"""Reads transaction markers."""

from typing import Final

from ktui.adapters.client.batches.compiled_reader import iter_record_chunks
from ktui.adapters.client.batches.record_batch import RecordBatch

_TYPE: Final = slice(2, 4)
"""The type of a control record, which follows the version in its key."""
_COMMIT: Final = b"\0\1"


def is_commit_marker(data: bytes, batch: RecordBatch) -> bool:
    """Return whether a control batch commits its producer's transaction. Raises AdapterError if it is corrupt."""
    chunks = iter_record_chunks(data, batch)
    return any((record.key or b"")[_TYPE] == _COMMIT for chunk in chunks for record in chunk)
