"""Encoding of JSON to Protobuf, following Protobuf's "ProtoJSON Format"."""

import warnings
from collections.abc import Iterable, Iterator
from typing import Any, Final

from google.protobuf import descriptor_pb2, json_format, message_factory

from ktui.adapters.records.decoding.connect_types import convert, write_logical
from ktui.adapters.records.decoding.protobuf import (
    build_file_descriptor,
    create_reader,
    find_message,
    message_names,
)
from ktui.adapters.records.decoding.protobuf_types import connect_schema
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.encoding.encoder import Encoder
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path, type_mismatch
from ktui.adapters.records.encoding.protobuf_fields import (
    find_field,
    is_map,
    is_well_known_type,
    message_fields,
)
from ktui.adapters.records.encoding.protobuf_patch import patch_message

_PARSE_ERRORS: Final = (json_format.Error, ValueError, TypeError, LookupError, AttributeError)
_EXAMPLES: Final = {
    "google.protobuf.Timestamp": "2026-01-31T12:00:00Z", "google.protobuf.Duration": "1.5s",
}  # fmt: skip

# Protobuf passes standard Base64 to Python's URL-safe decoder, which decodes it correctly but warns.
warnings.filterwarnings("ignore", "invalid character .* Base64", FutureWarning, "google.protobuf")


def create_encoder(schema: Schema) -> Encoder:
    """Create a Protobuf encoder.

    Raises one of `decoding.protobuf.FAILURES` if the schema is invalid or lacks the selected message.
    """
    file, pool = build_file_descriptor(schema)
    steps, descriptor = find_message(file, schema.message)
    path = b"\0" if steps == (0,) else b"".join(map(_encode_zigzag, (len(steps), *steps)))
    message_class = message_factory.GetMessageClass(descriptor)
    builder = _MessageBuilder(pool)
    logical_types = connect_schema(descriptor)

    def build(content: object) -> Any:
        message = message_class()
        builder.fill(message, convert(content, logical_types, write_logical))
        return message

    def encode(content: object) -> bytes:
        return bytes(build(content).SerializeToString())

    def patch(payload: bytes, before: object, after: object) -> bytes:
        message = message_class.FromString(payload)
        edited = build(after)
        patch_message(message, build(before), edited, before, after)
        return bytes(message.SerializeToString())

    types = message_names(file) if schema.message is None else (str(descriptor.full_name),)
    return Encoder(encode, path, create_reader(schema), types=types, patch=patch)


class _MessageBuilder:
    """A builder that populates Protobuf messages from JSON and locates the field that causes an error."""

    def __init__(self, pool: Any) -> None:
        self._pool = pool

    def fill(self, message: Any, content: object) -> None:
        """Populate a message from JSON. Raises `SchemaMismatchError` if a field is invalid or a required field is
        missing.
        """
        mismatch = _find_non_object(message.DESCRIPTOR, content, "")
        if mismatch is not None:
            raise mismatch
        try:
            json_format.ParseDict(content, message, descriptor_pool=self._pool)
        except _PARSE_ERRORS as error:
            raise self._find_mismatch(message.DESCRIPTOR, content, "") or SchemaMismatchError(
                "", str(error)
            ) from None
        missing = message.FindInitializationErrors()
        if missing:
            raise SchemaMismatchError(missing[0], "required field is missing")

    def _find_mismatch(self, descriptor: Any, content: object, path: str) -> SchemaMismatchError | None:
        """Return the error for the first field that fails to parse on its own, or None if every field parses."""
        if is_well_known_type(descriptor) or not isinstance(content, dict):
            example = _EXAMPLES.get(descriptor.full_name)
            return type_mismatch(
                f"{descriptor.full_name}{f' such as {example}' if example else ''}", path, content
            )
        for name, value in content.items():
            if self._is_valid_field(descriptor, name, value):
                continue
            field = find_field(descriptor, name)
            child_path = field_path(path, name)
            if field is None:
                return SchemaMismatchError(child_path, f"{descriptor.full_name} has no such field")
            return self._field_mismatch(descriptor, field, name, value, child_path)
        return None

    def _field_mismatch(
        self, descriptor: Any, field: Any, name: str, value: object, path: str
    ) -> SchemaMismatchError:
        """Return the error for an invalid field, narrowed to one element if the field is repeated or a map."""
        if not field.is_repeated:
            return self._value_mismatch(field, value, path)
        expected_type = f"array of {_describe_type(field)}"
        is_collection = isinstance(value, list)
        if is_map(field):
            expected_type = f"map<{', '.join(map(_describe_type, field.message_type.fields))}>"
            is_collection = isinstance(value, dict)
            field = field.message_type.fields_by_name["value"]
        if not is_collection:
            return type_mismatch(expected_type, path, value)
        for child_path, item, singleton in _split_elements(value, path):
            if not self._is_valid_field(descriptor, name, singleton):
                return self._value_mismatch(field, item, child_path)
        return type_mismatch(expected_type, path, value)

    def _value_mismatch(self, field: Any, value: object, path: str) -> SchemaMismatchError:
        """Return the error for one invalid value, narrowed to a nested field if the value is a message."""
        found = None if field.message_type is None else self._find_mismatch(field.message_type, value, path)
        return found or type_mismatch(_describe_type(field), path, value)

    def _is_valid_field(self, descriptor: Any, name: str, value: object) -> bool:
        """Return whether a message with only this field parses."""
        try:
            json_format.ParseDict(
                {name: value}, message_factory.GetMessageClass(descriptor)(), descriptor_pool=self._pool
            )
        except _PARSE_ERRORS:
            return False
        return True


def _find_non_object(descriptor: Any, content: object, path: str) -> SchemaMismatchError | None:
    """Return an error for the first message that is not given as a JSON object, or None.

    Protobuf itself accepts an empty string or list as an empty message.
    """
    if is_well_known_type(descriptor):
        return None
    if not isinstance(content, dict):
        return type_mismatch(descriptor.full_name, path, content)
    fields = message_fields(descriptor)
    for name, value in content.items() if fields else ():
        field = fields.get(name)
        if field is None or value is None:
            continue
        child_path = field_path(path, name)
        item_type = field.message_type
        parts: Iterable[tuple[str, object, object]] = ((child_path, value, None),)
        if field.is_repeated:
            parts = (
                _split_elements(value, child_path)
                if isinstance(value, dict if is_map(field) else list)
                else ()
            )
            item_type = item_type.fields_by_name["value"].message_type if is_map(field) else item_type
        for item_path, item, _ in parts if item_type is not None else ():
            if (mismatch := _find_non_object(item_type, item, item_path)) is not None:
                return mismatch
    return None


def _split_elements(collection: Any, path: str) -> Iterator[tuple[str, object, object]]:
    """Yield the path and value of each element of a list or map, and a collection of only that element."""
    if isinstance(collection, dict):
        yield from ((field_path(path, key), value, {key: value}) for key, value in collection.items())
    else:
        yield from ((f"{path}[{index}]", value, [value]) for index, value in enumerate(collection))


def _encode_zigzag(number: int) -> bytes:
    """Encode a non-negative integer as a zigzag varint."""
    number = number << 1
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes((*encoded, number))


def _describe_type(field: Any) -> str:
    """Return the `.proto` type name of a field, or the allowed values of an enum, for an error message."""
    if field.message_type is not None:
        return str(field.message_type.full_name)
    if field.enum_type is not None:
        return f"one of {', '.join(value.name for value in field.enum_type.values)}"
    name: str = descriptor_pb2.FieldDescriptorProto.Type.Name(field.type)
    return name.removeprefix("TYPE_").lower()
