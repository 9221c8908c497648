"""The interface of a read-only ZooKeeper session."""

from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import Protocol

from ktui.adapters.common.errors import ConnectError
from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.connection.wire import ZNode
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig


class SessionState(StrEnum):
    """The lifecycle state of a ZooKeeper session."""

    CONNECTING = "connecting"
    """The session has not connected yet. Its `failure` holds the error so far, if any."""
    CONNECTED = "connected"
    SUSPENDED = "suspended"
    """The connection broke, and all watches are lost. The same session may resume."""
    LOST = "lost"
    """The session expired, and a new one is being created automatically."""
    ENDED = "ended"
    """The session has ended permanently: it was closed, or authentication failed."""


class ZkSession(Protocol):
    """A read-only ZooKeeper session. Every read raises `NoResponseError` if there is no connection or it breaks.

    Watches set by `get` and `children` fire once. A watch set by `watch_tree` is persistent and reports every
    change. All watches are lost after SUSPENDED and LOST.
    """

    @property
    def state(self) -> SessionState: ...

    @property
    def failure(self) -> ConnectError | None:
        """Return the error of the last connection attempt, or None while connected."""

    @property
    def failed_rounds(self) -> int:
        """Return how many times all addresses have failed since the last connection."""

    def timeout_error(self) -> ConnectError:
        """Return the error to report if the current connection attempt timed out now."""

    @property
    def heard_at(self) -> float | None:
        """Return the `time.monotonic()` of the last response, or None if there has been none."""

    def start(self) -> None:
        """Start connecting in the background, retrying indefinitely. This does no I/O on the caller's thread."""

    async def close(self) -> None:
        """Close the session. This returns within 0.5 s even if the server does not respond."""

    def waiting_since(self) -> float | None:
        """Return the `time.monotonic()` at which the oldest pending request or connection attempt began, or None."""

    async def get(self, path: str, *, watch: bool = False) -> ZNode | None:
        """Return a znode, or None if it does not exist. Raises AuthorizationError if an ACL hides it."""

    async def children(self, path: str, *, watch: bool = False) -> list[str] | None:
        """Return the names of a znode's children, or None if it does not exist.

        Raises AuthorizationError if an ACL hides it.
        """

    async def read_many(self, paths: Sequence[str]) -> bytes:
        """Read up to a few thousand znodes, and return the raw response for `decode_nodes` to decode."""

    async def watch_tree(self, path: str) -> bool:
        """Set a persistent recursive watch on `path`. Return False if the server is older than 3.6 and cannot.

        Do not set another watch on the same path: servers before 3.9 then drop the first one.
        """


OpenSession = Callable[[Ensemble, ZkConfig, Callable[[SessionState], None], Callable[[str], None]], ZkSession]
"""A factory for unstarted sessions. Its callbacks receive state changes and the paths of fired watches."""
