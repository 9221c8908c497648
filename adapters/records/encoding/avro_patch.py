"""Applies an edit to an Avro payload, keeping the bytes of everything else.

JSON does not show which branch of a union was written, the bits of a NaN, or the bytes of an invalid string.
"""

from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.common.decoded_text import TYPE_FIELD
from ktui.adapters.records.decoding.avro import branch_name
from ktui.adapters.records.encoding.edits import align_items
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path

_SIZES: Final = {"null": 0, "boolean": 1, "float": 4, "double": 8}


class AvroPatcher:
    """An editor of valid payloads of one schema."""

    def __init__(
        self,
        named: dict[str, Any],
        encode: Callable[[Any, object, str], bytes],
        encode_default: Callable[[Any, str], bytes],
    ) -> None:
        """Create an editor. `encode` takes a type, a JSON value and its path. `encode_default` takes a field."""
        self._encode_default = encode_default
        self._named = named
        self._encode = encode

    def patch(self, schema: Any, data: bytes, before: Any, after: Any, path: str = "") -> bytes:
        """Return `data`, which is displayed as `before`, with the parts replaced that differ in `after`.

        `after` comes from `restore_unchanged`. Raises `SchemaMismatchError` if it does not match the schema.
        """
        if after is before:
            return data
        if isinstance(schema, list):
            return self._patch_union(schema, data, before, after, path)
        node = self._node(schema)
        if isinstance(before, dict) and isinstance(after, dict):
            if "fields" in node:
                return self._patch_record(node, data, before, after, path)
            if "values" in node:
                return self._patch_map(node, data, before, after, path)
        if "items" in node and isinstance(after, list):
            return self._patch_array(node, data, before, after, path)
        if node["type"] == "string" and "\\x" in str(after) and not data.endswith(before.encode()):
            raise SchemaMismatchError(
                path, "the text has bytes that are not UTF-8, which the edit would change"
            )
        return self._encode(schema, after, path)

    def patch_bytes(self, schema: Any, data: bytes, _: object, after: object) -> bytes:
        """Replace a payload of type `bytes`, which has a length prefix unless a Java client wrote it."""
        encoded = self._encode(schema, after, "")
        with suppress(IndexError):
            if sum(_read_long(data, 0)) == len(data):
                return encoded
        return encoded[_read_long(encoded, 0)[1] :]

    def _patch_union(self, branches: list[Any], data: bytes, before: Any, after: Any, path: str) -> bytes:
        """Keep the branch, unless the edit names another one or does not fit."""
        index, start = _read_long(data, 0)
        if _names_branch(branches, before, after):
            return self._encode(branches, after, path)
        try:
            return data[:start] + self.patch(branches[index], data[start:], before, after, path)
        except SchemaMismatchError:
            is_same_kind = type(before) is type(after) and isinstance(after, dict | list | str)
            if is_same_kind and not self._fits_another(branches, index, after):
                raise
        return self._encode(branches, after, path)

    def _fits_another(self, branches: list[Any], index: int, content: object) -> bool:
        try:
            return _read_long(self._encode(branches, content, ""), 0)[0] != index
        except SchemaMismatchError:
            return False

    def _patch_record(self, node: Any, data: bytes, before: Any, after: Any, path: str) -> bytes:
        for name in after:
            if name not in before and (name, after[name]) != (TYPE_FIELD, node["name"]):
                raise SchemaMismatchError(field_path(path, name), f"{node['name']} has no such field")
        parts = []
        start = 0
        for field in node["fields"]:
            name = field["name"]
            end = self._skip(field["type"], data, start)
            if name in after:
                old = data[start:end]
                parts.append(
                    self.patch(field["type"], old, before[name], after[name], field_path(path, name))
                )
            else:
                parts.append(self._encode_default(field, field_path(path, name)))
            start = end
        return b"".join(parts)

    def _patch_array(self, node: Any, data: bytes, before: Any, after: Any, path: str) -> bytes:
        old = self._entries(node, data, 0)[0]
        return _block(
            [
                self._encode(node["items"], after[index], f"{path}[{index}]")
                if source is None
                else self.patch(
                    node["items"], old[source][1], before[source], after[index], f"{path}[{index}]"
                )
                for index, source in enumerate(align_items(after, before))
            ]
        )

    def _patch_map(self, node: Any, data: bytes, before: Any, after: Any, path: str) -> bytes:
        old = {
            key[_read_long(key, 0)[1] :].decode(errors="backslashreplace"): (key, value)
            for key, value in self._entries(node, data, 0)[0]
        }
        kept = [
            key + self.patch(node["values"], value, before[name], after[name], field_path(path, name))
            for name, (key, value) in old.items()
            if name in after
        ]
        added = [
            self._encode("string", name, path) + self._encode(node["values"], value, field_path(path, name))
            for name, value in after.items()
            if name not in old
        ]
        return _block(kept + added)

    def _node(self, schema: Any) -> Any:
        return schema if isinstance(schema, dict) else self._named.get(schema, {"type": schema})

    def _skip(self, schema: Any, data: bytes, position: int) -> int:
        """Return the position after the value that starts at `position`."""
        if isinstance(schema, list):
            index, position = _read_long(data, position)
            return self._skip(schema[index], data, position)
        node = self._node(schema)
        match node["type"]:
            case "record" | "error":
                for field in node["fields"]:
                    position = self._skip(field["type"], data, position)
                return position
            case "array" | "map":
                return self._entries(node, data, position)[1]
            case "string" | "bytes":
                return sum(_read_long(data, position))
            case "int" | "long" | "enum":
                return _read_long(data, position)[1]
            case "fixed":
                return position + int(node["size"])
        return position + _SIZES[node["type"]]

    def _entries(self, node: Any, data: bytes, position: int) -> tuple[list[tuple[bytes, bytes]], int]:
        """Return the encoded keys and values of a map or array, and the position after it."""
        is_map = node["type"] == "map"
        entries: list[tuple[bytes, bytes]] = []
        while True:
            count, position = _read_long(data, position)
            if count == 0:
                return entries, position
            if count < 0:  # The size of the block follows.
                position = _read_long(data, position)[1]
            for _ in range(abs(count)):
                start = self._skip("string", data, position) if is_map else position
                end = self._skip(node["values" if is_map else "items"], data, start)
                entries.append((data[position:start], data[start:end]))
                position = end


def _names_branch(branches: list[Any], before: object, after: object) -> bool:
    """Return whether an edit added a union wrapper, or changed the type that a record names."""
    if not isinstance(after, dict):
        return False
    old = before if isinstance(before, dict) else {}
    is_wrapper = after.keys() != old.keys() and any(after.keys() == {branch_name(each)} for each in branches)
    return is_wrapper or after.get(TYPE_FIELD) != old.get(TYPE_FIELD)


def _read_long(data: bytes, position: int) -> tuple[int, int]:
    """Read a zigzag varint, and return it with the position after it. Kafka's own varints are shorter."""
    number = shift = 0
    while True:
        byte = data[position]
        position += 1
        number |= (byte & 0x7F) << shift
        if byte < 0x80:
            return number >> 1 ^ -(number & 1), position
        shift += 7


def _block(items: list[bytes]) -> bytes:
    return (uvarint_bytes(2 * len(items)) if items else b"") + b"".join(items) + b"\0"
