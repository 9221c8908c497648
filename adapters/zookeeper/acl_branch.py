"""Tracks the ACLs added and removed below `/kafka-acl` and `/kafka-acl-extended`. No I/O.

Source: Kafka's `ZkAclStore` in `kafka/zk/ZkData.scala`. The first path holds literal patterns. The second holds
the other pattern types, from Kafka 2.0.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, ClassVar, Final

from ktui.adapters.cluster.events import AclsChanged, ClusterEvent
from ktui.adapters.zookeeper.branch import Branch, Names
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import UnreadableNode, object_of
from ktui.adapters.zookeeper.fault_report import stamp

ACL: Final = "/kafka-acl"
EXTENDED_ACL: Final = "/kafka-acl-extended"
_HUMP: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")


class AclBranch(Branch):
    """The branch that holds ACLs. It keeps the ACLs of each resource as text, by znode path."""

    what: ClassVar[str] = "access rules"
    roots: ClassVar[tuple[str, ...]] = (ACL, EXTENDED_ACL)
    announced_at: ClassVar[tuple[str, ...]] = ("/kafka-acl-changes", "/kafka-acl-extended-changes")

    def __init__(self) -> None:
        self._held: dict[str, frozenset[str]] = {}

    def covers(self, path: str) -> bool:
        return _resource(path) is not None

    async def paths(self, names: Names) -> list[str]:
        folders = [f"{ACL}/{kind}" for kind in await names(ACL)]
        for pattern in await names(EXTENDED_ACL):
            folders += [
                f"{EXTENDED_ACL}/{pattern}/{kind}" for kind in await names(f"{EXTENDED_ACL}/{pattern}")
            ]
        return [f"{folder}/{name}" for folder in folders for name in await names(folder)]

    def held(self) -> Iterable[str]:
        return self._held

    def take(self, path: str, node: ZNode) -> list[ClusterEvent]:
        resource = _resource(path)
        if resource is None:
            return []
        before = self._held.pop(path, frozenset())
        after: frozenset[str] = frozenset()
        if node.error != NO_NODE:
            try:
                after = frozenset(_sentences(node.data, path, resource))
            except UnreadableNode:
                self._held[path] = before
                raise
            self._held[path] = after
        if before == after:
            return []
        position = node.mzxid if node.mzxid >= 0 else None
        added, removed = sorted(after - before), sorted(before - after)
        return [AclsChanged(stamp(node.written_at, position), added, removed)]


def _resource(path: str) -> str | None:
    """Return the resource of an ACL znode, or None if the path is not an ACL znode.

    For example, `/kafka-acl/Topic/orders` gives "TOPIC LITERAL orders".
    """
    parts = path.split("/", 4)
    if path.startswith(f"{ACL}/") and len(parts) == 4:
        return f"{_word(parts[2])} LITERAL {parts[3]}"
    if path.startswith(f"{EXTENDED_ACL}/") and len(parts) == 5 and "/" not in parts[4]:
        return f"{_word(parts[3])} {parts[2].upper()} {parts[4]}"
    return None


def _sentences(data: bytes, path: str, resource: str) -> Iterable[str]:
    """Yield one line of text for each ACL in a znode's data. Raises UnreadableNode if the data is invalid."""
    rules = object_of(data, path).get("acls")
    if not isinstance(rules, list):
        raise UnreadableNode(f"{path} contains no ACLs")
    for rule in rules:
        if not isinstance(rule, dict):
            raise UnreadableNode(f"{path} contains an invalid ACL")
        yield (
            f"{_of(rule, 'principal')} {_word(_of(rule, 'permissionType'))} {_word(_of(rule, 'operation'))}"
            f" on {resource} from {_of(rule, 'host')}"
        )


def _of(rule: dict[str, Any], key: str) -> str:
    """Return a field of an ACL as text, or "?" if it is missing."""
    return str(rule.get(key, "?"))


def _word(text: str) -> str:
    """Convert a name such as "DescribeConfigs" to "DESCRIBE_CONFIGS"."""
    return _HUMP.sub("_", text).upper()
