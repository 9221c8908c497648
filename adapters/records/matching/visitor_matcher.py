"""Masks each record before a web visitor's filter tests it, so that neither matches nor hints reveal masked data."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MASK
from ktui.adapters.records.decoding.internal_json import read_internal_record
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.matching.masked_record import MaskedRecord
from ktui.adapters.records.matching.matcher import DisplayMatcher
from ktui.adapters.records.record import Record, TimestampType

MASKED_HINT: Final = f"The web view searches masked data as {MASK}, so it cannot find a masked value."


class VisitorMatcher(DisplayMatcher):
    """A matcher that never passes the stored bytes of masked data to a condition or a byte search."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self._masks = self._decoder.masks
        self._has_own_masks = any(self._masks.rules_for(self._topic, part) for part in RecordPart)
        self._last: tuple[c.RecordContents, c.RecordContents] | None = None
        self._has_masked = False
        self._source_headers = [name.encode() for name in self._masks.source_headers if name]
        self.filter = replace(self.filter, conditions=tuple(map(self._guard, self.filter.conditions)))

    def _guard(self, condition: c.Condition) -> c.Condition:
        """Return the condition with each of its tests applied to the masked record."""

        def holds(record: c.RecordContents) -> bool:
            return condition.holds(self._masked(record))

        match condition:
            case c.InTimeRange() | c.KeyIs(None) | c.ValueIs(None):  # No mask hides these.
                return condition
            case c.Negation(inner):
                return c.Negation(self._guard(inner))
            case c.AllOf(parts) | c.AnyOf(parts):
                return replace(condition, parts=tuple(map(self._guard, parts)))
        if not isinstance(condition, c.KEY_CONDITIONS):
            return c.DisplayedCondition(condition, holds, condition.needles)
        # Without needles, the stored keys are not sampled to predict a partition.
        needles = () if self._masks.rules_for(self._topic, RecordPart.KEY) else condition.needles
        return c.DisplayedKeyCondition(c.unwrap(condition), holds, needles)

    def _masked(self, record: c.RecordContents) -> c.RecordContents:
        if not (self._has_own_masks or record.headers):
            return record
        if self._last is None or self._last[0] is not record:
            whole = Record(
                self._topic, 0, 0, -1, TimestampType.NONE, record.key, record.value, tuple(record.headers)
            )
            headers = tuple(self._decoder.masked_headers(whole))
            self._last = record, MaskedRecord(record, headers, self._mask)
        return self._last[1]

    def _mask(self, record: c.RecordContents, part: RecordPart) -> DecodedText | None:
        """Decode and mask a key or value, or return None if it hides nothing."""
        reader = self._keys if part is RecordPart.KEY else self._values
        rules = self._masks.rules_for(self._topic, part, record.headers)
        if not rules or not (data := reader.data(record)):
            return None
        whole = Record(self._topic, 0, 0, -1, TimestampType.NONE, record.key, record.value)
        if reader.is_internal and (internal := read_internal_record(whole, part)):
            reading = self._masks.apply(internal, self._topic, part, record.headers)
        else:
            reading = reader.decoder.read_masked(data, self._topic, part, record.headers)
        self._has_masked |= reading.is_masked
        if reading.text == MASK and all(rule.field for rule in rules):
            reader.report(f"Some {part}s were not searched, because their masked fields cannot be located.")
        if reading.form is TextForm.TEXT and reading.text != MASK:
            reading = replace(reading, form=TextForm.JSON)  # Large JSON is displayed as text.
        return None if reading.shows_bytes else reading

    @property
    def inspects_batches(self) -> bool:
        return True

    def needs_decoding(
        self, content: bytes, start: int, end: int, chunks: Iterable[Sequence[c.RecordContents]]
    ) -> bool:
        if self._has_own_masks or any(content.find(name, start, end) >= 0 for name in self._source_headers):
            return True
        return super().inspects_batches and super().needs_decoding(content, start, end, chunks)

    def count_tested(self, records: Sequence[c.RecordContents]) -> None:
        rules_for = self._masks.rules_for
        super().count_tested(
            [each for each in records if not rules_for(self._topic, RecordPart.KEY, each.headers)]
        )
        self.plain_key = None  # That shortcut would bypass `needs_decoding`.

    def explain(self, *, has_matches: bool) -> Iterator[str]:
        if self._has_masked and not has_matches:
            yield MASKED_HINT
        yield from super().explain(has_matches=has_matches)
