"""Tracks the ACLs added and removed below `/kafka-acl` and `/kafka-acl-extended`. No I/O.

Source: Kafka's `ZkAclStore` in `kafka/zk/ZkData.scala`. The first path holds literal patterns. The second holds
the other pattern types, from Kafka 2.0.
"""

import re
from collections.abc import Iterable
from typing import Any, ClassVar, Final

from ktui.adapters.cluster.events import AclsChanged, ClusterEvent
from ktui.adapters.zookeeper.branch import Branch, ListChildren
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import UnreadableNodeError, parse_json_object
from ktui.adapters.zookeeper.reporter import zookeeper_stamp

ACL: Final = "/kafka-acl"
EXTENDED_ACL: Final = "/kafka-acl-extended"
_CAMEL_CASE_BOUNDARY: Final = re.compile(r"(?<=[a-z])(?=[A-Z])")


class AclBranch(Branch):
    """The branch that holds ACLs. It keeps the ACLs of each resource as text, by znode path."""

    what: ClassVar[str] = "ACLs"
    roots: ClassVar[tuple[str, ...]] = (ACL, EXTENDED_ACL)
    announced_at: ClassVar[tuple[str, ...]] = ("/kafka-acl-changes", "/kafka-acl-extended-changes")

    def __init__(self) -> None:
        self._acls_by_path: dict[str, frozenset[str]] = {}

    def covers(self, path: str) -> bool:
        """Return whether `path` is the ACL znode of a resource."""
        return _parse_resource(path) is not None

    async def paths(self, names: ListChildren) -> list[str]:
        """Return the paths of all ACL znodes, for every pattern type and resource type."""
        directories = [f"{ACL}/{resource_type}" for resource_type in await names(ACL)]
        for pattern in await names(EXTENDED_ACL):
            directories += [
                f"{EXTENDED_ACL}/{pattern}/{resource_type}"
                for resource_type in await names(f"{EXTENDED_ACL}/{pattern}")
            ]
        return [f"{directory}/{name}" for directory in directories for name in await names(directory)]

    def known_paths(self) -> Iterable[str]:
        """Return the paths of the ACL znodes that are remembered."""
        return self._acls_by_path

    def update(self, path: str, node: ZNode) -> list[ClusterEvent]:
        """Store the ACLs in a znode, and return an event for any that were added or removed."""
        resource = _parse_resource(path)
        if resource is None:
            return []
        before = self._acls_by_path.pop(path, frozenset())
        after: frozenset[str] = frozenset()
        if node.error != NO_NODE:
            try:
                after = frozenset(_format_acls(node.data, path, resource))
            except UnreadableNodeError:
                self._acls_by_path[path] = before
                raise
            self._acls_by_path[path] = after
        if before == after:
            return []
        zxid = node.mzxid if node.mzxid >= 0 else None
        added = sorted(after - before)
        removed = sorted(before - after)
        return [AclsChanged(zookeeper_stamp(node.written_at, zxid), added, removed)]


def _parse_resource(path: str) -> str | None:
    """Return the resource of an ACL znode, or None if the path is not an ACL znode.

    For example, `/kafka-acl/Topic/orders` gives "TOPIC LITERAL orders".
    """
    parts = path.split("/", 4)
    if path.startswith(f"{ACL}/") and len(parts) == 4:
        return f"{_to_upper_snake_case(parts[2])} LITERAL {parts[3]}"
    if path.startswith(f"{EXTENDED_ACL}/") and len(parts) == 5 and "/" not in parts[4]:
        return f"{_to_upper_snake_case(parts[3])} {parts[2].upper()} {parts[4]}"
    return None


def _format_acls(data: bytes, path: str, resource: str) -> Iterable[str]:
    """Yield one line of text for each ACL in the data of a znode. Raises UnreadableNodeError if the data is invalid."""
    acls = parse_json_object(data, path).get("acls")
    if not isinstance(acls, list):
        raise UnreadableNodeError(f"{path} contains no ACLs")
    for acl in acls:
        if not isinstance(acl, dict):
            raise UnreadableNodeError(f"{path} contains an invalid ACL")
        permission = _to_upper_snake_case(_acl_field(acl, "permissionType"))
        operation = _to_upper_snake_case(_acl_field(acl, "operation"))
        principal = _acl_field(acl, "principal")
        host = _acl_field(acl, "host")
        yield f"{principal} {permission} {operation} on {resource} from {host}"


def _acl_field(acl: dict[str, Any], key: str) -> str:
    """Return a field of an ACL as text, or "?" if it is missing."""
    return str(acl.get(key, "?"))


def _to_upper_snake_case(text: str) -> str:
    """Convert a name such as "DescribeConfigs" to "DESCRIBE_CONFIGS"."""
    return _CAMEL_CASE_BOUNDARY.sub("_", text).upper()
