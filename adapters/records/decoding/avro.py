"""Avro decoding with fastavro.

fastavro is part of the `registry` extra, and no other module imports it.
"""

import io
import json
import math
from base64 import b64encode
from collections.abc import Callable, Sequence
from functools import partial
from hashlib import blake2b
from itertools import accumulate
from typing import Any, Final

import fastavro
from fastavro.read import LOGICAL_READERS
from fastavro.schema import SchemaParseException, UnknownType

from ktui.adapters.common.decoded_text import DecodedPayloads, SchemaReader
from ktui.adapters.common.json_columns import dump_plain_json
from ktui.adapters.common.text_files import parse_commented_json
from ktui.adapters.records.decoding import avro_types
from ktui.adapters.records.decoding.avro_logical import READERS, LogicalReader, prepare_schema
from ktui.adapters.records.decoding.registry_client import Schema

__all__ = [
    "FAILURES",
    "UnknownType",
    "branch_name",
    "create_reader",
    "is_plain_bytes",
    "parse_as_field",
    "parse_avro_schema",
    "serialize_avro",
    "type_name",
]

FAILURES = (
    EOFError, ValueError, LookupError, TypeError, OverflowError, ArithmeticError, RecursionError, MemoryError,
    AttributeError, SchemaParseException,
)  # fmt: skip
"""The exceptions that fastavro raises for an invalid schema, or for data that does not match its schema."""
NAMED_TYPES: Final = ("record", "error", "enum", "fixed")
"""The Avro types that have a name."""


def _as_fastavro_reader(read: LogicalReader) -> Callable[[Any, Any, Any], Any]:
    """Adapt a logical type reader to the three-argument signature that fastavro calls."""
    return lambda data, schema, _: read(data, schema)


LOGICAL_READERS.update(
    {name: _as_fastavro_reader(read) for name, read in (READERS | avro_types.READERS).items()}
)


def parse_avro_schema(schema: Schema) -> tuple[Any, dict[str, Any]]:
    """Parse a schema and return its fastavro form and its named types, keyed by full name.

    Raises one of `FAILURES` if the schema is invalid.
    """
    named: dict[str, Any] = {}
    _parse_references(schema, named)
    return fastavro.parse_schema(
        prepare_schema(parse_commented_json(schema.text)), named_schemas=named
    ), named


def parse_as_field(node: Any, named: dict[str, Any]) -> Any:
    """Return a record whose only field, `value`, has a type from a parsed schema, and is encoded like that type."""
    record = {"type": "record", "name": "KtuiField", "fields": [{"name": "value", "type": node}]}
    return fastavro.parse_schema(record, named_schemas=dict(named))


def serialize_avro(parsed: Any, content: object) -> bytes:
    """Serialize `content`, which must be in fastavro's representation, to Avro binary.

    Raises one of `FAILURES` if it does not match the schema.
    """
    target = io.BytesIO()
    fastavro.schemaless_writer(target, parsed, content)
    return target.getvalue()


def create_reader(schema: Schema) -> SchemaReader:
    """Create a reader that decodes Avro payloads to JSON text.

    Raises one of `FAILURES` if the schema is invalid.
    """
    parsed, named = parse_avro_schema(schema)
    for node in (parsed, *named.values()):
        _check_arrays(node, named)
    displayed, displayed_named = parse_avro_schema(schema)
    is_annotated = avro_types.annotate(displayed, displayed_named)
    nodes = list(avro_types.schema_nodes((displayed, *displayed_named.values())))

    def type_of(payload: bytes) -> str:
        """Return the name of the payload's type, which for a union is the branch that was written."""
        if not isinstance(parsed, list):
            return type_name(parsed, named)
        index: Any = fastavro.schemaless_reader(io.BytesIO(payload), "long", None)
        return type_name(parsed[index], named)

    def read_many(payloads: Sequence[bytes]) -> DecodedPayloads:
        kinds = list(map(type_of, payloads)) if isinstance(parsed, list) else [""] * len(payloads)
        return DecodedPayloads(dump_all(_read_contents(displayed, payloads)), kinds)

    has_floats_or_bytes = any(_is_float_or_bytes(node) for node in nodes)
    dump_all = _dump_each if has_floats_or_bytes else dump_plain_json
    return SchemaReader(
        partial(_read, displayed),
        type_of,
        _fingerprint(parsed, named),
        read_underlying=partial(_read, parsed) if is_annotated else None,
        branch_names=avro_types.branch_names(nodes),
        needles=partial(avro_types.value_needles, nodes),
        decimal_fields=avro_types.decimal_fields(displayed, nodes),
        read_many=None if is_plain_bytes(parsed) else read_many,
    )


def _is_float_or_bytes(node: Any) -> bool:
    return (node["type"] if isinstance(node, dict) else node) in ("float", "double", "bytes", "fixed")


def _read(parsed: Any, payload: bytes) -> str:
    """Decode a payload to JSON. For a `bytes` schema, retry as data without a length prefix."""
    try:
        return _read_whole(parsed, payload)
    except FAILURES:
        if not is_plain_bytes(parsed):
            raise
    return _read_whole(parsed, serialize_avro("bytes", payload))


def _read_whole(parsed: Any, payload: bytes) -> str:
    """Decode a payload to JSON. Raises ValueError if bytes are left over."""
    return _dump_json(_read_contents(parsed, (payload,))[0])


def _read_contents(parsed: Any, payloads: Sequence[bytes]) -> list[object]:
    """Decode payloads from one stream. Raises ValueError if any does not end where its content does."""
    source = io.BytesIO(b"".join(payloads))
    contents: list[object] = []
    for end in accumulate(map(len, payloads)):
        try:
            content = fastavro.schemaless_reader(
                source, parsed, None, handle_unicode_errors="backslashreplace"
            )
        except EOFError:  # Its message has the stream's memory address, which differs between runs.
            raise ValueError("the data ends too early") from None
        contents.append(content)
        if source.tell() != end:
            raise ValueError(f"{end - source.tell()} unexpected trailing bytes")
    return contents


def is_plain_bytes(parsed: Any) -> bool:
    """Return whether the top-level type of a schema is `bytes`.

    Confluent's Java client writes such values without a length prefix.
    """
    return bool((parsed["type"] if isinstance(parsed, dict) else parsed) == "bytes")


def type_name(parsed: Any, named: dict[str, Any]) -> str:
    """Return the full name of a named Avro type, or an empty string for any other type."""
    if isinstance(parsed, dict):
        return str(parsed["name"]) if parsed["type"] in NAMED_TYPES else ""
    return parsed if isinstance(parsed, str) and parsed in named else ""


def branch_name(branch: Any) -> str:
    """Return the name of a union branch: the name of a named type, or else the type itself."""
    if not isinstance(branch, dict):
        return str(branch)
    return str(branch["name"] if branch["type"] in NAMED_TYPES else branch["type"])


def _fingerprint(parsed: Any, named: dict[str, Any]) -> str:
    """Return a hash that is equal for schemas that decode the same bytes to the same types."""
    layouts = [_layout(parsed), *(_layout(named[name]) for name in sorted(named))]
    return blake2b(json.dumps(layouts).encode(), digest_size=8).hexdigest()


def _layout(node: Any) -> Any:
    """Return the structure of a schema node without its documentation and defaults.

    Nested named types are reduced to their names, so it does not matter where they are defined.
    """
    if isinstance(node, list):
        return {"union": [_name_or_layout(branch) for branch in node]}
    if not isinstance(node, dict):
        return node
    layout = {name: node[name] for name in ("name", "type", "symbols", "size") if name in node}
    for key in ("items", "values"):
        if key in node:
            layout[key] = _name_or_layout(node[key])
    if "fields" in node:
        layout["fields"] = [[field["name"], _name_or_layout(field["type"])] for field in node["fields"]]
    return layout


def _name_or_layout(node: Any) -> Any:
    """Return the name of a named type, or the layout of any other type.

    The name is enough, because the fingerprint covers the named types separately.
    """
    return node["name"] if isinstance(node, dict) and node["type"] in NAMED_TYPES else _layout(node)


def _check_arrays(node: Any, named: dict[str, Any]) -> None:
    """Raise ValueError if the schema contains an array of zero-length items.

    A few corrupt bytes could otherwise decode to an unbounded number of elements.
    """
    if isinstance(node, list):
        for branch in node:
            _check_arrays(branch, named)
    elif isinstance(node, dict):
        if "items" in node and _is_zero_length(node["items"], named, ()):
            raise ValueError("arrays of zero-length items are not supported")
        for key in ("items", "values"):
            _check_arrays(node.get(key), named)
        for field in node.get("fields", ()):
            _check_arrays(field["type"], named)


def _is_zero_length(node: Any, named: dict[str, Any], ancestors: tuple[str, ...]) -> bool:
    """Return whether values of an Avro type are encoded in zero bytes."""
    node = named.get(node, {"type": node}) if isinstance(node, str) else node
    if isinstance(node, list) or node.get("name") in ancestors:
        return False
    if "fields" in node:
        return all(
            _is_zero_length(field["type"], named, (*ancestors, node["name"])) for field in node["fields"]
        )
    return bool(node["type"] == "null" or node.get("size") == 0)


def _parse_references(schema: Schema, named: dict[str, Any]) -> None:
    """Parse the referenced schemas recursively and add their named types to `named`."""
    for reference in schema.references:
        _parse_references(reference.schema, named)
        content = parse_commented_json(reference.schema.text)
        if not (isinstance(content, dict) and _full_name(content) in named):
            fastavro.parse_schema(prepare_schema(content), named_schemas=named)


def _full_name(content: dict[str, Any]) -> str:
    """Return the namespace-qualified name of an Avro type definition."""
    name = str(content.get("name"))
    namespace = content.get("namespace")
    return name if "." in name or not namespace else f"{namespace}.{name}"


def _dump_json(content: object) -> str:
    """Serialize decoded content as compact JSON."""
    try:
        return _ENCODER.encode(content)
    except ValueError:
        return _ENCODER.encode(_stringify_non_finite(content))


def _dump_each(contents: Sequence[object]) -> list[str]:
    return list(map(_dump_json, contents))


def _stringify_non_finite(content: object) -> object:
    """Replace non-finite floats with the strings `NaN`, `Infinity` and `-Infinity`."""
    match content:
        case dict():
            return {name: _stringify_non_finite(value) for name, value in content.items()}
        case list():
            return [_stringify_non_finite(value) for value in content]
        case float() if not math.isfinite(content):
            return "NaN" if math.isnan(content) else "Infinity" if content > 0 else "-Infinity"
    return content


def _json_default(value: object) -> object:
    """Convert a value that JSON cannot represent.

    Bytes become text if they are valid UTF-8, and a base64 object otherwise. Other values become strings.
    """
    if isinstance(value, bytes):
        try:
            return value.decode()
        except UnicodeDecodeError:
            return {"base64": b64encode(value).decode()}
    return str(value)


_ENCODER: Final = json.JSONEncoder(
    ensure_ascii=False, check_circular=False, separators=(",", ":"), default=_json_default, allow_nan=False
)
