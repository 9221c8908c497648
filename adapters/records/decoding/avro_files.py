"""Loading of Avro schema files, including types defined in other files in the same directory."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text, without_comments
from ktui.adapters.records.decoding.avro import FAILURES, UnknownType, parsed_schema
from ktui.adapters.records.decoding.registry_client import Reference, Schema

_MOST_FILES: Final = 1_000
"""The maximum number of sibling files to search for a type."""


def with_references(text: str, path: Path, within: tuple[Path, ...] = ()) -> Schema:
    """Build the Avro schema from the text of `path`, resolving unknown types from sibling files.

    `within` lists the files that refer to this file. Raises ConfigError if the schema is invalid or a type
    cannot be resolved.
    """
    references: dict[str, Reference] = {}
    while True:
        schema = Schema("AVRO", text, tuple(references.values()))
        try:
            parsed_schema(schema)
        except UnknownType as error:
            name = error.name
            if not isinstance(name, str) or name in references:
                raise ConfigError(f"{path}: {name} is not an Avro type") from None
            where = _line(text, name)
            references[name] = Reference(name, _defining(name, path, where, (*within, path)))
        except FAILURES as error:
            raise ConfigError(f"{path}: invalid Avro schema: {str(error) or type(error).__name__}") from None
        else:
            return schema


def _defining(name: str, path: Path, where: str, within: tuple[Path, ...]) -> Schema:
    """Load the schema of the sibling file that defines the type `name`.

    Raises ConfigError if no file defines it, if definitions conflict, or if the files refer to each other.
    """
    found = {text: other for other, text in _others(path, name) if _defines(text, name)}
    if not found:
        raise ConfigError(
            f"{path}{where}: type {name} is not defined in any .avsc file in the same directory"
        )
    if len(found) > 1:
        several = " and ".join(sorted(other.name for other in found.values()))
        raise ConfigError(f"{path}{where}: type {name} has conflicting definitions in {several}")
    ((text, other),) = found.items()
    if other in within:
        raise ConfigError(f"{path}{where}: {path.name} and {other.name} refer to each other")
    return with_references(text, other, within)


def _others(path: Path, name: str) -> Iterator[tuple[Path, str]]:
    """Yield the path and text of each sibling file that may define the type `name`.

    If files are named after the type, only those are candidates.
    """
    short = name.rpartition(".")[2]
    places = [path.parent / f"{called}.avsc" for called in (name, short)]
    named = [place for place in places if place.is_file() and place != path]
    for other in named or sorted(path.parent.glob("*.[aA][vV][sS][cC]"))[:_MOST_FILES]:
        if other != path:
            try:
                yield other, without_comments(read_text(other))
            except ConfigError:
                continue  # Nothing indicates that the schema refers to this unreadable file.


def _defines(text: str, name: str) -> bool:
    """Return whether the schema text defines a type with this full name."""
    try:
        return name in _named(json.loads(text), "")
    except (ValueError, RecursionError):
        return False


def _named(schema: Any, space: str) -> Iterator[str]:
    """Yield the full names of the types that a schema defines."""
    if isinstance(schema, list):
        for part in schema:
            yield from _named(part, space)
    elif isinstance(schema, dict):
        if isinstance(schema.get("name"), str) and schema.get("type") in ("record", "error", "enum", "fixed"):
            own = schema.get("namespace", space)
            full = schema["name"] if "." in schema["name"] or not own else f"{own}.{schema['name']}"
            yield full
            space = full.rpartition(".")[0]
        for inner in ("type", "items", "values", "fields"):
            yield from _named(schema.get(inner), space)


def _line(text: str, name: str) -> str:
    """Return a suffix such as `: line 7` for the first mention of a type, or an empty string if there is none."""
    written = re.search(rf'"(?:{re.escape(name)}|{re.escape(name.rpartition(".")[2])})"', text)
    return "" if written is None else f": line {text.count(chr(10), 0, written.start()) + 1}"
