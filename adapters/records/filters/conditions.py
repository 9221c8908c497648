"""The conditions that a filter tests records against.

Each condition has `holds`, which tests a record, and `needles`, the byte strings that every matching record
contains. Needles let a scan skip batches without decoding them.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import field
from functools import lru_cache
from typing import Any, ClassVar, Final, NamedTuple, Protocol

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.parsing.json_fields import ABSENT, Expression, try_parse_json
from ktui.adapters.records.decoding.binary_keys import in_hex, is_undecoded
from ktui.adapters.records.filters.json_escapes import search_with_escapes
from ktui.adapters.records.filters.needles import encode_length, regex_needles
from ktui.adapters.records.filters.notation import has_byte_notation, whole_number_pattern
from ktui.adapters.records.filters.traces import extract_traces, is_same_trace_id
from ktui.adapters.records.filters.typed_key import TypedKey, displayed_spellings
from ktui.adapters.records.key_values import parse_key
from ktui.adapters.records.keys import KeyFormat
from ktui.frozen import frozen

type ReadJson = Callable[[bytes | None, Sequence[tuple[str, bytes | None]]], object]
"""A function that returns the parsed JSON of a value, given the record's headers, or ABSENT. It may raise
`EvaluationPendingError`.
"""
type Verdicts = list[bool | None]
"""The outcome of a condition for each record of a batch, or None for a record that must be tested alone."""
_MAX_CACHED_KEYS: Final = 10_000


class RecordContents(Protocol):
    """The record fields that conditions inspect, provided by a `Record` or by a raw record from a batch."""

    @property
    def key(self) -> bytes | None: ...

    @property
    def value(self) -> bytes | None: ...

    @property
    def timestamp(self) -> int | None: ...

    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]: ...


@frozen
class _Contains:
    """The base class of conditions that search for the byte string `part`."""

    part: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the substring, unless it is empty."""
        return (self.part,) if self.part else ()


@frozen
class KeyIs:
    """A condition that the key equals these bytes. None matches records without a key."""

    key: bytes | None
    typed_as: KeyFormat = field(default=KeyFormat.TEXT, compare=False, repr=False)
    """The format in which the user typed the key. Only text and UUIDs can be stored as other bytes."""

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the key preceded by its zigzag varint length."""
        return () if self.key is None else (encode_length(len(self.key)) + self.key,)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's key equals the expected key."""
        return record.key == self.key


@frozen
class KeyStarts:
    """A condition that the key starts with a prefix."""

    prefix: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the prefix, unless it is empty."""
        return (self.prefix,) if self.prefix else ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's key starts with the prefix."""
        return record.key is not None and record.key.startswith(self.prefix)


@frozen
class KeyContains(_Contains):
    """A condition that the key contains a byte string."""

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's key contains the byte string."""
        return record.key is not None and self.part in record.key


@frozen
class KeyMatches:
    """A condition that a regular expression matches in the key, decoded as UTF-8. Results are cached per key."""

    pattern: re.Pattern[str]
    known: dict[bytes, bool] = field(default_factory=dict, compare=False, repr=False)

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the literal bytes that every match of the pattern contains, if any."""
        return regex_needles(self.pattern)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the pattern matches in the record's key."""
        key = record.key
        if key is None:
            return False
        is_match = self.known.get(key)
        if is_match is None:
            if len(self.known) >= _MAX_CACHED_KEYS:
                self.known.clear()
            is_match = self.known[key] = search_with_escapes(self.pattern, _decode_utf8(key))
        return is_match


@frozen
class KeyField:
    """A condition on a field of a structured key, such as `key.order_id=1007`."""

    expression: Expression
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's key is JSON or a struct that satisfies the expression."""
        content = parse_key(_decode_utf8(record.key or b""))
        return isinstance(content, dict | list) and self.expression.holds(content)


class PartialRecord(NamedTuple):
    """A stand-in record that holds only a key or a value, for testing conditions against decoded text."""

    key: bytes | None
    value: bytes | None = None
    timestamp: int | None = None
    headers: Sequence[tuple[str, bytes | None]] = ()


@frozen
class ValueIs:
    """A condition that the value equals these bytes. None matches tombstones."""

    value: bytes | None

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the value preceded by its zigzag varint length."""
        return () if self.value is None else (encode_length(len(self.value)) + self.value,)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's value equals the expected value."""
        return record.value == self.value


@frozen
class ValueContains(_Contains):
    """A condition that the value contains a byte string."""

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's value contains the byte string."""
        return record.value is not None and self.part in record.value


@frozen
class ValueMatches:
    """A condition that a regular expression matches in the value, decoded as UTF-8, which contains `part`."""

    pattern: re.Pattern[str]
    part: bytes = b""

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the literal bytes that every match of the pattern contains, if any."""
        return (self.part,) if self.part else ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the pattern matches in the record's value."""
        value = record.value
        return (
            value is not None
            and self.part in value
            and search_with_escapes(self.pattern, _decode_utf8(value))
        )


@frozen
class AnyContains(_Contains):
    """A condition that the key, the value or any header value contains a byte string. Bare words in a filter use it."""

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's key, value or any header value contains the byte string."""
        part = self.part
        return (
            (record.key is not None and part in record.key)
            or (record.value is not None and part in record.value)
            or any(value is not None and part in value for _, value in record.headers)
        )


@frozen
class AnyMatches(AnyContains):
    """A condition that a pattern matches in the key, the value or any header value. Every match contains `part`."""

    pattern: re.Pattern[str]

    def holds(self, record: RecordContents) -> bool:
        """Return whether the pattern matches in the record's key, value or any header value."""
        return any(
            data is not None and self.part in data and search_with_escapes(self.pattern, _decode_utf8(data))
            for data in (record.key, record.value, *(value for _, value in record.headers))
        )


@frozen
class HasHeader:
    """A condition that a header with this name exists, with any value."""

    name: str

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the header name."""
        return (_encode_utf8(self.name),) if self.name else ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record has a header with this name."""
        return any(name == self.name for name, _ in record.headers)


@frozen
class HeaderIs:
    """A condition that the named header has exactly this value."""

    name: str
    value: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the header name and value."""
        return tuple(part for part in (_encode_utf8(self.name), self.value) if part)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record has a header with this name and value."""
        return any(name == self.name and value == self.value for name, value in record.headers)


@frozen
class HeaderContains:
    """A condition that the value of the named header contains a byte string."""

    name: str
    part: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the header name and the substring."""
        return tuple(part for part in (_encode_utf8(self.name), self.part) if part)

    def holds(self, record: RecordContents) -> bool:
        """Return whether a header with this name contains the byte string."""
        return any(name == self.name and self.part in (value or b"") for name, value in record.headers)


@frozen
class HeaderMatches:
    """A condition that a regular expression matches in the named header, decoded as UTF-8, which contains `part`."""

    name: str
    pattern: re.Pattern[str]
    part: bytes = b""

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the header name and the pattern's literal text."""
        return tuple(part for part in (_encode_utf8(self.name), self.part) if part)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the pattern matches in a header with this name."""
        values = (value for name, value in record.headers if name == self.name and value is not None)
        return any(
            self.part in value and search_with_escapes(self.pattern, _decode_utf8(value)) for value in values
        )


@frozen
class HasTrace:
    """A condition that a trace or correlation header carries `id`, encoded as the bytes `written`."""

    id: str
    written: bytes

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the encoded ID."""
        return (self.written,)

    def holds(self, record: RecordContents) -> bool:
        """Return whether one of the record's trace or correlation headers carries the ID."""
        candidates = [(name, value) for name, value in record.headers if value and self.written in value]
        return bool(candidates) and any(
            is_same_trace_id(trace.id, self.id) for trace in extract_traces(candidates)
        )


@frozen
class InTimeRange:
    """A condition that the timestamp is in a range of milliseconds since the epoch.

    `since` is inclusive, `until` is exclusive, and None is unbounded. Records without a timestamp never match.
    """

    since: int | None = None
    until: int | None = None
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's timestamp is in the range."""
        timestamp = record.timestamp
        if timestamp is None or timestamp < 0:
            return False
        return (self.since is None or timestamp >= self.since) and (
            self.until is None or timestamp < self.until
        )


@frozen
class JsonCondition:
    """A condition that the value is JSON and satisfies an expression. Values that are not JSON never match."""

    expression: Expression
    read: ReadJson = field(default=lambda value, headers: try_parse_json(value), compare=False, repr=False)
    needles: ClassVar[tuple[bytes, ...]] = ()
    """Empty, because JSON can encode the same text in several ways."""
    as_displayed: Callable[[RecordContents], bool] | None = field(default=None, compare=False, repr=False)
    """The test that a running tail uses instead, which knows the format of the values."""
    decide: Callable[[Any], Verdicts | None] | None = field(default=None, compare=False, repr=False)
    """That test for a `ValueBatch`."""

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record's value is JSON that satisfies the expression."""
        if self.as_displayed is not None:
            return self.as_displayed(record)
        document = self.read(record.value, record.headers) if record.value else ABSENT
        return document is not ABSENT and self.expression.holds(document)


@frozen
class Negation:
    """The negation of a condition."""

    inner: Condition
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record fails the inner condition."""
        return not self.inner.holds(record)


@frozen
class AllOf:
    """A conjunction of conditions."""

    parts: tuple[Condition, ...]

    @property
    def needles(self) -> tuple[bytes, ...]:
        """Return the bytes that every matching record contains: the needles of all the conditions."""
        return tuple(needle for part in self.parts for needle in part.needles)

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record satisfies every condition."""
        return all(part.holds(record) for part in self.parts)


@frozen
class AnyOf:
    """A disjunction of conditions."""

    parts: tuple[Condition, ...]
    needles: ClassVar[tuple[bytes, ...]] = ()

    def holds(self, record: RecordContents) -> bool:
        """Return whether the record satisfies at least one condition."""
        return any(part.holds(record) for part in self.parts)


@frozen
class DisplayedCondition:
    """A wrapper that tests a condition against the record as it is displayed. See `records/matching/`."""

    inner: Condition
    holds: Callable[[RecordContents], bool] = field(compare=False, repr=False)
    needles: tuple[bytes, ...] = ()
    """The needles for the batches that the filter's interpreter does not need to decode."""
    decide: Callable[[Any], Verdicts | None] | None = field(default=None, compare=False, repr=False)
    """The test of a `ValueBatch`, if the condition has one."""


@frozen
class DisplayedKeyCondition(DisplayedCondition):
    """A `DisplayedCondition` that inspects only the key."""


KEY_CONDITIONS = KeyField | KeyIs | KeyStarts | KeyContains | KeyMatches | DisplayedKeyCondition
"""The condition types that inspect only the key."""
Condition = (
    KeyIs | KeyStarts | KeyContains | KeyMatches | ValueIs | ValueContains
    | ValueMatches | AnyContains | HasHeader | HeaderIs | HeaderContains | HeaderMatches | InTimeRange
    | JsonCondition | Negation | AllOf
    | AnyOf | HasTrace | KeyField | DisplayedCondition
)  # fmt: skip


def unwrap(condition: Condition) -> Condition:
    """Return a condition as the user wrote it, without the wrappers that decode."""
    while isinstance(condition, DisplayedCondition):
        condition = condition.inner
    return condition


def holds_for_key(condition: Condition, key: bytes, reading: DecodedText) -> bool:
    """Return whether a condition on the key, or on text anywhere, holds for a decoded key."""
    if isinstance(condition, KeyIs):
        return condition.key is not None and _typed_key(condition.key).matches(key, reading)
    if type(condition) is AnyContains and condition.part == _encode_displayed(reading.short_type):
        return True
    texts = _notations(condition, key, reading) if is_undecoded(reading) else displayed_spellings(reading)
    texts += _stored_numbers(condition, reading.inner or reading)
    return any(condition.holds(PartialRecord(_encode_displayed(text))) for text in texts)


def uses_byte_notation(condition: Condition) -> bool:
    """Return whether a condition is written as ktui prints bytes."""
    if isinstance(condition, (KeyMatches, ValueMatches, AnyMatches, HeaderMatches)):
        return has_byte_notation(condition.needles, condition.pattern)
    return has_byte_notation(condition.needles, None)


def _notations(condition: Condition, key: bytes, reading: DecodedText) -> list[str]:
    """Return the texts to search for an undecoded key. Its notation counts only if the condition uses it too."""
    window = reading.text.removeprefix((reading.inner or reading).text)
    if not uses_byte_notation(condition):
        return [window] if window else []
    texts = [reading.text, in_hex(reading, key).text]
    return [*texts, *(text.removesuffix(window) for text in texts)]


def _stored_numbers(condition: Condition, reading: DecodedText) -> list[str]:
    """Return the JSON with the numbers behind dates, unless the condition has only a part of such a number."""
    # Decoding again is slow, and a logical type hides only numbers.
    if reading.underlying is None or not (text := b"".join(condition.needles)) or text.isalpha():
        return []
    stored = reading.underlying()
    return [stored] if whole_number_pattern(text).search(_encode_displayed(stored)) else []


def holds_for_value(condition: Condition, reading: DecodedText) -> bool:
    """Return whether a condition on the value, or on text anywhere, holds for a decoded value."""
    texts = [reading.text]
    if reading.is_json and reading.text.startswith('"'):
        texts = displayed_spellings(reading)
    elif reading.is_by_schema:
        texts.append(f'"{reading.text}"')
    elif reading.form in (TextForm.FLOAT32, TextForm.FLOAT64):
        texts.append(reading.text.removesuffix(".0"))
    if reading.type_name:
        texts.append(f"{reading.short_type} {reading.text}")
    if reading.underlying is not None and isinstance(condition, ValueIs):
        texts.append(reading.underlying())
    else:
        texts += _stored_numbers(condition, reading)
    return any(condition.holds(PartialRecord(None, _encode_displayed(text))) for text in texts)


_typed_key: Final = lru_cache(maxsize=256)(TypedKey)


def _encode_displayed(text: str) -> bytes:
    return text.encode("utf-8", "backslashreplace")


def _decode_utf8(data: bytes) -> str:
    return data.decode("utf-8", "surrogateescape")


def _encode_utf8(text: str) -> bytes:
    return text.encode("utf-8", "surrogateescape")
