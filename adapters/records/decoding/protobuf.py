"""Protobuf decoding with descriptors from the registry. Requires the `registry` extra.

On the wire, the schema ID is followed by the path of the message in its file as zigzag varints: the number of
indexes, then each index. A single zero means the first message. See "Protobuf" in Confluent's wire format.
"""

import base64
import binascii
import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from hashlib import blake2b
from typing import Any, Final

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message, message_factory

from ktui.adapters.common.decoded_text import DecodedPayloads, SchemaReader
from ktui.adapters.common.exact_json import dump_exact_json
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.json_columns import dump_plain_json
from ktui.adapters.common.schema_ids import type_reference
from ktui.adapters.records.decoding.connect_types import convert, read_logical
from ktui.adapters.records.decoding.protobuf_builtins import BUILTIN_DESCRIPTORS
from ktui.adapters.records.decoding.protobuf_json import ProtobufJsonWriter
from ktui.adapters.records.decoding.protobuf_types import connect_schema
from ktui.adapters.records.decoding.registry_client import Schema

FAILURES = (
    message.DecodeError, json_format.Error, ValueError, TypeError, LookupError, RecursionError, MemoryError,
)  # fmt: skip
"""The exceptions that protobuf raises for an invalid descriptor, or for data that does not match it."""
WELL_KNOWN: Final = frozenset(BUILTIN_DESCRIPTORS)
"""The names of the files that any schema may import."""
_MAX_PATH_LENGTH: Final = 32
_FIRST_MESSAGE_PATH: Final = (0,)
_ENCODER: Final = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":"))


def build_file_descriptor(schema: Schema) -> tuple[Any, Any]:
    """Load a schema into a new descriptor pool and return its file descriptor and the pool.

    Raises one of `FAILURES` if the schema is invalid.
    """
    pool = descriptor_pool.DescriptorPool()
    for serialized in BUILTIN_DESCRIPTORS.values():
        pool.AddSerializedFile(serialized)
    # A descriptor set lists the main file among the others, which may import it.
    name = next((each.name for each in schema.references if each.schema.text == schema.text), None)
    if name is None:
        name = _add_to_pool(schema, "ktui-main.proto", pool, set(WELL_KNOWN))
    else:
        _add_references(schema, pool, set(WELL_KNOWN))
    return pool.FindFileByName(name), pool


def create_reader(schema: Schema) -> SchemaReader:
    """Create a reader that decodes Protobuf payloads to JSON text.

    Raises one of `FAILURES` if the schema is invalid.
    """
    file, pool = build_file_descriptor(schema)
    writer = ProtobufJsonWriter(pool)
    messages = list(file.message_types_by_name.values())
    resolve_class = _class_resolver(file, schema.message)
    has_floats = any(map(_may_have_floats, _reachable_messages(messages)))

    def parse_all(payloads: Sequence[bytes]) -> list[Any]:
        places = zip(map(resolve_class, payloads), payloads, strict=True)
        return [kind.FromString(payload[start:]) for (kind, start), payload in places]

    def dump_all(contents: Sequence[Any]) -> list[str]:
        documents = writer.to_json(contents)
        return list(map(_ENCODER.encode, documents)) if has_floats else dump_plain_json(documents)

    def read_many(payloads: Sequence[bytes]) -> DecodedPayloads:
        contents = parse_all(payloads)
        texts = dump_all(contents)
        kinds = zip(map(type, contents), _discard_unknown_fields(contents), strict=True)
        return DecodedPayloads(texts, list(kinds))

    reader = SchemaReader(
        lambda payload: dump_all(parse_all([payload]))[0],
        lambda payload: str(resolve_class(payload)[0].DESCRIPTOR.full_name),
        _fingerprint(messages),
        has_unknown_fields=lambda payload: _discard_unknown_fields(parse_all([payload]))[0],
        read_many=read_many,
    )
    return _with_connect_types(reader, messages)


def _class_resolver(file: Any, default_message: str | None) -> Callable[[bytes], tuple[Any, int]]:
    """Return a function that finds the message class of a payload, and the offset at which the message starts."""
    messages = list(file.message_types_by_name.values())
    default_path = _FIRST_MESSAGE_PATH if default_message is None else find_message(file, default_message)[0]

    @cache
    def class_at(path: tuple[int, ...]) -> Any:
        """Return the message class at an index path."""
        found = messages[path[0]]
        for step in path[1:]:
            found = found.nested_types[step]
        return message_factory.GetMessageClass(found)

    @cache
    def find_path(name: str) -> tuple[int, ...]:
        """Return the index path of a message by name. Apicurio names nested messages without their parents."""
        nested = (path for path, found in _walk_messages(messages, ()) if found.name == name)
        return min(nested, key=len, default=None) or find_message(file, name)[0]

    def resolve_class(payload: bytes) -> tuple[Any, int]:
        if payload[:1] == b"\0":
            return class_at(default_path), 1
        if reference := type_reference(payload):
            return class_at(find_path(reference[3:].decode())), len(reference)
        path, start = message_path(payload)
        return class_at(default_path if path == _FIRST_MESSAGE_PATH else path), start

    return resolve_class


def _discard_unknown_fields(contents: Sequence[Any]) -> list[bool]:
    """Remove the fields that the schema lacks from each message, and return whether it had any."""
    sizes = [len(content.SerializePartialToString()) for content in contents]
    for content in contents:
        content.DiscardUnknownFields()
    return [
        len(content.SerializePartialToString()) != size for content, size in zip(contents, sizes, strict=True)
    ]


def _reachable_messages(messages: Iterable[Any]) -> Iterable[Any]:
    """Return the descriptors of the messages, of those nested in them, and of those that their fields refer to."""
    reached: dict[str, Any] = {}
    pending = [found for _, found in _walk_messages(messages, ())]
    while pending:
        found = pending.pop()
        if found.full_name not in reached:
            reached[found.full_name] = found
            pending += [each.message_type for each in found.fields if each.message_type]
    return reached.values()


def _may_have_floats(found: Any) -> bool:
    is_open = found.full_name == "google.protobuf.Any" or bool(found.extension_ranges)
    return is_open or any(each.type in (each.TYPE_FLOAT, each.TYPE_DOUBLE) for each in found.fields)


def _describe_values(field: Any) -> str:
    """Return the message type of a field, or the names and numbers of its enum."""
    if field.enum_type is not None:
        return str(sorted((value.number, value.name) for value in field.enum_type.values))
    return "" if field.message_type is None else str(field.message_type.full_name)


def _fingerprint(messages: Iterable[Any]) -> str:
    """Return a hash that is equal for schemas whose messages have the same field numbers, names and types."""
    layouts = {
        found.full_name: sorted(
            (each.number, each.name, each.type, _describe_values(each)) for each in found.fields
        )
        for found in _reachable_messages(messages)
    }
    return blake2b(json.dumps(layouts, sort_keys=True).encode(), digest_size=8).hexdigest()


def _with_connect_types(reader: SchemaReader, messages: Iterable[Any]) -> SchemaReader:
    """Return a reader that applies Connect's logical types, if the messages have any."""
    types = {found.full_name: connect_schema(found) for _, found in _walk_messages(messages, ())}

    def read(payload: bytes) -> str:
        content = json.loads(reader(payload))
        return dump_exact_json(convert(content, types.get(reader.type_of(payload)), read_logical))

    if not any(types.values()):
        return reader
    return replace(reader, read=read, read_underlying=reader.read, read_many=None)


def find_message(file: Any, name: str | None) -> tuple[tuple[int, ...], Any]:
    """Return the index path and descriptor of the named message, or of the first message if `name` is None.

    The name may omit the package. Raises ValueError if there is no such message.
    """
    listed = list(_walk_messages(file.message_types_by_name.values(), ()))
    for path, found in listed:
        if name in (None, found.full_name, found.full_name.removeprefix(f"{file.package}.")):
            return path, found
    known = ", ".join(message_names(file))
    raise ValueError(f"the schema has no message {name or 'types'}{known and f' (available: {known})'}")


def message_names(file: Any) -> tuple[str, ...]:
    """Return the fully qualified names of all messages in a file."""
    return tuple(str(found.full_name) for _, found in _walk_messages(file.message_types_by_name.values(), ()))


def _walk_messages(
    descriptors: Iterable[Any], path: tuple[int, ...]
) -> Iterator[tuple[tuple[int, ...], Any]]:
    """Yield the index path and descriptor of each message recursively, skipping map entries."""
    for index, descriptor in enumerate(descriptors):
        if not descriptor.GetOptions().map_entry:
            yield (*path, index), descriptor
        yield from _walk_messages(descriptor.nested_types, (*path, index))


def message_path(payload: bytes) -> tuple[tuple[int, ...], int]:
    """Parse the message indexes at the start of a payload, and return them with the offset of the message.

    Raises ValueError if they are malformed.
    """
    count, position = _read_zigzag(payload, 0)
    if not 0 <= count <= _MAX_PATH_LENGTH:
        raise ValueError("invalid Protobuf message index")
    if count == 0:
        return _FIRST_MESSAGE_PATH, position
    steps = []
    for _ in range(count):
        step, position = _read_zigzag(payload, position)
        if step < 0:
            raise ValueError("invalid Protobuf message index")
        steps.append(step)
    return tuple(steps), position


def _add_references(schema: Schema, pool: Any, known: set[str]) -> None:
    for reference in schema.references:
        if reference.name not in known:
            known.add(reference.name)
            _add_to_pool(reference.schema, reference.name, pool, known)


def _add_to_pool(schema: Schema, name: str, pool: Any, known: set[str]) -> str:
    """Add a schema and its imports to the descriptor pool, and return its file name."""
    _add_references(schema, pool, known)
    try:
        data = base64.b64decode(schema.text, validate=True)
    except binascii.Error:
        raise ValueError(f"compiling it {requires_extra('registry')}") from None
    file = descriptor_pb2.FileDescriptorProto.FromString(data)
    file.name = name
    # Drop missing imports, which may only define options. The pool reports any type that is really missing.
    present = [imported for imported in file.dependency if imported in known]
    for field in ("dependency", "public_dependency", "weak_dependency", "option_dependency"):
        file.ClearField(field)
    file.dependency.extend(present)
    pool.AddSerializedFile(file.SerializeToString())
    return name


def _read_zigzag(data: bytes, position: int) -> tuple[int, int]:
    """Read a zigzag varint and return its value and the next position. Raises ValueError if it is malformed."""
    value = 0
    for shift in range(0, 35, 7):
        if position >= len(data):
            raise ValueError("truncated Protobuf message index")
        byte = data[position]
        position += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), position
    raise ValueError("invalid Protobuf message index")
