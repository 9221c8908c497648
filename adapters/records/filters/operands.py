"""Parsing of the regular expressions and partition lists used in options and filters."""

import re
import warnings
from typing import Final

_PARTITION_RANGE: Final = re.compile(r"(\d{1,9})\s*(?:-\s*(\d{1,9}))?")
_MAX_PARTITIONS: Final = 1_000_000


def compile_regex(pattern: str) -> re.Pattern[str]:
    """Compile a regular expression. Raises ValueError with a user-facing message if it is invalid."""
    try:
        with warnings.catch_warnings(action="ignore", category=FutureWarning):
            return re.compile(pattern)
    except (re.error, RecursionError, OverflowError) as error:
        raise ValueError(f"invalid regular expression {pattern!r}: {error}") from None


def parse_partition_list(text: str) -> frozenset[int]:
    """Parse a partition list such as `0,4-6`. Raises ValueError with a user-facing message if it is invalid."""
    partitions: set[int] = set()
    for part in text.split(","):
        match = _PARTITION_RANGE.fullmatch(part.strip())
        if match is None:
            raise ValueError(f"invalid partition list {text!r}; use a form such as 3 or 0,4-6")
        first = int(match[1])
        last = int(match[2] or match[1])
        if not first <= last < _MAX_PARTITIONS:
            raise ValueError(f"invalid partition range {part!r}")
        partitions.update(range(first, last + 1))
    return frozenset(partitions)
