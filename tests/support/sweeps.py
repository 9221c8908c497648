"""Shortens the sweeps within a test in runs that leave out the `thorough` tests. All other runs get every case."""

from __future__ import annotations

import random
from collections.abc import Sequence

is_thorough = True
"""`tests/conftest.py` sets this from the marker selection."""


def sweep[T](cases: Sequence[T], *, one_in: int, seed: int = 0) -> Sequence[T]:
    """Return all cases, or a seeded choice of one from each `one_in` consecutive cases."""
    if is_thorough:
        return cases
    rng = random.Random(seed)
    return [rng.choice(cases[start : start + one_in]) for start in range(0, len(cases), one_in)]
