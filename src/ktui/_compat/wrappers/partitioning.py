"""The released function that detects a topic's partitioner for send-back, on top of the current detection."""

from __future__ import annotations

from collections.abc import Sequence

from ktui._adapters.changes.dlq.targets import best_fit, sampled_keys
from ktui._adapters.records.record import Record


def partitioner_of(newest: Sequence[Record], count: int) -> str | None:
    """Return the partitioner that matches where the records' keys landed, or None if that is uncertain.

    Partition counts up to `count` are considered.
    """
    fit = best_fit(sampled_keys(newest), count)
    return fit.partitioner if fit is not None and fit.is_certain else None
