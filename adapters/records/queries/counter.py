"""Counts records by the values of their fields, in bounded memory."""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import product
from math import inf
from operator import attrgetter
from sys import getsizeof
from typing import Final, cast

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import format_limit
from ktui.adapters.records.queries.field_reader import time_ms, time_value
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.queries.stored_keys import StoredKey, lookalikes, row_value
from ktui.adapters.records.query_spec import Absence, FieldValue, GroupCount, RecordCounts, RecordField

MAX_GROUP_BYTES: Final = 100 << 20
_GROUP_OVERHEAD: Final = 200
_MAX_EMPTY_RUN: Final = 60
"""The most consecutive empty intervals that get a row each."""
_MAX_EMPTY_ROWS: Final = 10_000


class GroupCounter:
    """The number of records for each combination of values."""

    def __init__(self, fields: Sequence[RecordField]) -> None:
        self._fields = fields
        self._counts: dict[tuple[Selected, ...], int] = {}
        self._literals: set[str] = set()
        self._bytes = self._total = 0
        self._has_overlap = self._has_undecodable = self._has_decoded_keys = False

    def add(self, rows: Iterable[tuple[Selected, ...]]) -> None:
        """Count one record for each row. Raises ConfigError if the groups exceed the memory limit."""
        for row, records in Counter(rows).items():
            if row in self._counts:
                self._counts[row] += records
            else:
                self._add_new(row, records)
            self._total += records

    def _add_new(self, row: tuple[Selected, ...], records: int) -> None:
        """Count records that start a group, or that have several values for a field."""
        choices = (dict.fromkeys(value) if isinstance(value, tuple) else (value,) for value in row)
        for index, values in enumerate(product(*choices)):
            self._has_overlap |= index > 0
            if values not in self._counts:
                self._bytes += _GROUP_OVERHEAD + sum(map(getsizeof, values))
                if self._bytes > MAX_GROUP_BYTES:
                    raise ConfigError(
                        f"Too many distinct values: {len(self._counts):,} groups fill the memory limit of "
                        f"{format_limit(MAX_GROUP_BYTES)}. Narrow the search, or export it as CSV and count in a "
                        "database."
                    )
                self._literals.update(
                    str(value) for value in values if isinstance(value, str) and value[0] != '"'
                )
                self._has_decoded_keys |= StoredKey in map(type, values)
                self._has_undecodable |= Absence.UNDECODABLE in values
            self._counts[values] = self._counts.get(values, 0) + records

    def hints(self) -> Iterator[str]:
        """Yield what is needed to read the rows correctly."""
        if self._has_overlap:
            yield "The rows overlap, because some records have several values."
        if self._has_undecodable and any(field.source == "key-path" for field in self._fields):
            yield "Some keys or values could not be decoded. They need a schema that fits, or a decoder command."
        elif self._has_undecodable:
            yield "Some values are not JSON. They need --value-format, a schema that fits, or a decoder command."

    def result(self) -> RecordCounts:
        """Return the groups by time if a field is a time, and otherwise with the largest first."""
        # `_add_new` stores only single values.
        counts = cast("dict[tuple[FieldValue, ...], int]", self._counts)
        groups = [GroupCount(values, records) for values, records in counts.items()]
        for index in reversed(range(len(self._fields))):
            if self._has_decoded_keys and self._fields[index].source == "key":
                groups = list(_with_distinct_keys(groups, index))
            groups.sort(key=partial(_text_at, index))
        groups.sort(key=attrgetter("records"), reverse=True)
        time = next((index for index, field in enumerate(self._fields) if field.source == "time"), None)
        if time is not None:
            groups.sort(key=lambda group: inf if (at := time_ms(group.values[time])) is None else at)
        if len(self._fields) == 1 and self._fields[0].interval_ms:
            groups = list(_with_empty_intervals(groups, self._fields[0].interval_ms))
        return RecordCounts(self._total, groups, frozenset(self._literals))


def _with_distinct_keys(groups: Sequence[GroupCount], index: int) -> Iterator[GroupCount]:
    ambiguous = lookalikes(group.values[index] for group in groups)
    for values, records, _ in groups:
        yield GroupCount(
            (*values[:index], row_value(values[index], ambiguous), *values[index + 1 :]), records
        )


def _text_at(index: int, group: GroupCount) -> str:
    return str(group.values[index])


def _with_empty_intervals(groups: Iterable[GroupCount], interval_ms: int) -> Iterator[GroupCount]:
    """Add rows for the intervals without records. A long gap, as after a record from 1970, gets only one."""
    previous = None
    added = 0
    for group in groups:
        at = time_ms(group.values[0])
        gap = () if previous is None or at is None else range(previous + interval_ms, at, interval_ms)
        if gap and added < _MAX_EMPTY_ROWS:
            starts, intervals = (gap, 1) if len(gap) <= _MAX_EMPTY_RUN else (gap[:1], len(gap))
            yield from (GroupCount((time_value(start),), 0, intervals) for start in starts)
            added += len(starts)
        previous = at
        yield group
