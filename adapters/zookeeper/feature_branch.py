"""Tracks the finalized feature levels in `/feature`. No I/O."""

from collections.abc import Iterable, Mapping
from typing import ClassVar

from ktui.adapters.cluster.events import ClusterEvent, FeaturesChanged
from ktui.adapters.zookeeper.branch import Branch, ListChildren
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import FEATURE, parse_feature_node
from ktui.adapters.zookeeper.reporter import zookeeper_stamp


class FeatureBranch(Branch):
    """The branch that holds feature levels. It is a single znode, which brokers create from Kafka 2.7."""

    what: ClassVar[str] = "features"
    roots: ClassVar[tuple[str, ...]] = (FEATURE,)
    announced_at: ClassVar[tuple[str, ...]] = ()

    def __init__(self) -> None:
        self._levels: Mapping[str, int] = {}

    def covers(self, path: str) -> bool:
        """Return whether `path` is `/feature`."""
        return path == FEATURE

    async def paths(self, names: ListChildren) -> list[str]:
        """Return the only path of this branch, `/feature`."""
        return [FEATURE]

    def known_paths(self) -> Iterable[str]:
        """Return the only path of this branch, which is always remembered."""
        return (FEATURE,)

    def update(self, path: str, node: ZNode) -> list[ClusterEvent]:
        """Store the feature levels, and return an event for any that changed. A removed feature has level 0."""
        before = self._levels
        after = dict[str, int]()
        if node.error != NO_NODE:
            feature = parse_feature_node(node.data)
            after = dict(feature.levels) if feature.is_enabled else {}
        self._levels = after
        levels = {name: level for name, level in after.items() if before.get(name) != level}
        levels |= dict.fromkeys(before.keys() - after.keys(), 0)
        zxid = node.mzxid if node.mzxid >= 0 else None
        return [FeaturesChanged(zookeeper_stamp(node.written_at, zxid), levels)] if levels else []
