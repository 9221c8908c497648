"""Parses lists of record fields, such as `time:5m,key,.customer.id`."""

import re
from typing import Final

from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.json_field_syntax import parse_field_path
from ktui.adapters.records.query_spec import RecordField

BUILT_IN_FIELDS: Final = ("key", "value", "topic", "partition", "offset", "time", "size")
_CHOICES: Final = (
    f"use {', '.join(BUILT_IN_FIELDS)}, time:5m, key.FIELD, header.NAME, or a JSON path such as .status"
)
_SEPARATOR: Final = re.compile(r"\s*,\s*|\s+")


def parse_fields(text: str) -> tuple[RecordField, ...]:
    """Parse fields that are separated by commas or spaces. Raises ValueError with a user-facing message."""
    fields = []
    rest = text.strip()
    while True:
        fields.append(_parse_first(rest))
        if not (rest := rest[len(fields[-1].name) :]):
            return tuple(dict.fromkeys(fields))
        if (separator := _SEPARATOR.match(rest)) is None:
            raise ValueError(f"expected a comma before {rest!r}")
        rest = rest[separator.end() :]


def _parse_first(text: str) -> RecordField:
    name = _SEPARATOR.split(text, 1)[0]
    is_in_key = text[:4].lower() in ("key.", "key[")
    if is_in_key or text.startswith((".", "[", "$.", "$[")):
        try:
            path, end = parse_field_path(text, len("key") * is_in_key)
        except ValueError:
            raise ValueError(f"invalid JSON path {name!r}; use a form such as .items[0].sku") from None
        return RecordField(text[:end], "key-path" if is_in_key else "path", path)
    if name.lower() in BUILT_IN_FIELDS:
        return RecordField(name, name.lower())
    if header := re.fullmatch(r"(?i)headers?\.(.+)", name):
        return RecordField(name, "header", header=header[1])
    if name.lower().startswith("time:"):
        try:
            interval_ms = parse_duration_ms(name.partition(":")[2]) if name[-1].isalpha() else 0
        except ValueError:
            interval_ms = 0
        if interval_ms <= 0:
            raise ValueError(f"invalid interval {name!r}; use a form such as time:30s, time:5m or time:1d")
        return RecordField(name, "time", interval_ms=interval_ms)
    raise ValueError(f"unknown field {name!r}; {_CHOICES}")


DEFAULT_FIELDS: Final = parse_fields("topic,partition,offset,time,key,value")
