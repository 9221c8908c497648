"""Masking for headers and dead letters. A dead letter holds another topic's record, so that topic's masks apply too."""

from binascii import a2b_base64
from collections.abc import Sequence
from functools import lru_cache
from string import ascii_letters, digits
from typing import Final, NamedTuple
from urllib.parse import unquote_to_bytes

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MASK, HiddenValues, MaskRule, Masks
from ktui.adapters.common.schema_ids import ID_HEADERS
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.dlq.conventions import CONVENTIONS
from ktui.adapters.dlq.dead_letter import SENT_BACK_HEADER
from ktui.adapters.records.filters.traces import extract_traces
from ktui.adapters.records.record import Headers

_SOURCE_TOPIC_HEADERS: Final = frozenset(convention.origin[0] for convention in CONVENTIONS)
_RAW_DATA_HEADERS: Final = frozenset(
    ("deserialization-failure-data", "springDeserializerExceptionKey", "springDeserializerExceptionValue")
)
"""The headers in which Quarkus and Spring store the bytes that they could not deserialize."""
_KEY_HEADERS: Final = frozenset(("__debezium.oldkey", "__debezium.newkey"))
"""The headers in which Debezium stores a row's other key when its primary key changes."""
_MESSAGE_HEADERS: Final = frozenset(
    name for one in CONVENTIONS for name in (*one.message, *one.trace, one.root_cause[1]) if name
) | {"deserialization-failure-reason", "deserialization-failure-cause"}
"""The headers with an exception's message, which can quote any part of a value in any notation."""
_POSITION_HEADERS: Final = (
    frozenset(
        name
        for one in CONVENTIONS
        for name in (one.sign, one.group, one.timestamp, one.root_cause[0], *one.origin, *one.exception)
        if name
    )
    | {SENT_BACK_HEADER, *ID_HEADERS.values()}
) - _MESSAGE_HEADERS
"""The headers that say where and how a record failed, or which schema it has, and nothing about its content."""
_MIN_QUOTED_LENGTH: Final = 3
"""A shorter value occurs inside unrelated headers by chance, so it must equal the whole header."""
_MAX_CACHED_BYTES: Final = 256
_INTEGER_SIZES: Final = (4, 8)
_FROM_URL_SAFE: Final = bytes.maketrans(b"-_", b"+/")
_NOT_BASE64: Final = bytes(set(range(256)).difference(f"{ascii_letters}{digits}+/-_".encode()))


def origin_headers(headers: Headers) -> Headers:
    """Return the headers that `DeadLetterMasks` needs to find the masks of a record."""
    return tuple(header for header in headers if header[0] in _SOURCE_TOPIC_HEADERS)


class _HeaderPlan(NamedTuple):
    """What the names of a record's headers decide about their masks."""

    hidden: Sequence[int]
    """The positions of the headers that are always masked."""
    compared: Sequence[int]
    """The positions of the headers that are masked if they quote a masked value."""
    is_strict: bool
    """Whether those are also masked otherwise, unless they are trace IDs."""


class DeadLetterMasks(Masks):
    """Masks that also apply the source topic's rules to any record whose headers identify it as a dead letter."""

    source_headers = _SOURCE_TOPIC_HEADERS

    def __init__(self, rules: Sequence[MaskRule] = ()) -> None:
        super().__init__(rules)
        self._cached_plan = lru_cache(maxsize=256)(self._plan_headers)

    def rules_for(
        self, topic: str, part: RecordPart, headers: Sequence[tuple[str, bytes | None]] = ()
    ) -> tuple[MaskRule, ...]:
        """Return the mask rules for the record's own topic and for each source topic named in its headers."""
        rules = super().rules_for(topic, part)
        for name, value in headers if self.rules else ():
            if value and name in _SOURCE_TOPIC_HEADERS:
                rules += super().rules_for(value.decode(errors="replace"), part)
        return rules

    def mask_headers(
        self, topic: str, headers: Headers, hidden_values: HiddenValues, *, is_tombstone: bool = False
    ) -> Headers:
        """Return the headers for display, hiding those that hold masked data or may hold it."""
        names = tuple([name for name, _ in headers])
        origin = () if _SOURCE_TOPIC_HEADERS.isdisjoint(names) else origin_headers(headers)
        hidden, compared, is_strict = self._cached_plan(topic, names, origin, is_tombstone)
        values = hidden_values() if compared else None
        for at in compared:
            if (value := headers[at][1]) is not None and (
                (values and _quotes(value, values))
                or ((is_strict or values is None) and not any(extract_traces([headers[at]])))
            ):
                hidden = [*hidden, at]
        if not hidden:
            return headers
        return tuple(
            (name, MASK.encode() if at in hidden and value is not None else value)
            for at, (name, value) in enumerate(headers)
        )

    def _plan_headers(
        self, topic: str, names: Sequence[str], origin: Headers, is_tombstone: bool
    ) -> _HeaderPlan:
        key_rules = self.rules_for(topic, RecordPart.KEY, origin)
        value_rules = self.rules_for(topic, RecordPart.VALUE, origin)
        rules = key_rules + value_rules
        hidden: list[int] = []
        compared: list[int] = []
        for at, name in enumerate(names) if rules else ():
            if name in _RAW_DATA_HEADERS or (key_rules and name in _KEY_HEADERS):
                hidden.append(at)
            elif name not in _POSITION_HEADERS and not _is_unmasked(name, rules):
                (hidden if name in _MESSAGE_HEADERS else compared).append(at)
        # A null value leaves nothing to compare, but its headers can be those of the record that it replaces.
        lacks_value = not _RAW_DATA_HEADERS.isdisjoint(names) or (is_tombstone and bool(value_rules))
        return _HeaderPlan(hidden, compared, lacks_value or any(rule.field is None for rule in value_rules))

    def hides_messages(self, topic: str, headers: Headers) -> bool:
        """Return whether a dead letter's exception messages are masked."""
        messages = tuple(
            one for one in headers if one[0] in _MESSAGE_HEADERS or one[0] in _SOURCE_TOPIC_HEADERS
        )
        return bool(self.rules) and self.mask_headers(topic, messages, lambda: None) != messages


def _is_unmasked(name: str, rules: Sequence[MaskRule]) -> bool:
    # A header's name can contain brackets, so they are not wildcards here.
    return all(
        any(matches(pattern.replace("[", "[[]"), name) for pattern in rule.unmasked_headers) for rule in rules
    )


def _quotes(header: bytes, values: Sequence[str]) -> bool:
    """Return whether a header has one of the values as text or a binary integer, even percent-encoded or in base64."""
    text, forms, numbers = (_cached_readings if len(header) <= _MAX_CACHED_BYTES else _readings)(header)
    for value in values:
        if len(value) >= _MIN_QUOTED_LENGTH:
            if value in text or value in numbers:
                return True
        elif value in text and value in map(_fold, forms):
            return True
    return False


def _readings(header: bytes) -> tuple[str, Sequence[bytes], Sequence[str]]:
    """Return one text to search, the forms that it consists of, and the integers that a header can stand for."""
    unquoted = unquote_to_bytes(header) if b"%" in header else header
    symbols = unquoted.translate(_FROM_URL_SAFE, _NOT_BASE64)
    decoded = _decode_base64(symbols)
    forms = [header, decoded]
    numbers = [str(int.from_bytes(data, signed=True)) for data in forms if len(data) in _INTEGER_SIZES]
    if unquoted is not header:
        forms.append(unquoted)
    if b"+" in header:
        forms.append(unquote_to_bytes(header.replace(b"+", b" ")))
    # Other text can precede the base64, as in a JWT, so its groups of four may start at any symbol.
    shifted = [_decode_base64(symbols[start:]) for start in (1, 2, 3)]
    return _fold(b"\0".join(forms + shifted)), forms, numbers


_cached_readings: Final = lru_cache(maxsize=256)(_readings)
"""Most headers, such as a content type, repeat their values."""


def _fold(data: bytes) -> str:
    return data.decode(errors="replace").casefold()


def _decode_base64(symbols: bytes) -> bytes:
    """Decode symbols without padding. A single one at the end holds no whole byte."""
    return a2b_base64((symbols[:-1] if len(symbols) % 4 == 1 else symbols) + b"==")
