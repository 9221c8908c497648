"""Detection of the schema that a key or value was written with, from a record header or an ID prefix.

Confluent 8 and later use the headers `__key_schema_id` and `__value_schema_id`. They hold either the byte 1 and
a 16-byte GUID, or the byte 0 and a 4-byte ID. The key or value then has no prefix, and the Protobuf message
indexes are in the header too.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple
from uuid import UUID

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, schema_id
from ktui.adapters.records.decoding.registry_client import SubjectSchemaId
from ktui.adapters.records.decoding.schemas import SchemaKey, SchemaRegistry

type Headers = Sequence[tuple[str, bytes | None]]

_GUID_MAGIC: Final = 1
_GUID_BYTES: Final = 17
_FIRST_MESSAGE: Final = b"\0"


class WriterSchema(NamedTuple):
    """A reference to the schema that data was written with, and the offset at which the payload starts."""

    schema: SchemaKey
    start: int
    message_path: bytes = b""
    """The Protobuf message indexes from the header. If empty, the payload starts with them."""


def resolve_writer_schema(
    registry: SchemaRegistry, data: bytes, topic: str, part: RecordPart, headers: Headers = ()
) -> WriterSchema | None:
    """Return the schema reference for a key or value, or None if it has no schema.

    A schema file configured for the topic takes precedence over headers and ID prefixes.
    """
    file = registry.find_file(topic, part)
    if file is not None:
        return WriterSchema(file, 0, _FIRST_MESSAGE)
    reference = detect_writer_schema(data, part, headers) if registry.knows_ids else None
    if reference is None or not isinstance(reference.schema, int):
        return reference
    return reference._replace(schema=SubjectSchemaId(reference.schema, f"{topic}-{part}"))


def detect_writer_schema(data: bytes, part: RecordPart, headers: Headers = ()) -> WriterSchema | None:
    """Return the schema reference from the headers or else from the ID prefix, or None if there is none."""
    if headers and (found := _parse_id_header(ID_HEADERS[part], headers)) is not None:
        return found
    number = schema_id(data)
    return None if number is None else WriterSchema(number, PREFIX)


def guid_header(guid: UUID, message_path: bytes) -> bytes:
    """Build the value of a schema ID header from a GUID and Protobuf message indexes."""
    return bytes([_GUID_MAGIC]) + guid.bytes + message_path


def with_header_id(headers: Headers, header_name: str, prefix: bytes) -> tuple[tuple[str, bytes | None], ...]:
    """Return the headers with another ID in the valid schema ID header, which keeps its Protobuf message indexes."""
    index = max(index for index, (name, _) in enumerate(headers) if name == header_name)
    old = headers[index][1] or b""
    path = old[_GUID_BYTES if old[0] == _GUID_MAGIC else PREFIX :]
    return (*headers[:index], (header_name, prefix + path), *headers[index + 1 :])


def _parse_id_header(header_name: str, headers: Headers) -> WriterSchema | None:
    """Parse the schema reference in the named header, or return None if it is missing or invalid.

    The last header with that name wins, as in Confluent's deserializers.
    """
    header = next((value for name, value in reversed(headers) if name == header_name), None)
    if header is None:
        return None
    if header[:1] == bytes([_GUID_MAGIC]) and len(header) >= _GUID_BYTES:
        return WriterSchema(UUID(bytes=header[1:_GUID_BYTES]), 0, header[_GUID_BYTES:] or _FIRST_MESSAGE)
    number = schema_id(header)
    return None if number is None else WriterSchema(number, 0, header[PREFIX:] or _FIRST_MESSAGE)
