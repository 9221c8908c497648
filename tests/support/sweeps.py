"""Shortens the sweeps within a test, except in `test-all`."""

import random
from collections.abc import Sequence

has_every_case = True
"""`tests/support/tiers.py` sets this from the selected tiers."""


def sweep[T](cases: Sequence[T], *, one_in: int, seed: int = 0) -> Sequence[T]:
    """Return all cases, or a seeded choice of one from each `one_in` consecutive cases."""
    if has_every_case:
        return cases
    rng = random.Random(seed)
    return [rng.choice(cases[start : start + one_in]) for start in range(0, len(cases), one_in)]
