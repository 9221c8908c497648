"""The receiving side of a connection, which reads a large frame directly into its final buffer.

An asyncio stream appends each chunk to a buffer and then copies the frame out again. For several megabytes that
is five times the work, mostly to allocate and free memory.
"""

from __future__ import annotations

import asyncio
import socket
import sys
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from time import monotonic
from typing import Any, Final

from ktui.adapters.client.connections.reasons import StrayBytes

_LENGTH: Final = 4
"""The size of a frame's length prefix."""
_ROOM: Final = 1 << 16
"""The size of the receive buffer while the frame length is unknown. Most responses are shorter."""
_STRAYS_WAIT_S: Final = 0.1
_EXCERPT: Final = 64
_SLACK: Final = 1 << 12
"""The spare capacity of a buffer, whose start advances each time a header is removed."""
_MOST_KEPT: Final = 1 << 23
_WIDEST: Final = 2
"""The maximum ratio of a reused buffer's size to the response's size, since the rest is wasted."""
_used: Final[deque[bytearray]] = deque(maxlen=4)
_MOST: Final = 1 << 23
_PART: Final = 3
"""The low-water mark is at most the socket's receive buffer divided by this.

Packets take more space than their payload, and data that does not fit would never arrive.
"""


class ResponseFrame:
    """One raw response frame, including its length prefix. Its content can be taken only once."""

    __slots__ = ("_data", "came_at")

    def __init__(self, data: bytearray, came_at: float = 0.0) -> None:
        """Take ownership of `data`, which holds the length prefix and the whole frame."""
        self._data = data
        self.came_at = came_at
        """The `time.monotonic()` at which the first bytes arrived."""

    def start(self, count: int) -> bytes:
        """Return up to `count` bytes from the start of the frame's content, without consuming them."""
        return bytes(self._data[_LENGTH : _LENGTH + count])

    def after(self, skipped: int) -> bytes:
        """Consume the frame, and return a copy of its content after the first `skipped` bytes."""
        memory = self.memory_after(skipped)
        data = bytes(memory)
        give_back(memory)
        return data

    def memory_after(self, skipped: int) -> bytearray:
        """Consume the frame, and return its content after the first `skipped` bytes without copying.

        Pass the buffer to `give_back` once it is no longer used.
        """
        data, self._data = self._data, bytearray()
        del data[: _LENGTH + skipped]  # Python only advances the start; no bytes are moved.
        return data


class FrameReader(asyncio.StreamReaderProtocol, asyncio.BufferedProtocol):
    """An asyncio protocol that passes each complete frame to a callback.

    Bytes that do not start a frame go to the stream reader, as does the end of the stream.
    """

    def __init__(
        self,
        reader: asyncio.StreamReader,
        closed: asyncio.Future[None],
        on_frame: Callable[[ResponseFrame], None],
        may_be_frame: Callable[[int], bool],
    ) -> None:
        """`may_be_frame` is called with a frame's declared length, and returns whether that is plausible."""
        super().__init__(reader, loop=closed.get_loop())
        self._reader = reader
        self._closed_fut = closed
        self._on_frame = on_frame
        self._may_be_frame = may_be_frame
        self._room = bytearray()
        """The received bytes of frames that are not delivered yet, followed by free space."""
        self._needed = _ROOM
        """The required buffer size. A large buffer is taken only when more data arrives, so others can use it
        until then.
        """
        self._free = memoryview(self._room)
        self._held = 0
        """The number of bytes received into the buffer."""
        self._came_at = 0.0
        """The time at which the first of those bytes arrived."""
        self._is_strange = False
        self._mark: WakeMark | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._mark = WakeMark(transport)

    def get_buffer(self, sizehint: int) -> memoryview:
        """Return the free part of the receive buffer, growing it first if the current frame needs more."""
        if len(self._room) < self._needed:
            room = _room_of(self._needed)
            room[: self._held] = self._room[: self._held]
            self._room = room
        self._free = memoryview(self._room)[self._held :]
        return self._free

    def buffer_updated(self, nbytes: int) -> None:
        """Account for newly received bytes, and deliver any frames that are now complete."""
        self._free.release()  # The frame's receiver may need to resize the buffer.
        if not self._held:
            self._came_at = monotonic()
        self._held += nbytes
        self._give_out()
        if self._mark is not None:
            self._mark.wait_for(self._needed - self._held if self._needed > _ROOM else 1)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if not self._closed_fut.done():
            self._closed_fut.set_result(None)

    def _give_out(self) -> None:
        """Pass all complete frames to the callback, and keep the remaining bytes for the next one."""
        room, at, needed = self._room, 0, _ROOM
        while self._held - at >= _LENGTH and not self._is_strange:
            size = int.from_bytes(room[at : at + _LENGTH], "big", signed=True)
            self._is_strange = not self._may_be_frame(size)
            end = at + _LENGTH + size
            if self._is_strange or self._held < end:
                needed = max(needed, end - at)
                break
            self._on_frame(ResponseFrame(room if end - at == len(room) else room[at:end], self._came_at))
            at, self._came_at = end, monotonic()
        if self._is_strange:
            self._reader.feed_data(bytes(room[at : self._held]))
            at = self._held
        if at or needed > len(room):
            self._room = room[at : self._held]
            self._held = len(self._room)
            self._needed = needed if self._held else _ROOM


def give_back(memory: bytes | bytearray) -> None:
    """Keep the buffer of a large response, so that a later response can be received into it."""
    if isinstance(memory, bytearray) and _ROOM < len(memory) < _MOST_KEPT:
        _used.append(memory)


def _room_of(size: int) -> bytearray:
    """Return a buffer of this size, reusing a recycled one if it fits.

    Reused memory is free, whereas new memory is mapped page by page and zeroed first.
    """
    if size <= _ROOM:
        return bytearray(size)
    places = {_capacity(room): at for at, room in enumerate(_used)}
    fitting = [capacity for capacity in places if size <= capacity <= _WIDEST * size]
    if fitting:
        at = places[min(fitting)]
        room = _used[at]
        del _used[at]
        room += bytes(max(0, size - len(room)))
    else:
        room = bytearray(size + _SLACK)
    del room[size:]
    return room


def _capacity(room: bytearray) -> int:
    """Return how many bytes the buffer can hold without reallocation. Its length is that of its last response."""
    return sys.getsizeof(room) - _SLACK


async def end_of(reader: asyncio.StreamReader) -> Exception:
    """Wait until the connection ends or unsolicited bytes arrive, and return an exception that says which."""
    strays = b""
    try:
        strays = await reader.read(_EXCERPT)
        if not strays:
            return EOFError()
        async with asyncio.timeout(_STRAYS_WAIT_S):
            strays += await reader.read(_EXCERPT)
    except (OSError, TimeoutError) as error:
        if not strays:
            return error
    return StrayBytes(strays)


class WakeMark:
    """A socket's SO_RCVLOWAT setting, so that a large response wakes the process once instead of hundreds of times.

    It does nothing where the system does not support it.
    """

    def __init__(self, transport: asyncio.BaseTransport) -> None:
        # TLS does not report how much it has already read from the socket, so the remaining size is unknown.
        is_plain = transport.get_extra_info("sslcontext") is None
        self._socket: Any = transport.get_extra_info("socket") if is_plain else None
        self._now = 1
        self._most = 0
        """The upper limit for the mark, or 0 if it is not known yet."""

    def wait_for(self, count: int) -> None:
        """Set the mark for a response with at least `count` bytes still to come. Pass 1 if the size is unknown."""
        if self._socket is None or (count == 1 == self._now):
            return
        with suppress(OSError):
            if not self._most:
                self._set(_MOST * _PART)  # Linux grows the receive buffer to fit the mark.
                room = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
                self._most = max(1, min(_MOST, room // _PART))
            wanted = min(count, self._most)
            if wanted != self._now:
                self._set(wanted)
                self._now = wanted

    def _set(self, count: int) -> None:
        """Set SO_RCVLOWAT on the socket."""
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, count)
