"""Avro by fastavro, of the extra `registry`; the one import of it."""

from __future__ import annotations

import io
import json
import math
from base64 import b64encode
from collections.abc import Callable
from hashlib import blake2b
from typing import Any, Final

import fastavro
from fastavro.read import LOGICAL_READERS
from fastavro.schema import SchemaParseException, UnknownType

from ktui.adapters.common.decoded_text import SchemaReader
from ktui.adapters.common.text_files import commented_json
from ktui.adapters.records.decoding.avro_logical import READERS, Read, prepared
from ktui.adapters.records.decoding.registry_client import Schema

__all__ = ["FAILURES", "UnknownType", "parsed_schema", "reader_of", "written"]

FAILURES = (
    EOFError, ValueError, LookupError, TypeError, OverflowError, ArithmeticError, RecursionError, MemoryError,
    AttributeError, SchemaParseException,
)  # fmt: skip
"""What fastavro raises for schemas and bytes that do not fit each other."""
NAMED: Final = ("record", "error", "enum", "fixed")
"""Types that have a name of their own."""


def _called_by_fastavro(read: Read) -> Callable[[Any, Any, Any], Any]:
    return lambda data, schema, _: read(data, schema)


LOGICAL_READERS.update({name: _called_by_fastavro(read) for name, read in READERS.items()})


def parsed_schema(schema: Schema) -> tuple[Any, dict[str, Any]]:
    """As fastavro takes it, and its named types by their full names. One of FAILURES."""
    named: dict[str, Any] = {}
    _parse_references(schema, named)
    return fastavro.parse_schema(prepared(commented_json(schema.text)), named_schemas=named), named


def written(parsed: Any, content: object) -> bytes:
    """`content` as fastavro wants it. One of FAILURES."""
    target = io.BytesIO()
    fastavro.schemaless_writer(target, parsed, content)
    return target.getvalue()


def reader_of(schema: Schema) -> SchemaReader:
    """One of FAILURES for what is not a schema."""
    parsed, named = parsed_schema(schema)
    for node in (parsed, *named.values()):
        _check_arrays(node, named)
    is_bytes = is_plain_bytes(parsed)

    def read(payload: bytes) -> str:
        try:
            return read_whole(payload)
        except FAILURES:
            if not is_bytes:
                raise
        return read_whole(written("bytes", payload))

    def read_whole(payload: bytes) -> str:
        source = io.BytesIO(payload)
        content = fastavro.schemaless_reader(source, parsed, None, handle_unicode_errors="backslashreplace")
        if source.tell() != len(payload):
            raise ValueError(f"{len(payload) - source.tell()} unexpected trailing bytes")
        try:
            return _json(content)
        except ValueError:
            return _json(_with_names(content))

    def type_of(payload: bytes) -> str:
        if not isinstance(parsed, list):
            return type_name(parsed, named)
        index: Any = fastavro.schemaless_reader(io.BytesIO(payload), "long", None)
        return type_name(parsed[index], named)

    return SchemaReader(read, type_of, _fingerprint(parsed, named))


def is_plain_bytes(parsed: Any) -> bool:
    """Whether the whole is `bytes`: Confluent's client for Java writes them without their length."""
    return bool((parsed["type"] if isinstance(parsed, dict) else parsed) == "bytes")


def type_name(parsed: Any, named: dict[str, Any]) -> str:
    """With its namespace; empty for types without a name of their own."""
    if isinstance(parsed, dict):
        return str(parsed["name"]) if parsed["type"] in NAMED else ""
    return parsed if isinstance(parsed, str) and parsed in named else ""


def _fingerprint(parsed: Any, named: dict[str, Any]) -> str:
    """The same for schemas by which the same bytes are the same types."""
    layouts = [_layout(parsed), *(_layout(named[name]) for name in sorted(named))]
    return blake2b(json.dumps(layouts).encode(), digest_size=8).hexdigest()


def _layout(node: Any) -> Any:
    """Without documentation and defaults, and wherever a type is defined."""
    if isinstance(node, list):
        return {"union": [_named_layout(branch) for branch in node]}
    if not isinstance(node, dict):
        return node
    made = {name: node[name] for name in ("name", "type", "symbols", "size") if name in node}
    for inner in ("items", "values"):
        if inner in node:
            made[inner] = _named_layout(node[inner])
    if "fields" in node:
        made["fields"] = [[field["name"], _named_layout(field["type"])] for field in node["fields"]]
    return made


def _named_layout(node: Any) -> Any:
    """A type that is defined here stands among the named ones too."""
    return node["name"] if isinstance(node, dict) and node["type"] in NAMED else _layout(node)


def _check_arrays(node: Any, named: dict[str, Any]) -> None:
    """ValueError for arrays of what takes no bytes: a few damaged ones would stand for elements without end."""
    if isinstance(node, list):
        for branch in node:
            _check_arrays(branch, named)
    elif isinstance(node, dict):
        if "items" in node and _is_empty(node["items"], named, ()):
            raise ValueError("arrays of zero-length items are not supported")
        for inner in ("items", "values"):
            _check_arrays(node.get(inner), named)
        for field in node.get("fields", ()):
            _check_arrays(field["type"], named)


def _is_empty(node: Any, named: dict[str, Any], within: tuple[str, ...]) -> bool:
    node = named.get(node, {"type": node}) if isinstance(node, str) else node
    if isinstance(node, list) or node.get("name") in within:
        return False
    if "fields" in node:
        return all(_is_empty(field["type"], named, (*within, node["name"])) for field in node["fields"])
    return bool(node["type"] == "null" or node.get("size") == 0)


def _parse_references(schema: Schema, named: dict[str, Any]) -> None:
    for reference in schema.references:
        _parse_references(reference.schema, named)
        content = commented_json(reference.schema.text)
        if not (isinstance(content, dict) and _full_name(content) in named):
            fastavro.parse_schema(prepared(content), named_schemas=named)


def _full_name(content: dict[str, Any]) -> str:
    name, space = str(content.get("name")), content.get("namespace")
    return name if "." in name or not space else f"{space}.{name}"


def _json(content: object) -> str:
    """ValueError for numbers that JSON does not have."""
    return json.dumps(content, ensure_ascii=False, separators=(",", ":"), default=_plain, allow_nan=False)


def _with_names(content: object) -> object:
    """`NaN`, `Infinity` and `-Infinity` as text."""
    match content:
        case dict():
            return {name: _with_names(value) for name, value in content.items()}
        case list():
            return [_with_names(value) for value in content]
        case float() if not math.isfinite(content):
            return "NaN" if math.isnan(content) else "Infinity" if content > 0 else "-Infinity"
    return content


def _plain(value: object) -> object:
    """Bytes as text where they are, else as base64."""
    if isinstance(value, bytes):
        try:
            return value.decode()
        except UnicodeDecodeError:
            return {"base64": b64encode(value).decode()}
    return str(value)
