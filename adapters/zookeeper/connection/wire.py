"""Encodes and decodes the ZooKeeper requests and responses that are used for bulk reads. No I/O.

Source: ZooKeeper's `zookeeper.jute` and `MultiOperationRecord`. multiRead (opcode 22) and addWatch (opcode 106)
exist from version 3.6.
"""

from collections.abc import Iterable, Sequence
from operator import add
from struct import Struct
from struct import error as struct_error
from typing import ClassVar, Final, NamedTuple

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.interned import Interned
from ktui.frozen import frozen

GET_DATA: Final = 4
EXISTS: Final = 3
GET_CHILDREN: Final = 12
MULTI_READ: Final = 22
ADD_WATCH: Final = 106
READ_REQUESTS: Final = frozenset({EXISTS, GET_DATA, GET_CHILDREN, MULTI_READ, ADD_WATCH})
RECURSIVE: Final = 1
"""The addWatch mode for a watch that persists after firing and covers all descendants."""

NO_NODE: Final = -101
NO_AUTH: Final = -102
UNIMPLEMENTED: Final = -6

_INT: Final = Struct("!i")
_HEADER: Final = Struct("!iBi")
_RESULT_HEADER: Final = Struct("!iBii")
"""The header of one result and the length of its data."""
_STAT: Final = Struct("!qqqqi24xq")
"""The czxid, mzxid, ctime, mtime, version and pzxid of a stat. The rest of its 68 bytes is skipped."""
_EVENT: Final = Struct("!iii")
"""The type, state and path length of a watch event."""
END: Final = _HEADER.pack(-1, 1, -1)
"""The terminator of a multiRead request or response."""
_DATA_RESULT_HEADER: Final = _HEADER.pack(GET_DATA, 0, 0)
_get_data_prefixes: Final = Interned[int, str](
    lambda length: (_HEADER.pack(GET_DATA, 0, -1) + _INT.pack(length)).decode("latin-1")
)
"""The bytes that precede a path, as Latin-1 text, by path length. A zero byte (no watch) follows the path."""


class ZNode(NamedTuple):
    """The data and stat of a znode. If `error` is set (NO_NODE, NO_AUTH, …), the other fields are empty."""

    data: bytes
    version: int = -1
    """The number of changes to the data."""
    czxid: int = -1
    """The ID of the transaction that created the znode. It distinguishes a recreated znode from the old one."""
    mzxid: int = -1
    """The ID of the transaction that last wrote the data."""
    error: int = 0
    mtime: int = 0
    """The time of the last write, in milliseconds since the epoch by the server's clock."""
    pzxid: int = -1
    """The ID of the transaction that last created or deleted a child."""
    ctime: int = 0
    """The time of creation, by the same clock as `mtime`."""

    @property
    def written_at(self) -> float | None:
        """Return the time of the last write in seconds since the epoch, or None if it is unknown."""
        return self.mtime / 1000 if self.mtime > 0 else None


@frozen
class MultiRead:
    """A multiRead request for the data of many znodes. Each result is a znode or its own error."""

    type: ClassVar[int] = MULTI_READ
    paths: Sequence[str]
    chroot: str = ""

    def serialize(self) -> bytes:
        """Return the encoded request body, without the header."""
        paths = [self.chroot + path for path in self.paths] if self.chroot else self.paths
        if not "".join(paths).isascii():
            paths = [path.encode().decode("latin-1") for path in paths]  # One character per byte.
        operations = map(add, map(_get_data_prefixes.__getitem__, map(len, paths)), paths, strict=False)
        return "\0".join([*operations, ""]).encode("latin-1") + END

    def deserialize(self, answer: bytes, offset: int) -> bytes:
        """Return the raw response body, for `decode_nodes` to decode."""
        return answer[offset:]


@frozen
class AddWatch:
    """A request for a persistent recursive watch. The path need not exist, and no permission is required."""

    type: ClassVar[int] = ADD_WATCH
    path: str

    def serialize(self) -> bytes:
        """Return the encoded request body, without the header."""
        encoded = self.path.encode()
        return _INT.pack(len(encoded)) + encoded + _INT.pack(RECURSIVE)

    def deserialize(self, answer: bytes, offset: int) -> bytes:
        """Return the raw response body, which carries no information."""
        return answer[offset:]


def decode_watch_path(event: bytes, offset: int) -> str:
    """Return the path in the watch event at `offset`. Raises ProtocolError if the event is malformed."""
    try:
        _, _, length = _EVENT.unpack_from(event, offset)
        return event[offset + _EVENT.size : offset + _EVENT.size + length].decode(errors="replace")
    except struct_error as error:
        raise ProtocolError(f"malformed watch event from ZooKeeper: {error}") from error


def decode_nodes(response: bytes, offset: int = 0) -> list[ZNode]:
    """Decode all znodes of a multiRead response from `offset`, in request order. Raises ProtocolError."""
    return decode_node_batch(response, offset)[0]


def decode_node_batch(response: bytes, offset: int = 0, most: int = -1) -> tuple[list[ZNode], int]:
    """Decode up to `most` znodes of a multiRead response, and return them with the next offset.

    Raises ProtocolError if the response is malformed.
    """
    try:
        return _unpack_nodes(response, offset, most)
    except (ValueError, struct_error) as error:
        raise ProtocolError(f"malformed response from ZooKeeper: {error}") from error


def _unpack_nodes(response: bytes, offset: int, limit: int) -> tuple[list[ZNode], int]:
    """Unpack up to `limit` znodes (-1 for all) of a multiRead response, and return them with the next offset."""
    nodes: list[ZNode] = []
    make = tuple.__new__  # Equivalent to the ZNode constructor, in half the time.
    end = len(response) - _RESULT_HEADER.size
    while offset <= end and len(nodes) != limit:
        kind, done, error, length = _RESULT_HEADER.unpack_from(response, offset)
        if done:
            break
        offset += _RESULT_HEADER.size
        if kind == GET_DATA:
            stop = offset + length if length > 0 else offset
            czxid, mzxid, ctime, mtime, version, pzxid = _STAT.unpack_from(response, stop)
            nodes.append(make(ZNode, (response[offset:stop], version, czxid, mzxid, 0, mtime, pzxid, ctime)))
            offset = stop + _STAT.size
        elif kind == -1:
            nodes.append(ZNode(b"", error=length or error))
        else:
            raise ValueError(f"unknown result type {kind} in a multiRead response")
    return nodes, offset


def decode_get_data(response: bytes) -> ZNode:
    """Decode a getData response into a `ZNode`."""
    (length,) = _INT.unpack_from(response, 0)
    stop = _INT.size + max(length, 0)
    czxid, mzxid, ctime, mtime, version, pzxid = _STAT.unpack_from(response, stop)
    return ZNode(response[_INT.size : stop], version, czxid, mzxid, 0, mtime, pzxid, ctime)


def build_multi_read_response(responses: Iterable[bytes | int]) -> bytes:
    """Combine single getData results (raw bytes or error codes) into one multiRead response."""
    parts: list[bytes] = []
    for response in responses:
        if isinstance(response, int):
            parts += (_HEADER.pack(-1, 0, response), _INT.pack(response))
        else:
            parts += (_DATA_RESULT_HEADER, response)
    parts.append(END)
    return b"".join(parts)


def decode_children(response: bytes, offset: int = _INT.size, most: int = -1) -> tuple[list[str], int]:
    """Decode up to `most` names of a getChildren response from `offset`, and return them with the next offset.

    The last name is followed only by the 68 bytes of the znode's stat.
    """
    names: list[str] = []
    end = len(response) - _STAT.size
    while offset < end and len(names) != most:
        (length,) = _INT.unpack_from(response, offset)
        offset += _INT.size
        names.append(response[offset : offset + length].decode(errors="replace"))
        offset += length
    return names, offset
