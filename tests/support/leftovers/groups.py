"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from collections.abc import Iterable

from ktui.adapters.groups.lag import Sample, Samples, evaluate_status
from ktui.adapters.groups.model import LagStatus


def evaluate_samples(
    samples: Iterable[Sample], *, is_held: bool, behind_s: float | None = None, waits: bool = False
) -> LagStatus | None:
    """Return the lag status for a window of samples, oldest first, or None if they cover too little time."""
    samples = list(samples)
    return (
        evaluate_status(Samples.of(samples), is_held=is_held, behind_s=behind_s, waits=waits)
        if samples
        else None
    )
