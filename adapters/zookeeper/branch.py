"""The base class for parts of the ZooKeeper tree that have few, small znodes. No I/O."""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterable
from typing import ClassVar

from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.zookeeper.connection.wire import ZNode

type ListChildren = Callable[[str], Awaitable[Iterable[str]]]
"""A function that lists the children of a znode, and returns nothing if the znode does not exist."""


class Branch(ABC):
    """A part of the ZooKeeper tree that remembers its znodes and turns their changes into cluster events."""

    what: ClassVar[str]
    """The name of this branch in faults."""
    roots: ClassVar[tuple[str, ...]]
    """The paths at or below which all znodes of this branch are stored."""
    announced_at: ClassVar[tuple[str, ...]] = ()
    """The paths under which brokers create a short-lived notification znode for every change."""

    @abstractmethod
    def covers(self, path: str) -> bool:
        """Return whether this branch reads the znode at `path`."""

    @abstractmethod
    async def paths(self, names: ListChildren) -> list[str]:
        """Return the paths of all znodes to read, found by listing children with `names`."""

    @abstractmethod
    def known_paths(self) -> Iterable[str]:
        """Return the paths of the znodes that this branch remembers."""

    @abstractmethod
    def update(self, path: str, node: ZNode) -> list[ClusterEvent]:
        """Store a znode that was just read, and return events for its changes.

        Raises UnreadableNodeError if its data is invalid.
        """
