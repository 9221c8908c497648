"""The released partitioner detector of send-back, on top of `Learner`."""

from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.changes.dead_letters.targets import best_fit, sampled_keys
from ktui.adapters.records.record import Record


def partitioner_of(newest: Sequence[Record], count: int) -> str | None:
    """Return the partitioner that explains the keys, with `count` partitions or fewer; None if none is established."""
    fit = best_fit(sampled_keys(newest), count)
    return fit.partitioner if fit is not None and fit.is_certain else None
