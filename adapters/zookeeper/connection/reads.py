"""The read operations of a session, built on single requests and raw responses."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.errors import AuthorizationError, NoResponseError, NotSupportedError
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.protocol import SessionState
from ktui.adapters.zookeeper.connection.wire import (
    NO_AUTH,
    NO_NODE,
    AddWatch,
    MultiRead,
    ZNode,
    build_multi_read_response,
    decode_children,
    decode_get_data,
)

MAX_SINGLE_READS_IN_FLIGHT: Final = 100
"""The limit of concurrent reads on servers without multiRead. A server allows 1,000 across all clients."""
DECODE_BATCH_SIZE: Final = 10_000


class ZNodeReader(ABC):
    """A base class that implements a session's read operations on top of abstract request methods.

    The request methods take full paths and return futures of raw bytes, or of None if the znode does not exist.
    """

    def __init__(self, ensemble: Ensemble) -> None:
        self._ensemble = ensemble
        self._has_multi_read = False
        """Whether the server is version 3.6 or later, and so supports multiRead and addWatch, which kazoo lacks."""
        self._was_unsupported = False
        """Whether a server has ended the session because it does not support multiRead or addWatch."""
        self.state = SessionState.CONNECTING

    @abstractmethod
    def _request_data(self, path: str, *, watch: bool) -> asyncio.Future[bytes | None]:
        """Send a getData request and return a future of the raw response."""

    @abstractmethod
    def _request_children(self, path: str, *, watch: bool) -> asyncio.Future[bytes | None]:
        """Send a getChildren request and return a future of the raw response."""

    @abstractmethod
    def _request_exists(self, path: str, *, watch: bool) -> asyncio.Future[object | None]:
        """Send an exists request and return a future that gives None if the znode does not exist."""

    @abstractmethod
    def _request_extended(self, request: MultiRead | AddWatch) -> asyncio.Future[bytes | None]:
        """Send a multiRead or addWatch request and return a future of the raw response."""

    async def get(self, path: str, *, watch: bool = False) -> ZNode | None:
        """Return a znode, or None if it does not exist (a watch then fires on its creation).

        Raises AuthorizationError or NoResponseError.
        """
        self._require_connection()
        full_path = self._ensemble.path(path)
        while True:
            response = await self._request_data(full_path, watch=watch)
            if response is not None:
                return decode_get_data(response)
            if not watch or await self._request_exists(full_path, watch=True) is None:
                return None

    async def read_ensemble_config(self) -> bytes:
        """Return the list of servers, which lies outside any chroot. It is empty before ZooKeeper 3.5."""
        self._require_connection()
        response = await self._request_data("/zookeeper/config", watch=False)
        return b"" if response is None else decode_get_data(response).data or b""

    async def children(self, path: str, *, watch: bool = False) -> list[str] | None:
        """Return the names of a znode's children, or None if it does not exist.

        Raises AuthorizationError or NoResponseError.
        """
        self._require_connection()
        full_path = self._ensemble.path(path)
        while True:
            response = await self._request_children(full_path, watch=watch)
            if response is not None:
                return await _decode_child_names(response)
            if not watch or await self._request_exists(full_path, watch=True) is None:
                return None

    async def read_many(self, paths: Sequence[str]) -> bytes:
        """Read many znodes and return them as a raw multiRead response, even if the server lacks multiRead.

        Raises NoResponseError.
        """
        self._require_connection()
        if not paths:
            return build_multi_read_response(())
        if not self._has_multi_read:
            return await self._read_individually(paths)
        return await self._send_if_supported(MultiRead(paths, self._ensemble.chroot))

    async def watch_tree(self, path: str) -> bool:
        """Set a persistent recursive watch on `path`. Return False if the server cannot. Raises NoResponseError."""
        self._require_connection()
        if not self._has_multi_read:
            return False
        await self._send_if_supported(AddWatch(self._ensemble.path(path)))
        return True

    async def _send_if_supported(self, request: MultiRead | AddWatch) -> bytes:
        """Send a request that needs ZooKeeper 3.6, and return the raw response.

        If the server rejects it as unsupported, switch to single reads and raise NoResponseError.
        """
        try:
            return await self._request_extended(request) or b""
        except NotSupportedError:
            self._has_multi_read = False
            self._was_unsupported = True
            raise NoResponseError(
                "ZooKeeper is older than 3.6, so znodes will be read one at a time"
            ) from None

    async def _read_individually(self, paths: Sequence[str]) -> bytes:
        """Read znodes with one getData request each, and combine the results into a multiRead response."""
        responses: list[bytes | int] = []
        for start in range(0, len(paths), MAX_SINGLE_READS_IN_FLIGHT):
            window = paths[start : start + MAX_SINGLE_READS_IN_FLIGHT]
            responses += await asyncio.gather(*(self._read_single(path) for path in window))
        return build_multi_read_response(responses)

    async def _read_single(self, path: str) -> bytes | int:
        """Return the raw getData response for a znode, or the error code NO_NODE or NO_AUTH."""
        try:
            response = await self._request_data(self._ensemble.path(path), watch=False)
        except AuthorizationError:
            return NO_AUTH
        return NO_NODE if response is None else response

    def _require_connection(self) -> None:
        """Raise NoResponseError unless the session is connected."""
        if self.state is not SessionState.CONNECTED:
            raise NoResponseError("not connected to ZooKeeper")


async def _decode_child_names(response: bytes) -> list[str]:
    """Decode the names in a getChildren response, yielding to the event loop between batches."""
    names, offset = decode_children(response, most=DECODE_BATCH_SIZE)
    batch = names
    while len(batch) == DECODE_BATCH_SIZE:
        await asyncio.sleep(0)
        batch, offset = decode_children(response, offset, DECODE_BATCH_SIZE)
        names = names + batch
    return names
