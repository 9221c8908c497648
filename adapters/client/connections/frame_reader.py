"""The receiving side of a connection: a large frame is received into the memory that it stays in.

A stream of asyncio puts every piece behind the others, and the frame is cut out of them again: of some megabytes that
is five times the work, most of it for memory that the system has to give and take back.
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
"""Bytes in front of a frame that say how long it is."""
_ROOM: Final = 1 << 16
"""Bytes that are received at once while it is not known how much comes; most answers are shorter."""
_STRAYS_WAIT_S: Final = 0.1
_EXCERPT: Final = 64
_SLACK: Final = 1 << 12
"""Bytes of a `bytearray` that are left over: its beginning moves on each time when a header is cut off."""
_MOST_KEPT: Final = 1 << 23
_WIDEST: Final = 2
"""The memory that receives a response may be this many times its size: what is left over is wasted."""
_used: Final[deque[bytearray]] = deque(maxlen=4)
_MOST: Final = 1 << 23
_PART: Final = 3
"""Of the room that the system has for what came, one in this many parts at most is waited for: packets take more room
than what is in them, and what does not fit would never come."""


class ResponseFrame:
    """One answer as it arrived. Its content can be taken once."""

    __slots__ = ("_data", "came_at")

    def __init__(self, data: bytearray, came_at: float = 0.0) -> None:
        """`data`: its length and all of it; nobody else has that."""
        self._data = data
        self.came_at = came_at
        """`time.monotonic()` of its first piece."""

    def start(self, count: int) -> bytes:
        """This many bytes from its beginning, fewer where there are not that many."""
        return bytes(self._data[_LENGTH : _LENGTH + count])

    def after(self, skipped: int) -> bytes:
        """All that comes behind this many bytes."""
        memory = self.memory_after(skipped)
        data = bytes(memory)
        give_back(memory)
        return data

    def memory_after(self, skipped: int) -> bytearray:
        """The same without a copy; to be given back when nobody looks at it any more."""
        data, self._data = self._data, bytearray()
        del data[: _LENGTH + skipped]  # Python moves the beginning, and no byte.
        return data


class FrameReader(asyncio.StreamReaderProtocol, asyncio.BufferedProtocol):
    """Whole frames are given out when they are there. Bytes that begin none go to the reader, as does the end."""

    def __init__(
        self,
        reader: asyncio.StreamReader,
        closed: asyncio.Future[None],
        on_frame: Callable[[ResponseFrame], None],
        may_be_frame: Callable[[int], bool],
    ) -> None:
        """`may_be_frame` is asked with the length that a frame claims to have."""
        super().__init__(reader, loop=closed.get_loop())
        self._reader = reader
        self._closed_fut = closed
        self._on_frame = on_frame
        self._may_be_frame = may_be_frame
        self._room = bytearray()
        """What came of the frames that are not given out yet, and room for more."""
        self._needed = _ROOM
        """Bytes of room for them. A large one is made when more comes: until then others are received into it."""
        self._free = memoryview(self._room)
        self._held = 0
        """Bytes that came."""
        self._came_at = 0.0
        """When the first of them came."""
        self._is_strange = False
        self._mark: WakeMark | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._mark = WakeMark(transport)

    def get_buffer(self, sizehint: int) -> memoryview:
        if len(self._room) < self._needed:
            room = _room_of(self._needed)
            room[: self._held] = self._room[: self._held]
            self._room = room
        self._free = memoryview(self._room)[self._held :]
        return self._free

    def buffer_updated(self, nbytes: int) -> None:
        self._free.release()  # Who gets the frame may want to make it shorter.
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
    """Take back the memory of a large response, to receive another one into it."""
    if isinstance(memory, bytearray) and _ROOM < len(memory) < _MOST_KEPT:
        _used.append(memory)


def _room_of(size: int) -> bytearray:
    """Reused memory costs nothing; new memory comes page by page, and is cleared first."""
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
    """Bytes that it can have without being moved; its length is that of the last response in it."""
    return sys.getsizeof(room) - _SLACK


async def end_of(reader: asyncio.StreamReader) -> Exception:
    """Waits until the connection ends, or bytes come that belong to no response; what it was."""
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


# How much of a large response must be there before the system wakes the program: once in place of hundreds of times.
class WakeMark:
    """Of one connection; does nothing where the system cannot do it."""

    def __init__(self, transport: asyncio.BaseTransport) -> None:
        # What TLS has taken from the socket already is not told, so it is not known how much is still to come there.
        is_plain = transport.get_extra_info("sslcontext") is None
        self._socket: Any = transport.get_extra_info("socket") if is_plain else None
        self._now = 1
        self._most = 0
        """0: not known yet."""

    def wait_for(self, count: int) -> None:
        """At least this many bytes are still to come of a response; 1: nobody knows."""
        if self._socket is None or (count == 1 == self._now):
            return
        with suppress(OSError):
            if not self._most:
                self._set(_MOST * _PART)  # Linux makes room for as much as it is to wait for.
                room = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
                self._most = max(1, min(_MOST, room // _PART))
            wanted = min(count, self._most)
            if wanted != self._now:
                self._set(wanted)
                self._now = wanted

    def _set(self, count: int) -> None:
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, count)
