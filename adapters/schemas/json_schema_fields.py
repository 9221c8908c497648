"""Lists the properties of a JSON Schema, including those of its definitions. References are named but not followed."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from ktui.adapters.schemas.field import Field, default_text

_CHOICES: Final = ("allOf", "anyOf", "oneOf")
_LIMITS: Final = (
    "format", "pattern", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength",
    "maxLength", "minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties", "const",
)  # fmt: skip


def json_schema_fields(schema: Any, path: str = "") -> Iterator[tuple[str, Field]]:
    """Yield the path and description of every property and definition in a JSON Schema.

    Raises AttributeError or TypeError if the value is not a JSON Schema.
    """
    if isinstance(schema, bool):
        return
    required = schema.get("required") or ()
    for name, inner in (schema.get("properties") or {}).items():
        place = f"{path}.{name}" if path else name
        words = type_text(inner) + (", required" if name in required else "")
        has_default = isinstance(inner, dict) and "default" in inner
        yield place, Field(words, default_text(inner["default"]) if has_default else None)
        yield from json_schema_fields(inner, place)
    if isinstance(schema.get("items"), dict):
        yield from json_schema_fields(schema["items"], f"{path}[]")
    for choice in _CHOICES:
        for number, inner in enumerate(schema.get(choice) or (), 1):
            yield from json_schema_fields(inner, path if choice == "allOf" else f"{path}({number})")
    for named in ("definitions", "$defs"):
        for name, inner in (schema.get(named) or {}).items():
            yield f"#{name}", Field(type_text(inner))
            yield from json_schema_fields(inner, f"#{name}")


def type_text(schema: Any) -> str:
    """
    >>> type_text({"type": ["null", "integer"], "minimum": 0})
    'null | integer, minimum 0'
    >>> type_text({"type": "array", "items": {"$ref": "#/$defs/Item"}})
    'array of #/$defs/Item'
    """
    if isinstance(schema, bool):
        return "anything" if schema else "nothing"
    words = [_bare_type(schema)]
    words += [
        f"{limit} {json.dumps(schema[limit], ensure_ascii=False)}" for limit in _LIMITS if limit in schema
    ]
    if schema.get("additionalProperties") is False:
        words.append("no additional properties")
    return ", ".join(words)


def _bare_type(schema: dict[str, Any]) -> str:
    """Describe a JSON Schema's type without its constraints."""
    if "$ref" in schema:
        return str(schema["$ref"])
    if "enum" in schema:
        return f"one of {', '.join(json.dumps(value, ensure_ascii=False) for value in schema['enum'])}"
    for choice in _CHOICES:
        if schema.get(choice):
            joined = " & " if choice == "allOf" else " | "
            return joined.join(map(type_text, schema[choice]))
    kind = schema.get("type", "object" if "properties" in schema else "anything")
    if kind == "array" and isinstance(schema.get("items"), dict | bool):
        return f"array of {type_text(schema['items'])}"
    return " | ".join(map(str, kind)) if isinstance(kind, list) else str(kind)
