"""Words a verdict that rests on saved topic configs."""

from ktui.tui.text.formats import age


def probably_rejects_writes(partitions: int, age_s: float) -> str:
    """Return the predicate for this many partitions whose ISR is below a saved min ISR."""
    return f"probably {'rejects' if partitions == 1 else 'reject'} writes (config from {age(age_s)} ago)"
