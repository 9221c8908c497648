"""A large response causes few wake-ups, and its last bytes always cause one."""

import asyncio
import socket
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from ktui.adapters.client.connections.frame_reader import FrameReader, ResponseFrame, wait_for_stream_end

SIZE = 6_000_000
FRAME = SIZE.to_bytes(4, "big") + bytes(SIZE)


class Reception:
    """The receiving end of a connection, and how many pieces it got."""

    def __init__(self) -> None:
        self.frames: asyncio.Queue[ResponseFrame] = asyncio.Queue()
        self.pieces = 0
        self.reader = asyncio.StreamReader()

    @asynccontextmanager
    async def connected(self) -> AsyncIterator[socket.socket]:
        """Yield the sending socket."""
        reception = self

        class Counting(FrameReader):
            def buffer_updated(self, nbytes: int) -> None:
                reception.pieces += 1
                super().buffer_updated(nbytes)

        closed = asyncio.get_running_loop().create_future()
        protocol = Counting(self.reader, closed, self.frames.put_nowait, lambda size: True)
        with socket.create_server(("127.0.0.1", 0)) as server:
            ours = socket.create_connection(server.getsockname())
            theirs, _ = server.accept()
        transport, _ = await asyncio.get_running_loop().create_connection(lambda: protocol, sock=ours)
        with theirs:
            yield theirs
            transport.abort()
            await closed


@pytest.mark.slow
async def test_large_response_sent_in_small_packets_is_received_in_few_socket_reads() -> None:
    reception = Reception()
    async with reception.connected() as theirs:

        def send() -> None:
            for at in range(0, len(FRAME), 1_000):
                theirs.sendall(FRAME[at : at + 1_000])
            theirs.sendall(b"\0\0\0\x02ab")

        sending = threading.Thread(target=send)
        sending.start()
        async with asyncio.timeout(30):
            assert len((await reception.frames.get()).take_bytes(0)) == SIZE
            assert (await reception.frames.get()).take_bytes(0) == b"ab"
        sending.join()
    assert reception.pieces < 100


async def test_disconnect_in_the_middle_of_a_large_response_is_reported_as_eof() -> None:
    reception = Reception()
    async with reception.connected() as theirs:
        theirs.sendall(FRAME[:100_000])
        theirs.shutdown(socket.SHUT_WR)
        async with asyncio.timeout(30):
            assert isinstance(await wait_for_stream_end(reception.reader), EOFError)
    assert reception.frames.empty()
