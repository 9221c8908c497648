"""Finds the differences between two results of a command."""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Final, NamedTuple

ABSENT: Final = ...


class Difference(NamedTuple):
    path: str
    """The keys that lead to the value, without list indexes: `stdout.topics.name`."""
    old: object
    new: object


def differences(old: object, new: object, path: str = "") -> Iterator[Difference]:
    """Compare two JSON values. The order of a list matters, and `false` is not 0."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in old | new:
            yield from differences(old.get(key, ABSENT), new.get(key, ABSENT), f"{path}.{key}".lstrip("."))
    elif isinstance(old, list) and isinstance(new, list):
        for pair in zip_longest(old, new, fillvalue=ABSENT):
            yield from differences(*pair, path)
    elif old != new or isinstance(old, bool) != isinstance(new, bool):
        yield Difference(path, old, new)
