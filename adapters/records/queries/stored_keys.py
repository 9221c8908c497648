"""The values of the field `key` that need more than their text: keys that look alike, and readable binary keys."""

from collections import Counter
from collections.abc import Iterable
from json.encoder import encode_basestring

from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.query_spec import FieldValue


class StoredKey(str):
    """The value of the field `key`, with its identity. `data` is None if the key is displayed as it is stored."""

    __slots__ = ("data",)
    data: bytes | None

    def __new__(cls, value: str, data: bytes | None) -> StoredKey:
        key = super().__new__(cls, value)
        key.data = data
        return key

    def __eq__(self, other: object) -> bool:
        return self.data == _stored_data(other) and str.__eq__(self, other) is True

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __sizeof__(self) -> int:
        return super().__sizeof__() + len(self.data or b"")

    __hash__ = str.__hash__


class ReadableKey(str):
    """A binary key whose value is hexadecimal, as exports have it, but whose label for people is escaped text."""

    __slots__ = ("label",)
    label: str

    def __new__(cls, value: str, label: str) -> ReadableKey:
        key = super().__new__(cls, value)
        key.label = label
        return key


def _stored_data(value: object) -> bytes | None:
    """Return the identity of a `StoredKey`, or None for any other value."""
    return value.data if isinstance(value, StoredKey) else None


def lookalikes(keys: Iterable[FieldValue]) -> set[str]:
    """Return the values that stand for several stored keys."""
    return {value for value, count in Counter(map(str, set(keys))).items() if count > 1}


def row_value(key: FieldValue, ambiguous: set[str]) -> FieldValue:
    """Return the value of a key's row: as it is displayed or, if that is ambiguous, as it is stored."""
    if not isinstance(key, str) or isinstance(key, ReadableKey):
        return key
    if (value := str(key)) not in ambiguous:
        return value
    if (data := _stored_data(key)) is not None:
        stored = data.decode("utf-8", "backslashreplace") if is_text(data) else f"{value} (0x{data.hex()})"
        value = encode_basestring(stored)
    return StoredKey(value, data)


def is_in_row(value: FieldValue, row: FieldValue) -> bool:
    """Return whether a record with this value was counted in the row with that `row_value`."""
    if not isinstance(row, StoredKey):
        return row == (str(value) if isinstance(value, str) else value)
    return row == value if row.data is None else row.data == _stored_data(value)
