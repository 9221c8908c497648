"""Frames are reassembled however the byte stream is split."""

import asyncio

import pytest

from ktui.adapters.client.connections.frame_reader import FrameReader, ResponseFrame, recycle_buffer

BODIES = (b"\0\0\0\x07first", b"\0\0\0\x08" + bytes(range(256)) * 3, b"\0\0\0\x09", b"\0\0\0\x0aend")


class Reception:
    """A frame reader that accepts frames of up to `most` bytes."""

    def __init__(self, most: int = 1_000) -> None:
        self.reader = asyncio.StreamReader()
        self.frames: list[ResponseFrame] = []
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.intake = FrameReader(
            self.reader, self.closed, self.frames.append, lambda size: 4 <= size <= most
        )

    def receive(self, data: bytes, piece: int) -> None:
        """Deliver the data as a transport does, in pieces of at most `piece` bytes."""
        while data:
            buffer = self.intake.get_buffer(-1)
            count = min(piece, len(buffer), len(data))
            buffer[:count] = data[:count]
            data = data[count:]
            self.intake.buffer_updated(count)


def framed(*bodies: bytes) -> bytes:
    return b"".join(len(body).to_bytes(4, "big") + body for body in bodies)


@pytest.mark.parametrize("piece", [1, 2, 3, 5, 64, 771, 5_000])
async def test_response_frames_are_reassembled_from_pieces_of_any_size(piece: int) -> None:
    reception = Reception()
    reception.receive(framed(*BODIES), piece)
    assert [frame.peek(4) for frame in reception.frames] == [body[:4] for body in BODIES]
    assert [frame.peek(10) for frame in reception.frames] == [body[:10] for body in BODIES]
    assert [frame.take_bytes(0) for frame in reception.frames] == list(BODIES)
    reception.frames.clear()
    reception.receive(framed(*BODIES), piece)
    assert [frame.take_bytes(5) for frame in reception.frames] == [body[5:] for body in BODIES]


@pytest.mark.parametrize("piece", [1_000, 65_536, 1 << 20])
async def test_large_response_frames_reuse_recycled_buffers(piece: int) -> None:
    bodies = [
        bytes([number]) * size for number, size in enumerate((300_000, 299_990, 300_005, 70_000, 400_000))
    ]
    reception = Reception(most=1 << 20)
    taken = []
    for body in bodies:
        reception.receive(framed(body), piece)
        memory = reception.frames.pop().take_buffer(10)
        assert memory == body[10:]
        taken.append(id(memory))
        recycle_buffer(memory)
    assert taken[0] == taken[1] == taken[2]


async def test_response_frames_after_a_large_frame_are_intact() -> None:
    bodies = [b"a" * 200_000, b"b" * 50, b"c" * 100_000, b"d" * 65_532, b"e" * 7]
    reception = Reception(most=1 << 20)
    reception.receive(framed(*bodies), 1 << 20)
    assert [bytes(frame.take_buffer(0)) for frame in reception.frames] == bodies


@pytest.mark.parametrize("piece", [1, 7, 100])
async def test_frame_reader_passes_trailing_non_kafka_bytes_through_unparsed(piece: int) -> None:
    reception = Reception()
    reception.receive(framed(BODIES[0]) + b"HTTP/1.1 400 Bad Request", piece)
    reception.reader.feed_eof()
    assert len(reception.frames) == 1
    assert await reception.reader.read() == b"HTTP/1.1 400 Bad Request"


async def test_lost_connection_discards_a_partial_frame_and_signals_eof() -> None:
    reception = Reception()
    reception.receive(framed(BODIES[1])[:-1], 50)
    reception.intake.connection_lost(None)
    assert reception.frames == []
    assert await reception.reader.read() == b""
    assert reception.closed.done()
