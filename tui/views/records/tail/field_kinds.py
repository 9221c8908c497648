"""Ranks the fields of JSON values by how much they tell about a record."""

import re
from collections.abc import Collection
from enum import IntEnum
from typing import Final

MAX_SHORT_LENGTH: Final = 24
_ID_NAME: Final = re.compile(r"(?:^|[\W_])(?:id|ID)$|[a-z]I[dD]$")
_NUMBER: Final = re.compile(r"-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?")
_MIN_ID_DIGITS: Final = 5
"""The number of digits from which a text is taken for an ID, a hash or a date."""
_MIN_SEQUENCE_DIGITS: Final = 7
"""The number of digits from which an integer is taken for a timestamp or a sequence number."""


class FieldKind(IntEnum):
    """What the values of a field look like. Earlier kinds tell more."""

    WORD = 0
    NUMBER = 1
    LONG_TEXT = 2
    ID_OR_TIME = 3
    """These differ in almost every record, so a difference says nothing."""


def field_kind(name: str, texts: Collection[str]) -> FieldKind:
    """Classify a field by its name and the text of its values."""
    texts = [text for text in texts if text != "null"]
    if _ID_NAME.search(name) or 2 * sum(map(_is_id_or_time, texts)) > len(texts):
        return FieldKind.ID_OR_TIME
    if not texts or any(text.startswith(("[", "{")) for text in texts):
        return FieldKind.LONG_TEXT
    if all(map(_NUMBER.fullmatch, texts)):
        return FieldKind.NUMBER
    is_long = any(len(text) > MAX_SHORT_LENGTH and " " in text for text in texts)
    return FieldKind.LONG_TEXT if is_long else FieldKind.WORD


def field_rank(kind: FieldKind, root: str, roots: Collection[str]) -> tuple[bool, bool, FieldKind]:
    """Return a sort key for a field below the top-level field `root`, which is one of `roots`.

    The `before` of a change event, such as Debezium's, is outdated, so it must not displace the `after`.
    """
    return kind is FieldKind.ID_OR_TIME, root == "before" and "after" in roots, kind


def _is_id_or_time(text: str) -> bool:
    if _NUMBER.fullmatch(text):
        return len(text.partition(".")[0]) >= _MIN_SEQUENCE_DIGITS
    start = text[: 2 * MAX_SHORT_LENGTH]
    digits = sum(map(str.isdigit, start))
    return digits >= _MIN_ID_DIGITS and 5 * digits >= len(start)
