"""Finds the incompatibilities that prevent one Avro schema from reading records written with another.

Source: "Schema Resolution" in the Avro specification.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.schemas.avro_fields import branch_path, type_text

_PROMOTED: Final = {
    "int": ("long", "float", "double"),
    "long": ("float", "double"),
    "float": ("double",),
    "string": ("bytes",),
    "bytes": ("string",),
}
_NAMED: Final = ("record", "error", "enum", "fixed")


def obstacles(
    reader: Any, writer: Any, reader_uses: Sequence[Any] = (), writer_uses: Sequence[Any] = ()
) -> Iterator[tuple[str, str]]:
    """Yield the path and problem of each field that prevents `reader` from reading data written with `writer`.

    The problem is `missing` (and without a default), `type` or `symbol X`. `reader_uses` and `writer_uses` are
    the referenced schemas. Types that are defined nowhere are treated as equal if their names are equal.
    """
    pair = _Pair([reader, *reader_uses], [writer, *writer_uses])
    return pair.obstacles(reader, writer, "")


class _Pair:
    """A comparison of a reader schema with a writer schema under Avro's resolution rules."""

    def __init__(self, read: Sequence[Any], written: Sequence[Any]) -> None:
        self._read = dict(_definitions(read))
        self._written = dict(_definitions(written))
        self._seen: set[tuple[str, str]] = set()
        """The pairs of named types that were or are being compared. This stops recursive types from looping."""

    def obstacles(self, reader: Any, writer: Any, path: str) -> Iterator[tuple[str, str]]:
        """Yield the path and problem of each incompatibility between a reader type and a writer type."""
        reader, writer = _resolved(reader, self._read), _resolved(writer, self._written)
        if isinstance(writer, list):
            for branch in writer:
                yield from self.obstacles(reader, branch, branch_path(writer, branch, path))
            return
        if isinstance(reader, list):
            if not any(self._fits(branch, writer) for branch in reader):
                meant = self._meant(reader, writer)
                yield from ((path, "type"),) if meant is None else self.obstacles(meant, writer, path)
            return
        kind = _kind(reader)
        if kind != _kind(writer):
            if kind not in _PROMOTED.get(_kind(writer), ()):
                yield path, "type"
            return
        if kind in _NAMED:
            if not _is_called(reader, writer):
                yield path, "type"
                return
            pair = (str(reader["name"]), str(writer["name"]))
            if pair in self._seen:
                return
            self._seen.add(pair)
        yield from self._inner(kind, reader, writer, path)

    def _inner(self, kind: str, reader: Any, writer: Any, path: str) -> Iterator[tuple[str, str]]:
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
                written = {field["name"]: field for field in writer["fields"]}
                for field in reader["fields"]:
                    names = (field["name"], *field.get("aliases", ()))
                    found = next((written[name] for name in names if name in written), None)
                    inner = f"{path}.{field['name']}" if path else str(field["name"])
                    if found is not None:
                        yield from self.obstacles(field["type"], found["type"], inner)
                    elif "default" not in field:
                        yield inner, "missing"

    def _meant(self, union: list[Any], writer: Any) -> Any:
        """Return the reader's union branch with the writer's name or, failing that, its kind, or None if there
        is none.
        """
        branches = [_resolved(branch, self._read) for branch in union]
        same = [branch for branch in branches if _kind(branch) == _kind(writer)]
        named = [branch for branch in same if _kind(branch) in _NAMED and _is_called(branch, writer)]
        return next(iter(named or same), None)

    def _fits(self, reader: Any, writer: Any) -> bool:
        """Return whether the reader type can read the writer type. A failed attempt leaves no types marked as seen."""
        seen = set(self._seen)
        fits = next(self.obstacles(reader, writer, ""), None) is None
        if not fits:
            self._seen = seen
        return fits


def _definitions(schema: Any) -> Iterator[tuple[str, Any]]:
    """Yield the short name and definition of every named type in a schema."""
    match schema:
        case list():
            for branch in schema:
                yield from _definitions(branch)
        case dict():
            if schema.get("type") in _NAMED:
                yield _short_name(schema), schema
            for field in schema.get("fields", ()):
                yield from _definitions(field["type"])
            for inner in ("items", "values", "type"):
                yield from _definitions(schema.get(inner))


def _resolved(schema: Any, known: dict[str, Any]) -> Any:
    """Unwrap nested `{"type": …}` objects, and replace a type name with its definition if it is known."""
    while isinstance(schema, dict) and isinstance(schema["type"], dict | list):
        schema = schema["type"]
    if isinstance(schema, str):
        return known.get(schema.rpartition(".")[2], schema)
    return schema


def _kind(schema: Any) -> str:
    """Return a schema's Avro type, such as `record` or `int`, or the short name of an unresolved type."""
    return str(schema["type"]) if isinstance(schema, dict) else type_text(schema).rpartition(".")[2]


def _is_called(reader: Any, writer: Any) -> bool:
    """Return whether the writer's name equals the reader's name or one of its aliases, ignoring namespaces."""
    names = (reader["name"], *reader.get("aliases", ()))
    return _short_name(writer) in [str(name).rpartition(".")[2] for name in names]


def _short_name(schema: Any) -> str:
    """Return a named type's name without its namespace."""
    return str(schema["name"]).rpartition(".")[2]
