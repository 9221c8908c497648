"""Lists the properties of a JSON Schema, including those of its definitions. References are named but not followed."""

import json
from collections.abc import Iterator
from typing import Any, Final

from ktui.adapters.schemas.field import SchemaField, default_text

_COMBINATORS: Final = ("allOf", "anyOf", "oneOf")
_CONSTRAINTS: Final = (
    "format", "pattern", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength",
    "maxLength", "minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties", "const",
)  # fmt: skip


def json_schema_fields(schema: Any, path: str = "") -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of every property and definition in a JSON Schema.

    Raises AttributeError or TypeError if the value is not a JSON Schema.
    """
    if isinstance(schema, bool):
        return
    required = schema.get("required") or ()
    for name, inner in (schema.get("properties") or {}).items():
        field_path = f"{path}.{name}" if path else name
        description = format_json_schema_type(inner) + (", required" if name in required else "")
        has_default = isinstance(inner, dict) and "default" in inner
        yield field_path, SchemaField(description, default_text(inner["default"]) if has_default else None)
        yield from json_schema_fields(inner, field_path)
    if isinstance(schema.get("items"), dict):
        yield from json_schema_fields(schema["items"], f"{path}[]")
    for combinator in _COMBINATORS:
        for number, inner in enumerate(schema.get(combinator) or (), 1):
            yield from json_schema_fields(inner, path if combinator == "allOf" else f"{path}({number})")
    for section in ("definitions", "$defs"):
        for name, inner in (schema.get(section) or {}).items():
            yield f"#{name}", SchemaField(format_json_schema_type(inner))
            yield from json_schema_fields(inner, f"#{name}")


def format_json_schema_type(schema: Any) -> str:
    """Describe a JSON Schema's type and constraints in one line.

    >>> format_json_schema_type({"type": ["null", "integer"], "minimum": 0})
    'null | integer, minimum 0'
    >>> format_json_schema_type({"type": "array", "items": {"$ref": "#/$defs/Item"}})
    'array of #/$defs/Item'
    """
    if isinstance(schema, bool):
        return "anything" if schema else "nothing"
    parts = [_format_base_type(schema)]
    parts += [
        f"{constraint} {json.dumps(schema[constraint], ensure_ascii=False)}"
        for constraint in _CONSTRAINTS
        if constraint in schema
    ]
    if schema.get("additionalProperties") is False:
        parts.append("no additional properties")
    return ", ".join(parts)


def _format_base_type(schema: dict[str, Any]) -> str:
    """Describe a JSON Schema's type without its constraints."""
    if "$ref" in schema:
        return str(schema["$ref"])
    if "enum" in schema:
        return f"one of {', '.join(json.dumps(value, ensure_ascii=False) for value in schema['enum'])}"
    for combinator in _COMBINATORS:
        if schema.get(combinator):
            separator = " & " if combinator == "allOf" else " | "
            return separator.join(map(format_json_schema_type, schema[combinator]))
    kind = schema.get("type", "object" if "properties" in schema else "anything")
    if kind == "array" and isinstance(schema.get("items"), dict | bool):
        return f"array of {format_json_schema_type(schema['items'])}"
    return " | ".join(map(str, kind)) if isinstance(kind, list) else str(kind)
