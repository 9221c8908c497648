"""Lists the fields and field numbers of a Protobuf schema, and renders descriptors as `.proto` text."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import groupby
from typing import Any

from ktui.adapters.records.decoding.registry_client import is_base64
from ktui.adapters.schemas.field import Field


def protobuf_fields(text: str) -> Iterator[tuple[str, Field]]:
    """Yield the path and description of every field and enum value in a Protobuf schema.

    Raises ImportError without the `registry` extra, and ValueError if the schema is invalid.
    """
    file = _descriptor(text)
    for message in file.message_type:
        yield from _message(message, message.name)
    for enum in file.enum_type:
        yield from _enum(enum, enum.name)


def readable(text: str) -> str:
    """Convert a base64 descriptor to `.proto` text, and return any other schema unchanged.

    The Python client registers descriptors in base64, and Apicurio stores them that way.
    """
    if not text or not is_base64(text):
        return text
    try:
        file = _descriptor(text)
    except (ImportError, ValueError):
        return text
    head = [
        "// Generated from a descriptor; options, defaults, extensions, services and reserved names are "
        "omitted.",
        f'syntax = "{file.syntax or "proto2"}";',
        *([f"package {file.package};"] if file.package else []),
        *(f'import "{name}";' for name in file.dependency),
    ]
    return "\n".join((*head, *_type_lines(file.message_type, file.enum_type, file.syntax)))


def _descriptor(text: str) -> Any:
    """Parse `.proto` text or a base64 descriptor into a file descriptor."""
    from ktui.adapters.records.decoding.proto_text import descriptor_in, descriptor_of

    return descriptor_in(text) if is_base64(text) else descriptor_of(text)


def _type_lines(messages: Any, enums: Any, syntax: str) -> Iterator[str]:
    """Yield the `.proto` source lines that define these messages and enums."""
    for message in messages:
        if not message.options.map_entry:
            inner = _type_lines(message.nested_type, message.enum_type, syntax)
            yield from _block(f"message {message.name}", (*_field_lines(message, syntax), *inner))
    for enum in enums:
        yield from _block(f"enum {enum.name}", (f"{one.name} = {one.number};" for one in enum.value))


def _field_lines(message: Any, syntax: str) -> Iterator[str]:
    """Yield the `.proto` source lines for a message's fields, grouped into their oneof blocks."""
    maps = _maps(message)
    for choice, fields in groupby(message.field, lambda field: _choice(message, field)):
        is_labelled = not choice and syntax in ("", "proto2")
        lines = (
            f"{_type_text(one, maps, is_labelled=is_labelled)} {one.name} = {one.number};" for one in fields
        )
        yield from _block(f"oneof {choice}", lines) if choice else lines


def _block(title: str, lines: Iterable[str]) -> tuple[str, ...]:
    """Wrap indented lines in `title { … }`."""
    return (f"{title} {{", *(f"  {line}" for line in lines), "}")


def _maps(message: Any) -> dict[str, Any]:
    """Return the message's generated map entry types by name."""
    return {inner.name: inner for inner in message.nested_type if inner.options.map_entry}


def _choice(message: Any, field: Any) -> str:
    """Return the name of the oneof that contains the field, or "" if there is none."""
    is_in_one = field.HasField("oneof_index") and not field.proto3_optional
    return str(message.oneof_decl[field.oneof_index].name) if is_in_one else ""


def _message(message: Any, path: str) -> Iterator[tuple[str, Field]]:
    """Yield the path and description of each field in a message, including those of nested types."""
    maps = _maps(message)
    for field in message.field:
        default = field.default_value if field.HasField("default_value") else None
        choice = f" in oneof {name}" if (name := _choice(message, field)) else ""
        yield f"{path}.{field.name}", Field(f"{_type_text(field, maps)} = {field.number}{choice}", default)
    for inner in message.nested_type:
        if inner.name not in maps:
            yield from _message(inner, f"{path}.{inner.name}")
    for enum in message.enum_type:
        yield from _enum(enum, f"{path}.{enum.name}")


def _enum(enum: Any, path: str) -> Iterator[tuple[str, Field]]:
    """Yield the path and description of each value of an enum."""
    for value in enum.value:
        yield f"{path}.{value.name}", Field(f"enum value = {value.number}")


def _type_text(field: Any, maps: dict[str, Any], *, is_labelled: bool = False) -> str:
    """Format a field's type as in `.proto` source, with its label or as a map where that applies."""
    name = field.type_name.rpartition(".")[2]
    if name in maps:
        key, value = maps[name].field
        return f"map<{_bare_type(key)}, {_bare_type(value)}>"
    label = _name_of(field, "label")
    is_marked = is_labelled or label != "optional" or field.proto3_optional
    return f"{label} {_bare_type(field)}" if is_marked else _bare_type(field)


def _bare_type(field: Any) -> str:
    """Return a field's message, enum or scalar type name, without its label."""
    return str(field.type_name) or _name_of(field, "type")


def _name_of(field: Any, part: str) -> str:
    """Return the `.proto` keyword for a field's type or label, such as `int32` for TYPE_INT32."""
    values = field.DESCRIPTOR.fields_by_name[part].enum_type.values_by_number
    return str(values[getattr(field, part)].name).partition("_")[2].lower()
