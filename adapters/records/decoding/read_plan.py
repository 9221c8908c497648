"""Sorts the keys or values of a batch by how they must be read, from what is fixed for their topic."""

from collections.abc import Container, Iterator, Sequence
from enum import Enum, auto
from itertools import chain
from operator import itemgetter
from typing import Any, Final, NamedTuple

from ktui.adapters.common.columns import group_indexes, map_distinct, pick
from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_ids import PREFIX, has_schema_prefix
from ktui.adapters.records.decoding.format_sample import FormatSample
from ktui.adapters.records.decoding.formats import may_need_format, needs_format
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.record import Headers

_ID_BYTES: Final = itemgetter(slice(PREFIX))


class Route(Enum):
    """How a group of keys or values is read."""

    STORED = auto()
    """They are displayed as they are stored."""
    SCHEMA = auto()
    """They all name the same schema."""
    SINGLY = auto()
    """Each needs a decision of its own."""


class ReadPlan(NamedTuple):
    """What is known about the keys or values of one topic before any is read."""

    part: RecordPart
    form: DataFormat
    is_custom: bool
    """Whether a decoder command, a stated format or an internal format applies."""
    names_schema: bool
    """Whether a schema file or a header gives all of them one schema."""
    knows_ids: bool
    sample: FormatSample

    def routes(self, column: Sequence[Any], indexes: Sequence[int]) -> Iterator[tuple[Route, Sequence[int]]]:
        """Split the indexes of a column by the route of their data."""
        if not (self.is_custom or self.names_schema or self.knows_ids or self.form is DataFormat.AUTO):
            yield Route.STORED, indexes
            return
        data = pick(column, indexes)
        if not all(data) and None in data:
            groups = group_indexes([each is None for each in data], indexes)
            yield Route.STORED, groups[True]
            indexes = groups.get(False, ())
            data = pick(column, indexes)
        if self.is_custom:
            yield from [(Route.SINGLY, indexes)] if indexes else ()
            return
        for label, group in group_indexes(self._labels(data), indexes).items():
            if label is Route.STORED and self.form is DataFormat.AUTO:
                yield from self._detect(pick(column, group), group)
            else:
                yield label if isinstance(label, Route) else Route.SCHEMA, group

    def _labels(self, data: Sequence[bytes]) -> Sequence[Route | bytes]:
        """Return the route of each key or value, or its schema ID."""
        if self.names_schema:
            return [Route.SCHEMA] * len(data)
        labels: Sequence[Route | bytes] = [Route.STORED] * len(data)
        if self.knows_ids and data and min(data) < b"\x01":
            labels = map_distinct(_label_for_prefix, list(map(_ID_BYTES, data)))
        if (sizes := self.sample.ambiguous_sizes) and not sizes.isdisjoint(map(len, data)):
            pairs = zip(labels, data, strict=True)
            return [Route.SINGLY if len(each) in sizes else label for label, each in pairs]
        return labels

    def _detect(self, data: Sequence[bytes], indexes: Sequence[int]) -> Iterator[tuple[Route, Sequence[int]]]:
        """Split data without a schema by whether it may have a format."""
        if not may_need_format(data, self.part):
            yield Route.STORED, indexes
            return
        labels = [needs_format(each, self.form, self.part) for each in data]
        for has_format, group in group_indexes(labels, indexes).items():
            yield Route.SINGLY if has_format else Route.STORED, group


def _label_for_prefix(prefix: bytes) -> Route | bytes:
    return prefix if has_schema_prefix(prefix) else Route.STORED


def split_by_plan(
    records: MixedRecords, header_names: frozenset[str]
) -> Iterator[tuple[str, Headers, Sequence[int]]]:
    """Split a batch by topic, and by the headers with these names, which select a schema or masks."""
    headers = records.raws.headers
    has_headers = header_names and not header_names.isdisjoint(
        map(itemgetter(0), chain.from_iterable(filter(None, headers)))
    )
    for topic, indexes in records.by_topic().items():
        if not has_headers:
            yield topic, (), indexes
            continue
        labels = [_only(header_names, each) for each in pick(headers, indexes)]
        for chosen, group in group_indexes(labels, indexes).items():
            yield topic, chosen, group


def _only(names: Container[str], headers: Headers) -> Headers:
    return tuple([header for header in headers if header[0] in names])
