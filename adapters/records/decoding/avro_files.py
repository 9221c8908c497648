"""Loading of Avro schema files, including types defined in other files in the same directory."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text, strip_comments
from ktui.adapters.records.decoding.avro import FAILURES, UnknownType, parse_avro_schema
from ktui.adapters.records.decoding.registry_client import ReferencedSchema, Schema

_MAX_FILES: Final = 1_000
"""The maximum number of sibling files to search for a type."""


def load_avro_schema(text: str, path: Path, within: tuple[Path, ...] = ()) -> Schema:
    """Build the Avro schema from the text of `path`, resolving unknown types from sibling files.

    `within` lists the files that refer to this file. Raises ConfigError if the schema is invalid or a type
    cannot be resolved.
    """
    references: dict[str, ReferencedSchema] = {}
    while True:
        schema = Schema("AVRO", text, tuple(references.values()))
        try:
            parse_avro_schema(schema)
        except UnknownType as error:
            name = error.name
            if not isinstance(name, str) or name in references:
                raise ConfigError(f"{path}: {name} is not an Avro type") from None
            location = _line_suffix(text, name)
            references[name] = ReferencedSchema(
                name, _load_defining_schema(name, path, location, (*within, path))
            )
        except FAILURES as error:
            raise ConfigError(f"{path}: invalid Avro schema: {str(error) or type(error).__name__}") from None
        else:
            return schema


def _load_defining_schema(name: str, path: Path, location: str, within: tuple[Path, ...]) -> Schema:
    """Load the schema of the sibling file that defines the type `name`.

    Raises ConfigError if no file defines it, if definitions conflict, or if the files refer to each other.
    """
    suffixes = dict.fromkeys((".avsc", path.suffix.lower() or ".avsc"))
    for suffix in suffixes:
        candidates = _candidate_files(path, name, suffix)
        if found := {text: other for other, text in candidates if _defines_type(text, name)}:
            break
    else:
        raise ConfigError(
            f"{path}{location}: type {name} is not defined in any {' or '.join(suffixes)} file in the same directory"
        )
    if len(found) > 1:
        file_names = " and ".join(sorted(other.name for other in found.values()))
        raise ConfigError(f"{path}{location}: type {name} has conflicting definitions in {file_names}")
    ((text, other),) = found.items()
    if other in within:
        raise ConfigError(f"{path}{location}: {path.name} and {other.name} refer to each other")
    return load_avro_schema(text, other, within)


def _candidate_files(path: Path, name: str, suffix: str) -> Iterator[tuple[Path, str]]:
    """Yield the path and text of each sibling file with this suffix that may define the type `name`.

    If files are named after the type, only those are candidates.
    """
    short = name.rpartition(".")[2]
    paths = [path.parent / f"{stem}{suffix}" for stem in (name, short)]
    named = [candidate for candidate in paths if candidate.is_file() and candidate != path]
    siblings = (other for other in path.parent.glob("*") if other.suffix.lower() == suffix)
    for other in named or sorted(siblings)[:_MAX_FILES]:
        if other != path:
            try:
                yield other, strip_comments(read_text(other))
            except ConfigError:
                continue  # Nothing indicates that the schema refers to this unreadable file.


def _defines_type(text: str, name: str) -> bool:
    """Return whether the schema text defines a type with this full name."""
    try:
        return name in _defined_names(json.loads(text), "")
    except ValueError, RecursionError:
        return False


def _defined_names(schema: Any, namespace: str) -> Iterator[str]:
    """Yield the full names of the types that a schema defines."""
    if isinstance(schema, list):
        for part in schema:
            yield from _defined_names(part, namespace)
    elif isinstance(schema, dict):
        if isinstance(schema.get("name"), str) and schema.get("type") in ("record", "error", "enum", "fixed"):
            own_namespace = schema.get("namespace", namespace)
            full_name = (
                schema["name"]
                if "." in schema["name"] or not own_namespace
                else f"{own_namespace}.{schema['name']}"
            )
            yield full_name
            namespace = full_name.rpartition(".")[0]
        for key in ("type", "items", "values", "fields"):
            yield from _defined_names(schema.get(key), namespace)


def _line_suffix(text: str, name: str) -> str:
    """Return a suffix such as `: line 7` for the first mention of a type, or an empty string if there is none."""
    mention = re.search(rf'"(?:{re.escape(name)}|{re.escape(name.rpartition(".")[2])})"', text)
    return "" if mention is None else f": line {text.count(chr(10), 0, mention.start()) + 1}"
