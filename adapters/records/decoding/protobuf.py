"""Protobuf by descriptors that the registry gives, of the extra `registry`.

Wire format: after the schema's id the path of the message in its file, as varints (zigzag): how many steps, then the
index at each; a single zero stands for the first message. Source: Confluent's wire format, "Protobuf".
"""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Any, Final

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message, message_factory

from ktui.adapters.common.decoded_text import SchemaReader
from ktui.adapters.common.schema_ids import type_reference
from ktui.adapters.records.decoding.protobuf_json import JsonWriter
from ktui.adapters.records.decoding.protobuf_known import KNOWN
from ktui.adapters.records.decoding.registry_client import Schema

FAILURES = (
    message.DecodeError, json_format.Error, ValueError, TypeError, LookupError, RecursionError, MemoryError,
)  # fmt: skip
"""What protobuf raises for descriptors and bytes that do not fit each other."""
WELL_KNOWN: Final = frozenset(KNOWN)
"""Files that every schema may import."""
_MOST_STEPS: Final = 32
_FIRST: Final = (0,)


def file_of(schema: Schema) -> tuple[Any, Any]:
    """The descriptor of the schema's file, and the pool that has it. One of FAILURES."""
    pool = descriptor_pool.DescriptorPool()
    for serialized in KNOWN.values():
        pool.AddSerializedFile(serialized)
    return pool.FindFileByName(_add(schema, "ktui-main.proto", pool, set(WELL_KNOWN))), pool


def reader_of(schema: Schema) -> SchemaReader:
    """One of FAILURES for what is not a schema."""
    file, pool = file_of(schema)
    writer = JsonWriter(pool)
    messages = list(file.message_types_by_name.values())
    usual = _FIRST if schema.message is None else message_in(file, schema.message)[0]

    @cache
    def class_at(path: tuple[int, ...]) -> Any:
        found = messages[path[0]]
        for step in path[1:]:
            found = found.nested_types[step]
        return message_factory.GetMessageClass(found)

    @cache
    def path_of(name: str) -> tuple[int, ...]:
        """Apicurio names a nested message without those that it stands in."""
        nested = (path for path, found in _messages(messages, ()) if found.name == name)
        return min(nested, key=len, default=None) or message_in(file, name)[0]

    def kind_of(payload: bytes) -> tuple[Any, int]:
        if reference := type_reference(payload):
            return class_at(path_of(reference[3:].decode())), len(reference)
        path, start = message_path(payload)
        return class_at(usual if path == _FIRST else path), start

    def read(payload: bytes) -> str:
        kind, start = kind_of(payload)
        content = writer.json_of(kind.FromString(payload[start:]))
        return json.dumps(content, ensure_ascii=False, separators=(",", ":"))

    return SchemaReader(read, lambda payload: str(kind_of(payload)[0].DESCRIPTOR.full_name))


def message_in(file: Any, name: str | None) -> tuple[tuple[int, ...], Any]:
    """The message of this name, with or without the package, and its path; None: the first. ValueError."""
    listed = list(_messages(file.message_types_by_name.values(), ()))
    for path, found in listed:
        if name in (None, found.full_name, found.full_name.removeprefix(f"{file.package}.")):
            return path, found
    known = ", ".join(message_names(file))
    raise ValueError(f"the schema has no message {name or 'types'}{known and f' (available: {known})'}")


def message_names(file: Any) -> tuple[str, ...]:
    """With the package."""
    return tuple(str(found.full_name) for _, found in _messages(file.message_types_by_name.values(), ()))


def _messages(kinds: Iterable[Any], path: tuple[int, ...]) -> Iterator[tuple[tuple[int, ...], Any]]:
    for index, kind in enumerate(kinds):
        if not kind.GetOptions().map_entry:
            yield (*path, index), kind
        yield from _messages(kind.nested_types, (*path, index))


def message_path(payload: bytes) -> tuple[tuple[int, ...], int]:
    """Indexes from the file down to the message, and where the message begins. ValueError."""
    count, at = _zigzag(payload, 0)
    if not 0 <= count <= _MOST_STEPS:
        raise ValueError("invalid Protobuf message index")
    if count == 0:
        return _FIRST, at
    steps = []
    for _ in range(count):
        step, at = _zigzag(payload, at)
        if step < 0:
            raise ValueError("invalid Protobuf message index")
        steps.append(step)
    return tuple(steps), at


def _add(schema: Schema, name: str, pool: Any, known: set[str]) -> str:
    """Put the file and those that it imports into the pool; returns its name."""
    for reference in schema.references:
        if reference.name not in known:
            known.add(reference.name)
            _add(reference.schema, reference.name, pool, known)
    try:
        data = base64.b64decode(schema.text, validate=True)
    except binascii.Error:
        raise ValueError("this registry does not return Protobuf descriptors (format=serialized)") from None
    file = descriptor_pb2.FileDescriptorProto.FromString(data)
    file.name = name
    # Some imports are for options only, as those that registries bring themselves: what is needed and absent is told.
    present = [imported for imported in file.dependency if imported in known]
    for field in ("dependency", "public_dependency", "weak_dependency", "option_dependency"):
        file.ClearField(field)
    file.dependency.extend(present)
    pool.AddSerializedFile(file.SerializeToString())
    return name


def _zigzag(data: bytes, at: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 35, 7):
        if at >= len(data):
            raise ValueError("truncated Protobuf message index")
        byte = data[at]
        at += 1
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return (value >> 1) ^ -(value & 1), at
    raise ValueError("invalid Protobuf message index")
