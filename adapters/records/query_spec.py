"""The questions that can be asked about a tail's records, and the answer to a count."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from ktui.adapters.common.parsing.json_fields import FieldPath
from ktui.frozen import frozen


class Absence(Enum):
    """The reason that a record has no value for a field."""

    MISSING = "missing"
    TOMBSTONE = "tombstone"
    UNDECODABLE = "undecodable"


FieldValue = str | Absence
"""A value as compact JSON, which keeps numbers exact and distinguishes 1, "1" and true."""


@frozen
class RecordField:
    """A part of a record that can be printed or counted by."""

    name: str
    """The field as the user typed it."""
    source: str
    """The name of a built-in field such as `key`, or `header`, `path` or `key-path`."""
    path: FieldPath | None = None
    header: str = ""
    interval_ms: int = 0


@frozen
class RecordQuery:
    """What to do with a tail's records besides filtering them."""

    latest_per_key: bool = False
    count_by: tuple[RecordField, ...] | None = None
    """The fields to count by, which are empty for a total. None lists the records instead."""
    group: tuple[tuple[RecordField, FieldValue], ...] = ()
    """The exact values that records must have. They select one row of a count."""

    @property
    def is_plain(self) -> bool:
        """Return whether the result is simply the records that match the filter."""
        return self == NO_QUERY


NO_QUERY = RecordQuery()


class GroupCount(NamedTuple):
    """One row of a count."""

    values: tuple[FieldValue, ...]
    records: int
    intervals: int = 1
    """The number of consecutive empty time intervals that the row stands for."""


@dataclass(frozen=True, eq=False)
class RecordCounts:
    """The rows of a count in display order, and the number of records counted."""

    total: int = 0
    groups: Sequence[GroupCount] = ()
    literals: frozenset[str] = frozenset()
    """The values that are not strings. A string with the same text needs quotes."""
