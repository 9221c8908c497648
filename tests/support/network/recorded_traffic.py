"""A proxy that records a program's requests, so that a benchmark can replay them and discard the responses."""

import contextlib
import socket
import threading
import time
import zlib
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from tests.support.network.proxies import Socks

PART: Final = 1 << 20
LARGE: Final = 10_000
"""The smallest response that is replayed. Smaller ones are handshakes or long polls."""
VOLATILE_BYTES: Final = 2_048
"""The number of bytes at each end of a response that are not compared.

They contain the server's current position, the brokers in any order, or a randomly chosen controller.
"""


@dataclass(frozen=True)
class RecordedResponse:
    """The length and checksum of a recorded response."""

    size: int
    checksum: int

    @classmethod
    def of(cls, answer: bytes) -> RecordedResponse:
        return cls(len(answer), _checksum(answer, len(answer)))

    def is_in(self, answer: bytes) -> bool:
        """Return whether this response has the same content. A log may have grown since the recording."""
        return len(answer) >= self.size and _checksum(answer, self.size) == self.checksum


def _checksum(answer: bytes, size: int) -> int:
    return zlib.crc32(memoryview(answer)[VOLATILE_BYTES : max(VOLATILE_BYTES, size - VOLATILE_BYTES)])


@dataclass
class Conversation:
    """The frames of one connection. Kafka and ZooKeeper both prefix each frame with its length."""

    address: tuple[str, int]
    questions: list[bytes] = field(default_factory=list)
    answers: list[RecordedResponse] = field(default_factory=list)
    """The responses, in the order of the requests."""

    @property
    def is_large(self) -> bool:
        return any(answer.size >= LARGE for answer in self.answers)

    def _kept(self) -> list[tuple[bytes, RecordedResponse]]:
        """Return the handshake, and the requests that had a large response."""
        exchanges = list(zip(self.questions, self.answers, strict=False))
        return [*exchanges[:1], *(each for each in exchanges[1:] if each[1].size >= LARGE)]

    def check(self) -> None:
        """Replay the requests in order. Raises ConnectionError if a response differs from the recording."""
        with socket.create_connection(self.address, 60) as connection, connection.makefile("rb") as stream:
            for question, noted in self._kept():
                connection.sendall(question)
                again = stream.read(int.from_bytes(stream.read(4), "big"))
                if not noted.is_in(again):
                    raise ConnectionError(f"of {noted.size:,} bytes that were noted others came again")

    def replay_requests(self, *, at_once: int = 8) -> int:
        """Replay the requests without checking the responses, and return the number of bytes received."""
        waiting = deque(question for question, _ in self._kept())
        total = 0
        under_way = 0
        room = bytearray(PART)
        with socket.create_connection(self.address, 60) as connection:
            greeting = True
            while waiting or under_way:
                while waiting and under_way < (1 if greeting else at_once):
                    connection.sendall(waiting.popleft())
                    under_way += 1
                left = size = int.from_bytes(connection.recv(4, socket.MSG_WAITALL), "big")
                while left:
                    came = connection.recv_into(room, min(left, PART))
                    if not came:
                        raise ConnectionError("the server closed the connection")
                    left -= came
                total = total + size
                under_way = under_way - 1
                greeting = False
        return total


class RecordingProxy(Socks):
    """A SOCKS5 proxy that records every connection."""

    def __init__(self) -> None:
        self.conversations: list[Conversation] = []
        self.is_checked = False
        super().__init__()

    def join(self, client: socket.socket, server: socket.socket | None) -> None:
        if server is None:
            client.close()
            return
        conversation = Conversation(server.getpeername()[:2])
        self.conversations.append(conversation)
        self.start_thread(self._record_requests, client, server, conversation)
        for frame in _frames(server, client):
            conversation.answers.append(RecordedResponse.of(frame[4:]))

    @staticmethod
    def _record_requests(client: socket.socket, server: socket.socket, conversation: Conversation) -> None:
        conversation.questions.extend(_frames(client, server))

    def time_replay(self) -> tuple[float, int]:
        """Replay all connections concurrently without the proxy, and return the seconds taken and the bytes received.

        The first call also checks that the responses match the recording.
        """
        large = [one for one in self.conversations if one.is_large]
        for one in large if not self.is_checked else ():
            one.check()
        self.is_checked = True
        received: list[int] = []

        def ask(conversation: Conversation) -> None:
            received.append(conversation.replay_requests())

        threads = [threading.Thread(target=ask, args=(one,)) for one in large]
        began = time.monotonic()
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if len(received) != len(large):
            raise ConnectionError("a server did not answer the same questions again")
        return time.monotonic() - began, sum(received)


def _frames(source: socket.socket, sink: socket.socket) -> Iterator[bytes]:
    """Yield each complete frame before forwarding it, so that it is recorded by the time it arrives."""
    held = bytearray()
    with contextlib.suppress(OSError):
        while data := source.recv(PART):
            held += data
            while len(held) >= 4 and len(held) >= (size := 4 + int.from_bytes(held[:4], "big")):
                yield bytes(held[:size])
                del held[:size]
            sink.sendall(data)
    for end in (source, sink):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
