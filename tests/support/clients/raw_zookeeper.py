"""A ZooKeeper client that writes over a plain blocking socket, only for servers that tests start."""

import json
import socket
import struct
from collections.abc import Iterable, Sequence
from itertools import islice
from types import TracebackType
from typing import Final, Self

CREATE = 1
MULTI = 14
ANYONE: Final = struct.pack("!ii", 1, 31) + struct.pack("!i5si6s", 5, b"world", 6, b"anyone")
SESSION_MS: Final = 30_000
NODES_A_MULTI: Final = 1_000
PERSISTENT: Final = struct.pack("!i", 0)


class RawZooKeeper:
    """A ZooKeeper session."""

    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), 30)
        self._reader = self._socket.makefile("rb")
        self._xid = 0
        self._sent: list[int] = []
        hello = struct.pack("!iqiqi16s", 0, 0, SESSION_MS, 0, 16, bytes(16))
        self._socket.sendall(_framed(hello))
        self._frame()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._socket.close()

    def create(self, nodes: Iterable[tuple[str, bytes]]) -> None:
        """Create znodes in batched transactions. Parents must come first."""
        ahead = iter(nodes)
        while some := list(islice(ahead, NODES_A_MULTI)):
            self.run(
                [
                    transaction(
                        CREATE, [_text(path) + _buffer(data) + ANYONE + PERSISTENT for path, data in some]
                    )
                ]
            )

    def run(self, transactions: Iterable[bytes]) -> None:
        """Send the transactions and wait for all responses."""
        for body in transactions:
            self._send(MULTI, body)
        while self._sent:
            self._receive()

    def _send(self, opcode: int, body: bytes) -> None:
        self._xid += 1
        self._sent.append(self._xid)
        self._socket.sendall(_framed(struct.pack("!ii", self._xid, opcode) + body))

    def _receive(self) -> None:
        xid, _, error = struct.unpack_from("!iqi", self._frame())
        if xid != self._sent.pop(0) or error:
            raise AssertionError(f"ZooKeeper answered {xid} with the error {error}")

    def _frame(self) -> bytes:
        (length,) = struct.unpack("!i", self._reader.read(4))
        return self._reader.read(int(length))


def transaction(opcode: int, operations: Iterable[bytes]) -> bytes:
    """Encode a multi request whose operations all have this opcode."""
    head = struct.pack("!iBi", opcode, 0, -1)
    return b"".join([*(head + operation for operation in operations), struct.pack("!iBi", -1, 1, -1)])


def state(leader: int, isr: Sequence[int], epoch: int) -> bytes:
    """Encode a partition's state as a controller does."""
    held = {"controller_epoch": 1, "leader": leader, "version": 1, "leader_epoch": epoch, "isr": list(isr)}
    return json.dumps(held, separators=(",", ":")).encode()


def replicas_of(topic: int, partition: int, brokers: int = 30) -> list[int]:
    first = topic * 7 + partition
    return [1 + (first + step) % brokers for step in range(3)]


def topic_name(number: int) -> str:
    return f"topic-{number:05}"


def state_path(topic: int, partition: int) -> str:
    return f"/brokers/topics/{topic_name(topic)}/partitions/{partition}/state"


def _framed(body: bytes) -> bytes:
    return struct.pack("!i", len(body)) + body


def _text(text: str) -> bytes:
    return _buffer(text.encode())


def _buffer(data: bytes) -> bytes:
    return struct.pack("!i", len(data)) + data
