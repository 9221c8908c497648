"""How far a timestamp may be off before it counts as old or as in the future."""

from collections.abc import Sequence


def tolerance_ms(boundaries: Sequence[int]) -> int:
    """Return a minute, or 10 s if the steps are so short that a minute would empty some of them."""
    return 60_000 if boundaries[1] - boundaries[0] >= 60_000 else 10_000
