"""Lists the fields of an Avro schema. A named type is expanded where it is defined and only named elsewhere."""

from collections.abc import Iterator
from typing import Any

from ktui.adapters.schemas.field import SchemaField, default_text


def avro_fields(schema: Any, path: str = "") -> Iterator[tuple[str, SchemaField]]:
    """Yield the path and description of every field in an Avro schema, including nested fields.

    Raises LookupError, TypeError or AttributeError if the schema is not valid Avro.
    """
    match schema:
        case list():
            for branch in schema:
                yield from avro_fields(branch, branch_path(schema, branch, path))
        case {"type": "record" | "error", "fields": fields}:
            for field in fields:
                field_path = f"{path}.{field['name']}" if path else str(field["name"])
                default = default_text(field["default"]) if "default" in field else None
                yield field_path, SchemaField(format_avro_type(field["type"]), default)
                yield from avro_fields(field["type"], field_path)
        case {"type": "array", "items": items}:
            yield from avro_fields(items, f"{path}[]")
        case {"type": "map", "values": values}:
            yield from avro_fields(values, f"{path}{{}}")
        case {"type": dict() | list() as inner_type}:
            yield from avro_fields(inner_type, path)


def branch_path(union: list[Any], branch: Any, path: str) -> str:
    """Return the path of a union branch, adding the record's name if the union has several records.

    The name is needed because those records may have fields with the same name.

    >>> card, iban = ({"type": "record", "name": f"shop.{name}", "fields": []} for name in ("Card", "Iban"))
    >>> branch_path(["null", card, iban], card, "paid_by"), branch_path(["null", card], card, "paid_by")
    ('paid_by(Card)', 'paid_by')
    """
    records = [
        member for member in union if isinstance(member, dict) and member.get("type") in ("record", "error")
    ]
    if len(records) < 2 or branch not in records:
        return path
    return f"{path}({str(branch['name']).rpartition('.')[2]})"


def format_avro_type(schema: Any) -> str:
    """Describe an Avro type in one line.

    >>> format_avro_type(["null", {"type": "int", "logicalType": "date"}])
    'null | int (date)'
    """
    match schema:
        case str():
            return schema
        case list():
            return " | ".join(map(format_avro_type, schema))
        case {"type": "array", "items": items}:
            return f"array of {format_avro_type(items)}"
        case {"type": "map", "values": values}:
            return f"map of {format_avro_type(values)}"
        case {"type": "enum", "name": name, "symbols": symbols}:
            return f"enum {name} ({', '.join(map(str, symbols))})"
        case {"type": "fixed", "name": name, "size": size}:
            return f"fixed {name} ({size} bytes)"
        case {"type": "bytes", "logicalType": "decimal", "precision": precision}:
            return f"bytes (decimal {precision}, {schema.get('scale', 0)})"
        case {"type": "record" | "error", "name": name}:
            return f"record {name}"
    logical = schema.get("logicalType")
    text = format_avro_type(schema["type"])
    return text if logical is None else f"{text} ({logical})"
