"""What a row of the survey consists of, and the two sizes at which it runs."""

import re
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

Check = Callable[[bytes], bool]
"""Returns whether a tool's output, and the state that it left, are right."""


class Size(NamedTuple):
    """The amounts of data in the cluster."""

    records: int
    topics: int
    groups: int
    acls: int
    changed_topics: int
    partitions: int
    """The partitions of the widest topic."""
    recorded_s: int


SIZES: Final = {
    "small": Size(100_000, 50, 100, 500, 5, 50, 6),
    "large": Size(1_000_000, 500, 1_000, 5_000, 50, 500, 60),
}


class Row(NamedTuple):
    """The shell commands that do one job, by tool."""

    commands: Mapping[str, str]
    check: Check
    before: Callable[[], object] = lambda: None
    """Restores the state that each run needs."""


def has(pattern: str, count: int = 1) -> Check:
    """Return a check that the output has at least `count` different matches."""
    return lambda output: len(set(re.findall(pattern.encode(), output))) >= count
