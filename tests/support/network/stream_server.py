"""The base of every stub that runs on an event loop.

Closing an `asyncio.Server` stops only its listener, and leaves its connections and their tasks running.
"""

import asyncio
import ssl
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any, Self

from ktui.adapters.common.addresses import Address

type Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Coroutine[Any, Any, None]]


class StreamServer:
    """Accepts connections on a loopback port, runs `serve` in a task for each, and closes it when that ends."""

    def __init__(self, serve: Serve, tls: ssl.SSLContext | None = None) -> None:
        self._serve = serve
        self._tls = tls
        self._tasks: dict[asyncio.Task[None], asyncio.StreamWriter] = {}

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.stop()

    @property
    def writers(self) -> list[asyncio.StreamWriter]:
        """Return the connections that are being served."""
        return list(self._tasks.values())

    async def start(self, port: int = 0) -> None:
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", port, ssl=self._tls)
        self.address = Address(*self._server.sockets[0].getsockname())

    def disconnect_clients(self) -> None:
        """Break every connection, even in the middle of a TLS handshake, and keep listening."""
        self._server.abort_clients()

    async def reset(self) -> None:
        """Break every connection and end its task, but keep listening."""
        self.disconnect_clients()
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks)
        await asyncio.sleep(0)  # A transport closes its socket in the loop's next iteration.

    async def stop(self) -> None:
        """Stop listening, break every connection and end its task."""
        for listener in self._server.sockets:
            self._server.get_loop().remove_reader(listener.fileno())
        # A socket that was just accepted gets its transport in the next iteration, unless the server is closed.
        await asyncio.sleep(0)
        self._server.close()
        self.disconnect_clients()
        await self._server.wait_closed()
        await self.reset()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._serve(reader, writer))
        self._tasks[task] = writer
        task.add_done_callback(self._finish)

    def _finish(self, task: asyncio.Task[None]) -> None:
        """Close the connection. A bug in `serve` reaches the loop's exception handler, which fails the test."""
        self._tasks.pop(task).close()
        with suppress(asyncio.CancelledError, OSError, EOFError):
            task.result()
