"""A stand-in for scans that need no connection."""

from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig


class Unconnected:
    """A cluster that never receives a request."""

    def __init__(self, target: ConnectionConfig) -> None:
        self.target = target
        self.pool: Any = self

    def sibling(self) -> Any:
        return self.pool
