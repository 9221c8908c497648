"""Finds the incompatibilities that prevent one Avro schema from reading records written with another.

Source: "Schema Resolution" in the Avro specification.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.schemas.avro_fields import branch_path, format_avro_type

_PROMOTIONS: Final = {
    "int": ("long", "float", "double"),
    "long": ("float", "double"),
    "float": ("double",),
    "string": ("bytes",),
    "bytes": ("string",),
}
_NAMED_TYPES: Final = ("record", "error", "enum", "fixed")


def find_incompatibilities(
    reader: Any, writer: Any, reader_uses: Sequence[Any] = (), writer_uses: Sequence[Any] = ()
) -> Iterator[tuple[str, str]]:
    """Yield the path and problem of each field that prevents `reader` from reading data written with `writer`.

    The problem is `missing` (and without a default), `type` or `symbol X`. `reader_uses` and `writer_uses` are
    the referenced schemas. Types that are defined nowhere are treated as equal if their names are equal.
    """
    resolver = _SchemaResolver([reader, *reader_uses], [writer, *writer_uses])
    return resolver.obstacles(reader, writer, "")


class _SchemaResolver:
    """A comparison of a reader schema with a writer schema under Avro's resolution rules."""

    def __init__(self, read: Sequence[Any], written: Sequence[Any]) -> None:
        self._reader_types = dict(_named_types(read))
        self._writer_types = dict(_named_types(written))
        self._seen: set[tuple[str, str]] = set()
        """The pairs of named types that were or are being compared. This stops recursive types from looping."""

    def obstacles(self, reader: Any, writer: Any, path: str) -> Iterator[tuple[str, str]]:
        """Yield the path and problem of each incompatibility between a reader type and a writer type."""
        reader = _resolve_type(reader, self._reader_types)
        writer = _resolve_type(writer, self._writer_types)
        if isinstance(writer, list):
            for branch in writer:
                yield from self.obstacles(reader, branch, branch_path(writer, branch, path))
            return
        if isinstance(reader, list):
            if not any(self._can_read(branch, writer) for branch in reader):
                closest = self._closest_branch(reader, writer)
                yield from ((path, "type"),) if closest is None else self.obstacles(closest, writer, path)
            return
        kind = _type_kind(reader)
        if kind != _type_kind(writer):
            if kind not in _PROMOTIONS.get(_type_kind(writer), ()):
                yield path, "type"
            return
        if kind in _NAMED_TYPES:
            if not _names_match(reader, writer):
                yield path, "type"
                return
            pair = (str(reader["name"]), str(writer["name"]))
            if pair in self._seen:
                return
            self._seen.add(pair)
        yield from self._compare_contents(kind, reader, writer, path)

    def _compare_contents(self, kind: str, reader: Any, writer: Any, path: str) -> Iterator[tuple[str, str]]:
        """Yield the incompatibilities inside two types of the same kind, such as in their items, symbols or fields."""
        match kind:
            case "array":
                yield from self.obstacles(reader["items"], writer["items"], f"{path}[]")
            case "map":
                yield from self.obstacles(reader["values"], writer["values"], f"{path}{{}}")
            case "fixed" if reader["size"] != writer["size"]:
                yield path, "type"
            case "enum" if "default" not in reader:
                for symbol in writer["symbols"]:
                    if symbol not in reader["symbols"]:
                        yield path, f"symbol {symbol}"
            case "record" | "error":
                writer_fields = {field["name"]: field for field in writer["fields"]}
                for field in reader["fields"]:
                    names = (field["name"], *field.get("aliases", ()))
                    found = next((writer_fields[name] for name in names if name in writer_fields), None)
                    field_path = f"{path}.{field['name']}" if path else str(field["name"])
                    if found is not None:
                        yield from self.obstacles(field["type"], found["type"], field_path)
                    elif "default" not in field:
                        yield field_path, "missing"

    def _closest_branch(self, union: list[Any], writer: Any) -> Any:
        """Return the reader's union branch with the writer's name or, failing that, its kind, or None if there
        is none.
        """
        branches = [_resolve_type(branch, self._reader_types) for branch in union]
        same = [branch for branch in branches if _type_kind(branch) == _type_kind(writer)]
        named = [
            branch for branch in same if _type_kind(branch) in _NAMED_TYPES and _names_match(branch, writer)
        ]
        return next(iter(named or same), None)

    def _can_read(self, reader: Any, writer: Any) -> bool:
        """Return whether the reader type can read the writer type. A failed attempt leaves no types marked as seen."""
        seen = set(self._seen)
        fits = next(self.obstacles(reader, writer, ""), None) is None
        if not fits:
            self._seen = seen
        return fits


def _named_types(schema: Any) -> Iterator[tuple[str, Any]]:
    """Yield the short name and definition of every named type in a schema."""
    match schema:
        case list():
            for branch in schema:
                yield from _named_types(branch)
        case dict():
            if schema.get("type") in _NAMED_TYPES:
                yield _short_name(schema), schema
            for field in schema.get("fields", ()):
                yield from _named_types(field["type"])
            for inner in ("items", "values", "type"):
                yield from _named_types(schema.get(inner))


def _resolve_type(schema: Any, known: dict[str, Any]) -> Any:
    """Unwrap nested `{"type": …}` objects, and replace a type name with its definition if it is known."""
    while isinstance(schema, dict) and isinstance(schema["type"], dict | list):
        schema = schema["type"]
    if isinstance(schema, str):
        return known.get(schema.rpartition(".")[2], schema)
    return schema


def _type_kind(schema: Any) -> str:
    """Return a schema's Avro type, such as `record` or `int`, or the short name of an unresolved type."""
    return str(schema["type"]) if isinstance(schema, dict) else format_avro_type(schema).rpartition(".")[2]


def _names_match(reader: Any, writer: Any) -> bool:
    """Return whether the writer's name equals the reader's name or one of its aliases, ignoring namespaces."""
    names = (reader["name"], *reader.get("aliases", ()))
    return _short_name(writer) in [str(name).rpartition(".")[2] for name in names]


def _short_name(schema: Any) -> str:
    """Return a named type's name without its namespace."""
    return str(schema["name"]).rpartition(".")[2]
