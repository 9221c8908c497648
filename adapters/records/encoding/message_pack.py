"""Applies an edit to MessagePack, keeping the bytes of everything else."""

from typing import Any, Final

import msgpack

from ktui.adapters.records.decoding.message_pack import field_name
from ktui.adapters.records.encoding.edits import align_items
from ktui.adapters.records.encoding.errors import SchemaMismatchError, field_path, type_mismatch

_MAPS: Final = frozenset((*range(0x80, 0x90), 0xDE, 0xDF))
_FLOAT32: Final = 0xCA


def patch_msgpack(data: bytes, before: Any, after: Any, path: str = "") -> bytes:
    """Return `data`, which is displayed as `before`, with the parts replaced that differ in `after`.

    `after` comes from `restore_unchanged`. Raises ValueError if an edited value cannot keep its type.
    """
    if after is before:
        return data
    if data[0] in _MAPS and isinstance(after, dict):
        return _patch_map(data, before, after, path)
    if isinstance(before, list) and isinstance(after, list):
        old = _split(data)
        items = [
            _pack(item, path)
            if source is None
            else patch_msgpack(old[source], before[source], item, f"{path}[{at}]")
            for at, (item, source) in enumerate(zip(after, align_items(after, before), strict=True))
        ]
        return bytes(msgpack.Packer().pack_array_header(len(items))) + b"".join(items)
    return _replace(data, before, after, path)


def _patch_map(data: bytes, before: Any, after: Any, path: str) -> bytes:
    parts = _split(data)
    keys = [_unpack(key) for key in parts[::2]]
    if len(keys) != len(before):
        raise SchemaMismatchError(path, "the map has several keys that are displayed alike")
    entries = [
        key + patch_msgpack(value, before[name], after[name], field_path(path, name))
        for name, key, value in zip(map(field_name, keys), parts[::2], parts[1::2], strict=True)
        if name in after
    ]
    for name in after:
        if name in before:
            continue
        if not all(isinstance(key, str) for key in keys):
            raise SchemaMismatchError(
                field_path(path, name), "ktui cannot add a key to a map whose keys are not text"
            )
        entries.append(_pack(name, path) + _pack(after[name], field_path(path, name)))
    return bytes(msgpack.Packer().pack_map_header(len(entries))) + b"".join(entries)


def _replace(data: bytes, before: Any, after: Any, path: str) -> bytes:
    """Encode a new value with the type of the old value, where JSON does not show that type."""
    old = _unpack(data)
    if after is None:
        return _pack(after, path)
    if isinstance(old, bytes) and isinstance(after, str) and before.encode() == old:
        return _pack(after.encode(), path)
    if isinstance(old, bytes | msgpack.ExtType | msgpack.Timestamp):
        raise SchemaMismatchError(path, "ktui cannot write MessagePack's binary and extension types")
    if isinstance(old, float) and isinstance(after, int | float) and not isinstance(after, bool):
        return _pack(float(repr(after)), path, is_single=data[0] == _FLOAT32)
    return _pack(after, path)


def _pack(content: object, path: str, *, is_single: bool = False) -> bytes:
    try:
        return bytes(msgpack.packb(content, use_single_float=is_single))
    except OverflowError, UnicodeEncodeError:
        raise type_mismatch("a value that MessagePack can hold", path, content) from None


def _unpack(data: bytes) -> object:
    return msgpack.unpackb(data, strict_map_key=False, use_list=False)


def _split(data: bytes) -> list[bytes]:
    """Return the items of an array, or the alternating keys and values of a map."""
    unpacker = msgpack.Unpacker(max_buffer_size=len(data))
    unpacker.feed(data)
    count = 2 * unpacker.read_map_header() if data[0] in _MAPS else unpacker.read_array_header()
    parts = []
    for _ in range(count):
        start = unpacker.tell()
        unpacker.skip()
        parts.append(data[start : unpacker.tell()])
    return parts
