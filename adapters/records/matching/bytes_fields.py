"""Tests a field condition against the bytes of a field, which JSON displays as base64 or as text."""

import re
from base64 import b64decode
from collections.abc import Iterator, Sequence
from itertools import compress, count, repeat
from operator import contains
from typing import Final

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.parsing.json_fields import Expression, FieldComparison, FieldRegexMatch
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.matching.byte_notations import ByteNotations

_LITERAL: Final = re.compile(r"(\\A)?((?:[^\\.^$*+?{}\[\]|()]|\\\W)+)")
"""The pattern of `*=` or `^=`."""
_BINARY_FORMS: Final = frozenset((TextForm.AVRO, TextForm.PROTOBUF, TextForm.MSGPACK))


class BytesFieldTest:
    """A field condition, as a condition on bytes in any notation."""

    def __init__(self, expression: Expression, condition: c.Condition) -> None:
        self._path = expression.path
        self._condition = condition
        self._notations = ByteNotations(condition, DataFormat.AUTO)
        text = condition.value if isinstance(condition, c.ValueIs) else b"".join(condition.needles)
        self._needles = [text or b"", *self._notations.needles]

    @staticmethod
    def of(expression: Expression) -> BytesFieldTest | None:
        """Return the test for an equality or a search, or None for any other condition."""
        match expression:
            case FieldComparison(sign="==" | "!=", literal=literal) if literal is not None:
                return BytesFieldTest(expression, c.ValueIs(_encode(expression.comparator.text)))
            case FieldRegexMatch(_, pattern) if found := _LITERAL.fullmatch(pattern.pattern):
                text = _encode(re.sub(r"\\(\W)", r"\1", found[2]))
                return BytesFieldTest(expression, c.KeyStarts(text) if found[1] else c.KeyContains(text))
            case FieldRegexMatch(_, pattern):
                return BytesFieldTest(expression, c.KeyMatches(pattern))
        return None

    def holds(self, documents: Sequence[object], stored: bytes, reading: DecodedText) -> bool:
        """Return whether a field of the documents, which were decoded from `stored`, has matching bytes."""
        if reading.compression or reading.form in (TextForm.CONNECT, TextForm.COMMAND):
            # Nothing confirms that a string is base64 here, so only a binary notation is compared with it.
            fields = self._select(documents) if self._notations.needles else ()
            return any(self._notations.match_binary(data) for data in fields)
        if reading.form not in _BINARY_FORMS or not any(needle in stored for needle in self._needles):
            return False
        return any(
            data in stored
            and (self._condition.holds(c.PartialRecord(data, data)) or self._notations.match_binary(data))
            for data in self._select(documents, has_bare_base64=reading.form is not TextForm.AVRO)
        )

    def candidates(self, stored: Sequence[bytes]) -> Iterator[int]:
        """Yield the indexes of the uncompressed values for which `holds` can be true."""
        for needle in self._needles:
            yield from compress(count(), map(contains, stored, repeat(needle)))

    def _select(self, documents: Sequence[object], *, has_bare_base64: bool = True) -> Iterator[bytes]:
        """Yield the bytes that each selected value may stand for. Only Avro's JSON labels its base64."""
        pending = [value for document in documents for value in self._path.select(document)]
        while pending:
            match pending.pop():
                case list(elements):
                    pending += elements
                case {"base64": str(text)}:
                    yield from _decode_base64(text)
                case str(text):
                    yield from _decode_base64(text) if has_bare_base64 else ()
                    if not text.isprintable():  # Avro and MessagePack show valid UTF-8 as text.
                        yield _encode(text)


def _decode_base64(text: str) -> list[bytes]:
    try:
        return [b64decode(text, validate=True)] if text and len(text) % 4 == 0 else []
    except ValueError:
        return []


def _encode(text: str) -> bytes:
    return text.encode("utf-8", "backslashreplace")
