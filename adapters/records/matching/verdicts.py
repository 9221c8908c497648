"""Tests conditions on values against a whole batch.

A verdict is True or False only if testing the record alone would give that result and teach the filter nothing, such
as that a value is undecodable. Otherwise it is None, and the record is tested alone.
"""

from collections.abc import Callable, Sequence
from copy import copy
from functools import cached_property, partial
from itertools import chain, compress, repeat
from operator import contains, eq, itemgetter
from typing import Any

from ktui.adapters.common.columns import scatter
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import NO_MASKS
from ktui.adapters.common.parsing.safe_regex import search_all
from ktui.adapters.common.schema_ids import ID_HEADERS
from ktui.adapters.records.decoding.batch_reader import ReadingGroup, read_together
from ktui.adapters.records.decoding.formats import decode_if_text
from ktui.adapters.records.decoding.json_members import JsonMembers
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.conditions import Verdicts
from ktui.adapters.records.lazy_records import MixedRecords, shared_origin
from ktui.adapters.records.matching.fields import FieldTest
from ktui.adapters.records.matching.part_reader import PartReader
from ktui.adapters.records.record import TimestampType
from ktui.adapters.records.record_columns import RecordColumns


class ValueBatch:
    """The values of a batch. They are decoded and parsed on first use, once for all conditions."""

    def __init__(
        self, topic: str, records: Sequence[c.RecordContents], values: PartReader, fields: Sequence[FieldTest]
    ) -> None:
        self._topic = topic
        self._records = records
        self._values = values
        self._paths = [field.path for field in fields]
        self._members: dict[int, JsonMembers] = {}

    def decide(self, condition: c.Condition) -> Verdicts | None:
        """Return the verdicts of a condition, or None if it has none. Raises `EvaluationPendingError`."""
        match condition:
            case c.JsonCondition() | c.DisplayedCondition() if condition.decide is not None:
                return condition.decide(self)
            case c.Negation(inner) if verdicts := self.decide(inner):
                return [None if verdict is None else not verdict for verdict in verdicts]
            case c.AllOf(parts) | c.AnyOf(parts):
                return self._combine(parts, continues_on=isinstance(condition, c.AllOf))
        return None

    def _combine(self, parts: Sequence[c.Condition], *, continues_on: bool) -> Verdicts | None:
        """Return the verdict of the first part that would end the test of each record."""
        verdicts = self.decide(parts[0])
        for part in parts[1:]:
            if verdicts is None or continues_on not in verdicts:
                break
            pairs = zip(verdicts, self.decide(part) or repeat(None), strict=False)
            verdicts = [later if verdict is continues_on else verdict for verdict, later in pairs]
        return verdicts

    def test_field(self, test: FieldTest) -> Verdicts | None:
        """Return the verdicts of a condition on a field."""
        return self._test_groups(partial(self._test_field, test)) if test.is_settled else None

    def test_text(self, condition: c.Condition) -> Verdicts | None:
        """Return the verdicts of a condition on the text of values."""
        return None if self._values.has_file else self._test_groups(partial(_test_text, condition))

    def _test_field(self, test: FieldTest, group: ReadingGroup) -> Verdicts | None:
        if id(group) not in self._members:
            documents = group.data if group.reading is None else group.texts
            self._members[id(group)] = JsonMembers(documents, self._paths)
        verdicts = test.decide(self._members[id(group)].at(test.path), group.data, group.reading)
        if group.reading is not None:
            verdicts[0] = None  # The reader learns that the topic has schemas.
        return verdicts

    def _test_groups(self, test: Callable[[ReadingGroup], Verdicts | None]) -> Verdicts | None:
        groups, rest = self._groups
        parts = [(group.indexes, test(group) or [None] * len(group.data)) for group in groups]
        return list(scatter([*parts, (rest, [None] * len(rest))] if rest else parts)) if groups else None

    @cached_property
    def _groups(self) -> tuple[list[ReadingGroup], list[int]]:
        columns = RecordColumns.of_values(self._records)
        origins = [shared_origin(self._topic, 0, TimestampType.NONE)] * len(columns)
        decoder = copy(self._values.decoder)
        decoder.masks = (
            NO_MASKS  # The conditions of a web visitor, which masks do apply to, have no verdicts.
        )
        groups, rest = read_together(decoder, MixedRecords(origins, columns), RecordPart.VALUE)
        names = map(itemgetter(0), chain.from_iterable(filter(None, columns.headers)))
        if ID_HEADERS[RecordPart.VALUE] not in names:
            return groups, rest
        # The reader counts the values whose header names a schema that it cannot use.
        rest += chain.from_iterable(group.indexes for group in groups if group.reading is None)
        return [group for group in groups if group.reading is not None], rest


def _test_text(condition: c.Condition, group: ReadingGroup) -> Verdicts | None:
    """Test values that are displayed as the text that is stored."""
    data: Sequence[Any] = group.data if all(group.data) else [each or b"" for each in group.data]
    if group.reading is not None or (texts := decode_if_text(data)) is None:
        return None
    verdicts: Verdicts | None = None
    match condition:
        case c.ValueIs(value):
            verdicts = list(map(eq, data, repeat(value)))
        case c.ValueContains(part):
            verdicts = list(map(contains, data, repeat(part)))
        case c.ValueMatches(pattern, part) if (found := search_all(pattern, texts)) is not None:
            verdicts = list(found)
            for index in compress(range(len(data)), found):
                verdicts[index] = part in data[index]
            if "\\" in "".join(texts):  # The text may match without its escapes.
                verdicts = [
                    hit or (None if "\\" in text else False)
                    for hit, text in zip(verdicts, texts, strict=True)
                ]
    if verdicts is None or data is group.data:
        return verdicts
    return [verdict if each else None for verdict, each in zip(verdicts, data, strict=True)]
