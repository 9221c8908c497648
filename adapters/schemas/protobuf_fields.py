"""Lists the fields and field numbers of a Protobuf schema, and renders descriptors as `.proto` text."""

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Any

from ktui.adapters.records.decoding.registry_client import is_base64
from ktui.adapters.schemas.field import SchemaField
lazy from ktui.adapters.records.decoding.proto_text import deserialize_descriptor, parse_proto


def protobuf_fields(text: str) -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of every field and enum value in a Protobuf schema.

    Raises ImportError without the `registry` extra, and ValueError if the schema is invalid.
    """
    file = _parse_descriptor(text)
    for message in file.message_type:
        yield from _message_fields(message, message.name)
    for enum in file.enum_type:
        yield from _enum_values(enum, enum.name)


def to_proto_text(text: str) -> str:
    """Convert a base64 descriptor to `.proto` text, and return any other schema unchanged.

    The Python client registers descriptors in base64, and Apicurio stores them that way.
    """
    if not text or not is_base64(text):
        return text
    try:
        file = _parse_descriptor(text)
    except ImportError, ValueError:
        return text
    head = [
        "// Generated from a descriptor; options, defaults, extensions, services and reserved names are "
        "omitted.",
        f'syntax = "{file.syntax or "proto2"}";',
        *([f"package {file.package};"] if file.package else []),
        *(f'import "{name}";' for name in file.dependency),
    ]
    return "\n".join((*head, *_type_lines(file.message_type, file.enum_type, file.syntax)))


def _parse_descriptor(text: str) -> Any:
    """Parse `.proto` text or a base64 descriptor into a file descriptor."""
    return deserialize_descriptor(text) if is_base64(text) else parse_proto(text)


def _type_lines(messages: Any, enums: Any, syntax: str) -> Iterator[str]:
    """Yield the `.proto` source lines that define these messages and enums."""
    for message in messages:
        if not message.options.map_entry:
            inner = _type_lines(message.nested_type, message.enum_type, syntax)
            yield from _format_block(f"message {message.name}", (*_field_lines(message, syntax), *inner))
    for enum in enums:
        yield from _format_block(
            f"enum {enum.name}", (f"{value.name} = {value.number};" for value in enum.value)
        )


def _field_lines(message: Any, syntax: str) -> Iterator[str]:
    """Yield the `.proto` source lines for a message's fields, grouped into their oneof blocks."""
    maps = _map_entry_types(message)
    for oneof, fields in groupby(message.field, lambda field: _oneof_name(message, field)):
        is_labelled = not oneof and syntax in ("", "proto2")
        lines = (
            f"{_format_field_type(member, maps, is_labelled=is_labelled)} {member.name} = {member.number};"
            for member in fields
        )
        yield from _format_block(f"oneof {oneof}", lines) if oneof else lines


def _format_block(title: str, lines: Iterable[str]) -> tuple[str, ...]:
    """Wrap indented lines in `title { … }`."""
    return (f"{title} {{", *(f"  {line}" for line in lines), "}")


def _map_entry_types(message: Any) -> dict[str, Any]:
    """Return the message's generated map entry types by name."""
    return {inner.name: inner for inner in message.nested_type if inner.options.map_entry}


def _oneof_name(message: Any, field: Any) -> str:
    """Return the name of the oneof that contains the field, or "" if there is none."""
    is_in_oneof = field.HasField("oneof_index") and not field.proto3_optional
    return str(message.oneof_decl[field.oneof_index].name) if is_in_oneof else ""


def _message_fields(message: Any, path: str) -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of each field in a message, including those of nested types."""
    maps = _map_entry_types(message)
    for field in message.field:
        default = field.default_value if field.HasField("default_value") else None
        oneof = f" in oneof {name}" if (name := _oneof_name(message, field)) else ""
        yield (
            f"{path}.{field.name}",
            SchemaField(f"{_format_field_type(field, maps)} = {field.number}{oneof}", default),
        )
    for inner in message.nested_type:
        if inner.name not in maps:
            yield from _message_fields(inner, f"{path}.{inner.name}")
    for enum in message.enum_type:
        yield from _enum_values(enum, f"{path}.{enum.name}")


def _enum_values(enum: Any, path: str) -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of each value of an enum."""
    for value in enum.value:
        yield f"{path}.{value.name}", SchemaField(f"enum value = {value.number}")


def _format_field_type(field: Any, maps: dict[str, Any], *, is_labelled: bool = False) -> str:
    """Format a field's type as in `.proto` source, with its label or as a map where that applies."""
    name = field.type_name.rpartition(".")[2]
    if name in maps:
        key, value = maps[name].field
        return f"map<{_base_type_name(key)}, {_base_type_name(value)}>"
    label = _descriptor_keyword(field, "label")
    is_marked = is_labelled or label != "optional" or field.proto3_optional
    return f"{label} {_base_type_name(field)}" if is_marked else _base_type_name(field)


def _base_type_name(field: Any) -> str:
    """Return a field's message, enum or scalar type name, without its label."""
    return str(field.type_name) or _descriptor_keyword(field, "type")


def _descriptor_keyword(field: Any, part: str) -> str:
    """Return the `.proto` keyword for a field's type or label, such as `int32` for TYPE_INT32."""
    values = field.DESCRIPTOR.fields_by_name[part].enum_type.values_by_number
    return str(values[getattr(field, part)].name).partition("_")[2].lower()
