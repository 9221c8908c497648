"""The receiving side of a connection, which reads a large frame directly into its final buffer.

An asyncio stream appends each chunk to a buffer and then copies the frame out again. For several megabytes that
is five times the work, mostly to allocate and free memory.
"""

import asyncio
import fcntl
import socket
import sys
import termios
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from time import monotonic
from typing import Any, Final, cast

from ktui.adapters.client.connections.reasons import UnexpectedBytesError

_LENGTH_BYTES: Final = 4
"""The size of a frame's length prefix."""
_DEFAULT_BUFFER_BYTES: Final = 1 << 16
"""The size of the receive buffer while the frame length is unknown. Most responses are shorter."""
_STRAY_BYTES_WAIT_S: Final = 0.1
_EXCERPT_BYTES: Final = 64
_SLACK_BYTES: Final = 1 << 12
"""The spare capacity of a buffer, whose start advances each time a header is removed."""
_MAX_RECYCLED_BYTES: Final = 1 << 23
_MAX_OVERSIZE_FACTOR: Final = 2
"""The maximum ratio of a reused buffer's size to the response's size, since the rest is wasted."""
_recycled_buffers: Final[deque[bytearray]] = deque(maxlen=4)
_MAX_LOW_WATER_BYTES: Final = 1 << 23
_RCVBUF_DIVISOR: Final = 3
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

    def peek(self, count: int) -> bytes:
        """Return up to `count` bytes from the start of the frame's content, without consuming them."""
        return bytes(self._data[_LENGTH_BYTES : _LENGTH_BYTES + count])

    def take_bytes(self, skipped: int) -> bytes:
        """Consume the frame, and return a copy of its content after the first `skipped` bytes."""
        memory = self.take_buffer(skipped)
        data = bytes(memory)
        recycle_buffer(memory)
        return data

    def take_buffer(self, skipped: int) -> bytearray:
        """Consume the frame, and return its content after the first `skipped` bytes without copying.

        Pass the buffer to `recycle_buffer` once it is no longer used.
        """
        data = self._data
        self._data = bytearray()
        del data[: _LENGTH_BYTES + skipped]  # Python only advances the start; no bytes are moved.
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
        self._buffer = bytearray()
        """The received bytes of frames that are not delivered yet, followed by free space."""
        self._needed = _DEFAULT_BUFFER_BYTES
        """The required buffer size. A large buffer is taken only when more data arrives, so others can use it
        until then.
        """
        self._free = memoryview(self._buffer)
        self._received = 0
        """The number of bytes received into the buffer."""
        self._frame_started_at = 0.0
        """The time at which the first of those bytes arrived."""
        self._last_contact_at = 0.0
        self._unread = 0
        self._has_stray_bytes = False
        self._low_water: ReceiveLowWaterMark | None = None
        self._made: asyncio.BaseTransport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._low_water = ReceiveLowWaterMark(transport)
        self._made = transport

    def abort(self) -> None:
        """Drop the connection at once, if it has been made."""
        if self._made is not None:
            cast("asyncio.Transport", self._made).abort()

    @property
    def partial_bytes(self) -> int:
        """The number of bytes that are known to have arrived of an incomplete frame."""
        return self._received + self._unread

    def heard_at(self) -> float:
        """Return the time at which bytes were last seen, including those that wait below the low-water mark."""
        if self._low_water is not None and (unread := self._low_water.unread_bytes()) > self._unread:
            self._last_contact_at = monotonic()
            self._unread = unread
        return self._last_contact_at

    def get_buffer(self, sizehint: int) -> memoryview:
        """Return the free part of the receive buffer, growing it first if the current frame needs more."""
        if len(self._buffer) < self._needed:
            buffer = _acquire_buffer(self._needed)
            buffer[: self._received] = self._buffer[: self._received]
            self._buffer = buffer
        self._free = memoryview(self._buffer)[self._received :]
        return self._free

    def buffer_updated(self, nbytes: int) -> None:
        """Account for newly received bytes, and deliver any frames that are now complete."""
        self._free.release()  # The frame's receiver may need to resize the buffer.
        self._last_contact_at = monotonic()
        self._unread = 0
        if not self._received:
            self._frame_started_at = self._last_contact_at
        self._received += nbytes
        self._deliver_frames()
        if self._low_water is not None:
            self._low_water.wait_for(
                self._needed - self._received if self._needed > _DEFAULT_BUFFER_BYTES else 1
            )

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        if not self._closed_fut.done():
            self._closed_fut.set_result(None)

    def _deliver_frames(self) -> None:
        """Pass all complete frames to the callback, and keep the remaining bytes for the next one."""
        buffer = self._buffer
        at = 0
        needed = _DEFAULT_BUFFER_BYTES
        while self._received - at >= _LENGTH_BYTES and not self._has_stray_bytes:
            size = int.from_bytes(buffer[at : at + _LENGTH_BYTES], "big", signed=True)
            self._has_stray_bytes = not self._may_be_frame(size)
            end = at + _LENGTH_BYTES + size
            if self._has_stray_bytes or self._received < end:
                needed = max(needed, end - at)
                break
            self._on_frame(
                ResponseFrame(buffer if end - at == len(buffer) else buffer[at:end], self._frame_started_at)
            )
            at = end
            self._frame_started_at = monotonic()
        if self._has_stray_bytes:
            self._reader.feed_data(bytes(buffer[at : self._received]))
            at = self._received
        if at or needed > len(buffer):
            self._buffer = buffer[at : self._received]
            self._received = len(self._buffer)
            self._needed = needed if self._received else _DEFAULT_BUFFER_BYTES


def recycle_buffer(memory: bytes | bytearray) -> None:
    """Keep the buffer of a large response, so that a later response can be received into it."""
    if isinstance(memory, bytearray) and _DEFAULT_BUFFER_BYTES < len(memory) < _MAX_RECYCLED_BYTES:
        _recycled_buffers.append(memory)


def _acquire_buffer(size: int) -> bytearray:
    """Return a buffer of this size, reusing a recycled one if it fits.

    Reused memory is free, whereas new memory is mapped page by page and zeroed first.
    """
    if size <= _DEFAULT_BUFFER_BYTES:
        return bytearray(size)
    index_by_capacity = {_capacity(buffer): index for index, buffer in enumerate(_recycled_buffers)}
    fitting = [capacity for capacity in index_by_capacity if size <= capacity <= _MAX_OVERSIZE_FACTOR * size]
    if fitting:
        index = index_by_capacity[min(fitting)]
        buffer = _recycled_buffers[index]
        del _recycled_buffers[index]
        buffer += bytes(max(0, size - len(buffer)))
    else:
        buffer = bytearray(size + _SLACK_BYTES)
    del buffer[size:]
    return buffer


def _capacity(buffer: bytearray) -> int:
    """Return how many bytes the buffer can hold without reallocation. Its length is that of its last response."""
    return sys.getsizeof(buffer) - _SLACK_BYTES


async def wait_for_stream_end(reader: asyncio.StreamReader) -> Exception:
    """Wait until the connection ends or unsolicited bytes arrive, and return an exception that says which."""
    strays = b""
    try:
        strays = await reader.read(_EXCERPT_BYTES)
        if not strays:
            return EOFError()
        async with asyncio.timeout(_STRAY_BYTES_WAIT_S):
            strays += await reader.read(_EXCERPT_BYTES)
    except (OSError, TimeoutError) as error:
        if not strays:
            return error
    return UnexpectedBytesError(strays)


class ReceiveLowWaterMark:
    """A socket's SO_RCVLOWAT setting, so that a large response wakes the process once instead of hundreds of times.

    It does nothing where the system does not support it.
    """

    def __init__(self, transport: asyncio.BaseTransport) -> None:
        # TLS does not report how much it has already read from the socket, so the remaining size is unknown.
        is_plain = transport.get_extra_info("sslcontext") is None
        self._socket: Any = transport.get_extra_info("socket") if is_plain else None
        self._current = 1
        self._limit = 0
        """The upper limit for the mark, or 0 if it is not known yet."""

    def wait_for(self, count: int) -> None:
        """Set the mark for a response with at least `count` bytes still to come. Pass 1 if the size is unknown."""
        if self._socket is None or (count == 1 == self._current):
            return
        with suppress(OSError):
            if not self._limit:
                # Linux grows the receive buffer to fit the mark.
                self._set(_MAX_LOW_WATER_BYTES * _RCVBUF_DIVISOR)
                buffer = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
                self._limit = max(1, min(_MAX_LOW_WATER_BYTES, buffer // _RCVBUF_DIVISOR))
            wanted = min(count, self._limit)
            if wanted != self._current:
                self._set(wanted)
                self._current = wanted

    def unread_bytes(self) -> int:
        """Return the number of bytes that the mark holds back in the socket."""
        if self._current > 1:
            with suppress(OSError, ValueError):  # The socket may be closed.
                return int.from_bytes(fcntl.ioctl(self._socket, termios.FIONREAD, bytes(4)), sys.byteorder)
        return 0

    def _set(self, count: int) -> None:
        """Set SO_RCVLOWAT on the socket."""
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, count)
