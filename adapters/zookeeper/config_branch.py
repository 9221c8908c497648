"""Tracks config changes of topics, brokers, users, clients and IP addresses below `/config`. No I/O.

Source: Kafka's `ConfigEntityZNode` and `DynamicConfigManager`. User and client names are URL-encoded.
"""

from collections.abc import Iterable, Mapping
from typing import ClassVar, Final
from urllib.parse import unquote

from ktui.adapters.cluster.events import ClusterEvent, ConfigsChanged
from ktui.adapters.cluster.redaction import is_sensitive, redact_value
from ktui.adapters.zookeeper.branch import Branch, ListChildren
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode
from ktui.adapters.zookeeper.decode import CONFIG, CONFIG_CHANGES, DEFAULT_ENTITY, parse_config_overrides
from ktui.adapters.zookeeper.reporter import zookeeper_stamp

_RESOURCE_TYPES: Final = {
    "topics": "topic", "brokers": "broker", "users": "user", "clients": "client-id", "ips": "ip",
}  # fmt: skip
_NO_OVERRIDES: Final[Mapping[str, str]] = {}
_CREATION_MS: Final = 5_000
"""Creating a topic can write its config twice."""


class ConfigBranch(Branch):
    """The branch that holds config overrides, by znode path.

    Sensitive values are kept only as hashes, which is enough to detect a change.
    """

    what: ClassVar[str] = "configuration"
    roots: ClassVar[tuple[str, ...]] = (CONFIG,)
    announced_at: ClassVar[tuple[str, ...]] = (CONFIG_CHANGES,)

    def __init__(self) -> None:
        self._overrides: dict[str, Mapping[str, str]] = {}

    def covers(self, path: str) -> bool:
        """Return whether `path` is the config znode of an entity."""
        return _parse_resource(path) is not None

    async def paths(self, names: ListChildren) -> list[str]:
        """Return the paths of all config znodes except those of a user's clients, which are found when they change."""
        found: list[str] = []
        for directory in _RESOURCE_TYPES:
            found += [f"{CONFIG}/{directory}/{name}" for name in await names(f"{CONFIG}/{directory}")]
        return found

    def known_paths(self) -> Iterable[str]:
        """Return the paths of the config znodes that are remembered."""
        return self._overrides

    def update(self, path: str, node: ZNode) -> list[ClusterEvent]:
        """Store the overrides in a config znode, and return an event for any that changed."""
        resource = _parse_resource(path)
        if resource is None:
            return []
        before = self._overrides.get(path, _NO_OVERRIDES)
        if node.error == NO_NODE:
            self._overrides.pop(path, None)
            is_topic = resource[0] == "topic"  # A topic's configs are deleted with it.
            return [] if is_topic else _change_events(resource, node, dict.fromkeys(before))
        # A user znode that was created only for the quotas of one of its clients has no data.
        config = parse_config_overrides(node.data, path) if node.data or node.error else {}
        after = {
            name: _hash_if_sensitive(resource[0], name, value) for name, value in config.items()
        } or _NO_OVERRIDES
        is_new_topic = resource[0] == "topic" and path not in self._overrides and has_first_configs(node)
        self._overrides[path] = after
        if is_new_topic:
            return []
        changes: dict[str, str | None] = {
            name: redact_value(resource[0], name, config[name])
            for name, value in after.items()
            if before.get(name) != value
        }
        changes |= dict.fromkeys(before.keys() - after.keys())
        return _change_events(resource, node, changes)


def has_first_configs(node: ZNode) -> bool:
    """Return whether a topic's config znode is as its creation has left it."""
    return node.mtime - node.ctime <= _CREATION_MS


def _change_events(
    resource: tuple[str, str], node: ZNode, changes: Mapping[str, str | None]
) -> list[ClusterEvent]:
    """Return a list with one `ConfigsChanged` event, or an empty list if there are no changes."""
    if not changes:
        return []
    zxid = node.mzxid if node.mzxid >= 0 else None
    return [ConfigsChanged(zookeeper_stamp(node.written_at, zxid), *resource, changes)]


def _hash_if_sensitive(resource_type: str, name: str, value: str) -> str:
    """Return a hash of a sensitive config value, and any other value unchanged."""
    return f"#{hash(value)}" if is_sensitive(resource_type, name) else value


def _parse_resource(path: str) -> tuple[str, str] | None:
    """Return the resource type and name of a config znode, or None for any other path.

    Accepts paths such as `/config/topics/T` and `/config/users/U/clients/C`. The result has the form that
    `ConfigsChanged` uses.
    """
    parts = path.removeprefix(f"{CONFIG}/").split("/")
    if not path.startswith(f"{CONFIG}/") or parts[0] not in _RESOURCE_TYPES:
        return None
    if len(parts) == 2:
        return _RESOURCE_TYPES[parts[0]], _decode_entity_name(parts[1])
    if len(parts) == 4 and (parts[0], parts[2]) == ("users", "clients"):
        return (
            "user",
            f"{_decode_entity_name(parts[1])}, client-id {_decode_entity_name(parts[3]) or DEFAULT_ENTITY}",
        )
    return None


def _decode_entity_name(encoded: str) -> str:
    """URL-decode an entity name. The default entity becomes an empty string."""
    return "" if encoded == DEFAULT_ENTITY else unquote(encoded)
