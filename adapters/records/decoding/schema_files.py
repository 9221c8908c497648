"""Loading of Avro, JSON Schema, `.proto` and descriptor set files, together with the files they refer to."""

import json
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final
from urllib.parse import urljoin

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.common.text_files import (
    is_read_once,
    parse_commented_json,
    read_text,
    strip_comments,
    typographic_quote_message,
)
from ktui.adapters.records.decoding.registry_client import JSON, PROTOBUF, ReferencedSchema, Schema
lazy from ktui.adapters.records.decoding.avro_files import load_avro_schema

_AVRO: Final = "AVRO"
_AVRO_ONLY: Final = ("record", "enum", "fixed", "error", "map", "int", "long", "float", "double", "bytes")
"""The type names that exist in Avro but not in JSON Schema."""
_TYPE_BY_EXTENSION: Final = {".avsc": _AVRO, ".avro": _AVRO, ".json": JSON, ".proto": PROTOBUF}


def detect_schema_type(path: Path) -> str | None:
    """Return AVRO, JSON or PROTOBUF for a schema file, or None if neither its content nor its extension says.

    Avro schemas are saved under many names, so the content comes first.
    """
    with suppress(ConfigError, ValueError, RecursionError):  # Loading the file reports these.
        if not is_read_once(path) and _is_avro_only(parse_commented_json(read_text(path))):
            return _AVRO
    return _TYPE_BY_EXTENSION.get(path.suffix.lower())


def read_schema(file: SchemaFile) -> Schema:
    """Load a schema file. This blocks, so call it in a thread.

    Raises ConfigError with the file name, the line if known, and the problem.
    """
    path = Path(file.path)
    kind = detect_schema_type(path)
    try:
        if kind in (_AVRO, JSON):
            if file.message is not None:
                raise ConfigError(f"cannot use message {file.message}: {path} is not a Protobuf file")
            return _load_json_file(path, is_avro=kind == _AVRO)
        from ktui.adapters.records.decoding import proto_files
    except ImportError:
        raise ConfigError(f"{path}: reading this file {requires_extra('registry')}") from None
    read = proto_files.load_proto_file if kind == PROTOBUF else proto_files.load_descriptor_set
    return Schema(PROTOBUF, *read(path, file.message), message=file.message)


def _load_json_file(path: Path, *, is_avro: bool) -> Schema:
    """Load a JSON file as an Avro schema or a JSON Schema."""
    text = strip_comments(read_text(path))  # Avro's own parser accepts comments.
    parse_schema_json(text, path)  # Only this error names the line.
    if is_avro:
        return load_avro_schema(text, path)
    return _load_json_schema(text, path, "", set())


def _is_avro_only(content: object) -> bool:
    """Return whether parsed JSON can only be an Avro schema: a type name, a union or a type of Avro's own."""
    return isinstance(content, str | list) or (
        isinstance(content, dict) and content.get("type") in _AVRO_ONLY
    )


def _load_json_schema(text: str, path: Path, name: str, seen: set[str]) -> Schema:
    """Build a JSON Schema with the local files it refers to, each named relative to the root schema."""
    references = []
    for reference in _find_refs(parse_schema_json(text, path)):
        target = reference.partition("#")[0]
        resolved_name = urljoin(name, target)
        file = path.parent / target
        if target and resolved_name not in seen and file.is_file():
            seen.add(resolved_name)
            references.append(
                ReferencedSchema(resolved_name, _load_json_schema(read_text(file), file, resolved_name, seen))
            )
    return Schema(JSON, text, tuple(references))


def _find_refs(content: Any) -> Iterator[str]:
    """Yield every `$ref` value in a JSON Schema."""
    if isinstance(content, dict):
        if isinstance(content.get("$ref"), str):
            yield content["$ref"]
        content = list(content.values())
    for part in content if isinstance(content, list) else ():
        yield from _find_refs(part)


def parse_schema_json(text: str, path: Path) -> Any:
    """Parse the JSON text of a schema file. Raises ConfigError with the path and line if it is invalid."""
    try:
        return json.loads(text)
    except json.JSONDecodeError as error:
        quotes = typographic_quote_message(text.split("\n")[error.lineno - 1])
        raise ConfigError(f"{path}: line {error.lineno}: invalid JSON: {quotes or error.msg}") from None
    except (ValueError, RecursionError) as error:
        raise ConfigError(f"{path}: invalid JSON: {error}") from None
