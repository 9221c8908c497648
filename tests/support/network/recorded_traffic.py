"""What a program asks its servers, noted by a proxy, so that the same can be asked again and thrown away."""

from __future__ import annotations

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
"""Bytes from which an answer counts: others are greetings, or wait for something to happen."""
MOVES_ON: Final = 2_048
"""Bytes at the start and at the end of an answer that are not compared.

They tell how far the server is by now, or of brokers in any order, one of them by chance as the controller.
"""


@dataclass(frozen=True)
class NotedAnswer:
    """How long an answer was, and a checksum of what was in it."""

    size: int
    checksum: int

    @classmethod
    def of(cls, answer: bytes) -> NotedAnswer:
        return cls(len(answer), _checksum(answer, len(answer)))

    def is_in(self, answer: bytes) -> bool:
        """Whether this one tells the same; a log may have grown since."""
        return len(answer) >= self.size and _checksum(answer, self.size) == self.checksum


def _checksum(answer: bytes, size: int) -> int:
    return zlib.crc32(memoryview(answer)[MOVES_ON : max(MOVES_ON, size - MOVES_ON)])


@dataclass
class Conversation:
    """The frames of one connection; Kafka and ZooKeeper both write their length before them."""

    address: tuple[str, int]
    questions: list[bytes] = field(default_factory=list)
    answers: list[NotedAnswer] = field(default_factory=list)
    """In the order of the questions."""

    @property
    def is_large(self) -> bool:
        return any(answer.size >= LARGE for answer in self.answers)

    def _kept(self) -> list[tuple[bytes, NotedAnswer]]:
        """The greeting, and the questions with a large answer."""
        exchanges = list(zip(self.questions, self.answers, strict=False))
        return [*exchanges[:1], *(each for each in exchanges[1:] if each[1].size >= LARGE)]

    def check(self) -> None:
        """Ask one after the other; ConnectionError when something else comes than what was noted."""
        with socket.create_connection(self.address, 60) as connection, connection.makefile("rb") as stream:
            for question, noted in self._kept():
                connection.sendall(question)
                again = stream.read(int.from_bytes(stream.read(4), "big"))
                if not noted.is_in(again):
                    raise ConnectionError(f"of {noted.size:,} bytes that were noted others came again")

    def ask_again(self, *, at_once: int = 8) -> int:
        """The same without a look at them; returns how many bytes came."""
        waiting, total, under_way = deque(question for question, _ in self._kept()), 0, 0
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
                total, under_way, greeting = total + size, under_way - 1, False
        return total


class NotingProxy(Socks):
    """SOCKS5 that notes every conversation."""

    def __init__(self) -> None:
        self.conversations: list[Conversation] = []
        self._is_checked = False
        super().__init__()

    def _join(self, client: socket.socket, server: socket.socket | None) -> None:
        if server is None:
            client.close()
            return
        self._held.append(server)
        conversation = Conversation(server.getpeername()[:2])
        self.conversations.append(conversation)
        threading.Thread(
            target=self._note_questions, args=(client, server, conversation), daemon=True
        ).start()
        for frame in _frames(server, client):
            conversation.answers.append(NotedAnswer.of(frame[4:]))

    @staticmethod
    def _note_questions(client: socket.socket, server: socket.socket, conversation: Conversation) -> None:
        conversation.questions.extend(_frames(client, server))

    def seconds_to_ask_again(self) -> tuple[float, int]:
        """All conversations at once, straight to the servers; and how many bytes came.

        The first time it is seen to that they are those that were noted.
        """
        large = [one for one in self.conversations if one.is_large]
        for one in large if not self._is_checked else ():
            one.check()
        self._is_checked = True
        received: list[int] = []

        def ask(conversation: Conversation) -> None:
            received.append(conversation.ask_again())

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
    """Give each whole frame, and hand on what came: whoever gets it finds it noted."""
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
