"""Loading of Protobuf schemas from `.proto` files with their imports, and from protoc descriptor sets."""

import base64
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from google.protobuf import descriptor_pb2, message

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_bytes, read_text
from ktui.adapters.records.decoding.proto_text import parse_proto
from ktui.adapters.records.decoding.protobuf import FAILURES, WELL_KNOWN, build_file_descriptor, find_message
from ktui.adapters.records.decoding.registry_client import PROTOBUF, ReferencedSchema, Schema

_MAX_FILE_BYTES: Final = 16 << 20
_UNRESOLVED_NAME: Final = re.compile(r"resolve name '([^']+)'")
type SchemaParts = tuple[str, tuple[ReferencedSchema, ...]]
"""The text and the references of a schema."""


def load_proto_file(path: Path, name: str | None) -> SchemaParts:
    """Load a `.proto` file and its imports. Raises ConfigError if it is invalid or lacks the message `name`."""
    text = read_text(path)
    missing: dict[str, None] = {}
    serialized, references = _parse_with_imports(text, path, {}, missing)
    problem = _validation_error(serialized, references, name)
    if problem is not None:
        # Imports used only for options are not needed, so missing imports are reported only on failure.
        hint = (
            f"; cannot find {', '.join(missing)} in the same directory or a parent directory"
            if missing
            else ""
        )
        raise ConfigError(f"{path}: {_format_error(problem, text)}{hint}")
    return serialized, references


def load_descriptor_set(path: Path, name: str | None) -> SchemaParts:
    """Load the file that defines the message `name` from a descriptor set, with its imports.

    Falls back to the last file, because protoc writes imports first. Raises ConfigError if the set is unusable.
    """
    try:
        files = descriptor_pb2.FileDescriptorSet.FromString(read_bytes(path, largest=_MAX_FILE_BYTES)).file
    except message.DecodeError:
        files = ()
    if not files or not all(file.name for file in files):
        raise ConfigError(
            f"{path} is not an Avro schema, a .json or .proto file, or a Protobuf descriptor set"
        )
    main = next((file for file in files if name is not None and name in _message_names(file)), files[-1])
    needed = set(main.dependency)
    for file in reversed(files):
        if file.name in needed:
            needed.update(file.dependency)
    references = tuple(
        ReferencedSchema(file.name, _descriptor_to_schema(file)) for file in files if file.name in needed
    )
    text = _descriptor_to_schema(main).text
    problem = _validation_error(text, references, name)
    if problem is not None:
        missing = sorted(needed - {file.name for file in files} - WELL_KNOWN)
        advice = f"; run protoc with --include_imports to include {', '.join(missing)}" if missing else ""
        raise ConfigError(f"{path}: {_format_error(problem)}{advice}")
    # An Any can hold a type from any file of the set, but an unusable file must not break the others.
    everything = tuple(ReferencedSchema(file.name, _descriptor_to_schema(file)) for file in files)
    has_others = len(everything) > len(references) + 1
    return text, everything if has_others and not _validation_error(text, everything, name) else references


def _parse_with_imports(
    text: str, path: Path, known: dict[str, Schema], missing: dict[str, None]
) -> SchemaParts:
    """Parse `.proto` text and load its imports recursively, adding those that are not found to `missing`."""
    try:
        descriptor = parse_proto(text)
    except ValueError as error:
        raise ConfigError(f"{path}: {error}") from None
    references = []
    for name in descriptor.dependency:
        if name in WELL_KNOWN:
            continue
        if name not in known:
            found = next(
                (parent / name for parent in path.absolute().parents if (parent / name).is_file()), None
            )
            if found is None:
                missing[name] = None
                continue
            known[name] = Schema(PROTOBUF, "")  # A placeholder, in case of circular imports.
            known[name] = Schema(PROTOBUF, *_parse_with_imports(read_text(found), found, known, missing))
        references.append(ReferencedSchema(name, known[name]))
    return _descriptor_to_schema(descriptor).text, tuple(references)


def _descriptor_to_schema(file: Any) -> Schema:
    """Wrap a file descriptor in a Protobuf `Schema`, serialized as base64."""
    return Schema(PROTOBUF, base64.b64encode(file.SerializeToString()).decode())


def _validation_error(text: str, references: tuple[ReferencedSchema, ...], name: str | None) -> str | None:
    """Return the reason why the schema cannot decode the message `name`, or None if it can."""
    try:
        file, _ = build_file_descriptor(Schema(PROTOBUF, text, references))
        find_message(file, name)
    except FAILURES as error:
        return str(error) or type(error).__name__
    return None


def _message_names(file: Any) -> set[str]:
    """Return the names of all messages in a file descriptor, with and without the package."""
    bare = set(_walk_message_names(file.message_type, ""))
    return bare | {f"{file.package}.{name}" for name in bare}


def _walk_message_names(messages: Any, prefix: str) -> Iterator[str]:
    """Yield the dotted names of the messages and of all messages nested in them."""
    for descriptor in messages:
        yield f"{prefix}{descriptor.name}"
        yield from _walk_message_names(descriptor.nested_type, f"{prefix}{descriptor.name}.")


def _format_error(problem: str, text: str = "") -> str:
    """Reword Protobuf's error for an unresolved type and add the line number. Other errors are unchanged."""
    name = _UNRESOLVED_NAME.search(problem)
    if name is None:
        return problem
    used = re.search(rf"(?<![\w.]){re.escape(name[1])}(?![\w.])", text)
    line = "" if used is None else f"line {text.count(chr(10), 0, used.start()) + 1}: "
    return f"{line}unknown type {name[1]}"
