"""Encodes ZooKeeper responses by hand."""

import struct
from collections.abc import Iterable

from ktui.adapters.zookeeper.connection.wire import ZNode


def stat(node: ZNode) -> bytes:
    return struct.pack(
        "!qqqqiiiqiiq",
        node.czxid, node.mzxid, node.ctime, node.mtime, node.version, 3, 4, 5, len(node.data), 6, node.pzxid,
    )  # fmt: skip


def got_data(node: ZNode) -> bytes:
    return struct.pack("!i", len(node.data)) + node.data + stat(node)


def got_names(names: Iterable[str]) -> bytes:
    encoded = [name.encode() for name in names]
    parts = [struct.pack("!i", len(name)) + name for name in encoded]
    return struct.pack("!i", len(encoded)) + b"".join(parts) + stat(ZNode(b"", 0, 1, 1))


def multi_read_response(results: Iterable[ZNode | int]) -> bytes:
    """Encode a MultiRead response from znodes and error codes."""
    parts = [
        struct.pack("!iBii", -1, 0, result, result)
        if isinstance(result, int)
        else struct.pack("!iBi", 4, 0, 0) + got_data(result)
        for result in results
    ]
    return b"".join(parts) + struct.pack("!iBi", -1, 1, -1)
