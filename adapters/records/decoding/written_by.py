"""Which schema bytes were written by: a header of the record says it, or the beginning of the bytes does.

The headers are `__key_schema_id` and `__value_schema_id`, of Confluent 8 and later: a one and the schema's GUID in
sixteen bytes, or a zero and its id in four. The key or value then has nothing before its content, and for Protobuf the
path of the message stands in the header too.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple
from uuid import UUID

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, schema_id
from ktui.adapters.records.decoding.registry_client import IdFor
from ktui.adapters.records.decoding.schemas import SchemaRegistry, Wanted

Headers = Sequence[tuple[str, bytes | None]]

_GUID: Final = 1
_GUID_BYTES: Final = 17
_FIRST_MESSAGE: Final = b"\0"


class WrittenSchema(NamedTuple):
    """By which schema, and where in the bytes the content begins."""

    schema: Wanted
    start: int
    message_path: bytes = b""
    """Of Protobuf, where a header has it; the content begins with it otherwise."""


def found_by(
    registry: SchemaRegistry, data: bytes, topic: str, part: RecordPart, headers: Headers = ()
) -> WrittenSchema | None:
    """The same where a file may be named for the topic: its records do not say what they were written by."""
    file = registry.file_of(topic, part)
    if file is not None:
        return WrittenSchema(file, 0, _FIRST_MESSAGE)
    written = written_by(data, part, headers) if registry.knows_ids else None
    if written is None or not isinstance(written.schema, int):
        return written
    return written._replace(schema=IdFor(written.schema, f"{topic}-{part}"))


def written_by(data: bytes, part: RecordPart, headers: Headers = ()) -> WrittenSchema | None:
    """None: nothing says that a schema was used. Where a header does, the bytes are not looked at."""
    if headers and (found := _in_headers(ID_HEADERS[part], headers)) is not None:
        return found
    number = schema_id(data)
    return None if number is None else WrittenSchema(number, PREFIX)


def guid_header(guid: UUID, message_path: bytes) -> bytes:
    """What such a header holds."""
    return bytes([_GUID]) + guid.bytes + message_path


def _in_headers(wanted: str, headers: Headers) -> WrittenSchema | None:
    """The last one counts, as for Confluent's deserializers."""
    told = next((value for name, value in reversed(headers) if name == wanted), None)
    if told is None:
        return None
    if told[:1] == bytes([_GUID]) and len(told) >= _GUID_BYTES:
        return WrittenSchema(UUID(bytes=told[1:_GUID_BYTES]), 0, told[_GUID_BYTES:] or _FIRST_MESSAGE)
    number = schema_id(told)
    return None if number is None else WrittenSchema(number, 0, told[PREFIX:] or _FIRST_MESSAGE)
