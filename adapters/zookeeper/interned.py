"""A memoizing dictionary, so that each distinct value is decoded and validated only once."""

from collections.abc import Callable
from typing import Final

MAX_ENTRIES: Final = 50_000


class Interned[K, V](dict[K, V]):
    """A dictionary that computes and caches a missing value on lookup with `[]`. It is cleared when it is full."""

    def __init__(self, make: Callable[[K], V]) -> None:
        super().__init__()
        self._make = make

    def __missing__(self, key: K) -> V:
        """Compute, cache and return the value for `key`."""
        value = self._make(key)
        if len(self) >= MAX_ENTRIES:
            self.clear()
        self[key] = value
        return value
