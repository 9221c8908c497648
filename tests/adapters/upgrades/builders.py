"""Builders of nodes and facts for the upgrade rules."""

import shlex
from collections.abc import Mapping
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.api_versions import ApiVersions
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.polling.releases import _BROKER_MARKS, _CONTROLLER_MARKS, _CORE_APIS, _VOTE
from ktui.adapters.upgrades.facts import Node, UpgradeFacts
from ktui.adapters.upgrades.findings import UpgradeReport
from ktui.adapters.upgrades.levels import parse_release
from ktui.adapters.upgrades.report import build_report


def api_ranges(
    release: str, *, on_zookeeper: bool = False, is_controller: bool = False
) -> dict[int, VersionRange]:
    """Return API versions from which ktui infers this release and mode."""
    control_plane = ApiKey.LEADER_AND_ISR if on_zookeeper else ApiKey.DESCRIBE_QUORUM
    highest: dict[int, int] = dict.fromkeys((_VOTE,) if is_controller else (*_CORE_APIS, control_plane), 0)
    marks = _CONTROLLER_MARKS if is_controller else _BROKER_MARKS
    highest |= {mark.api_key: mark.highest for mark in marks if mark.release <= release}
    return {key: VersionRange(0, version) for key, version in highest.items()}


def configs(
    values: Mapping[str, str | None], source: ConfigSource = ConfigSource.STATIC
) -> dict[str, ConfigValue]:
    """Return config values. None stands for a sensitive one."""
    return {key: ConfigValue(key, value, source, value is None, False) for key, value in values.items()}


def node(
    node_id: int,
    release: str = "3.9",
    settings: Mapping[str, str | None] | None = None,
    *,
    level: int | None = 21,
    is_migrating: bool = False,
    source: ConfigSource = ConfigSource.STATIC,
) -> Node:
    """Return a controller if the ID is over 100, or else a broker. Without a `level`, it is in ZooKeeper mode."""
    is_controller = node_id > 100
    values = settings or {}
    ranges = api_ranges(release, on_zookeeper=level is None, is_controller=is_controller)
    finalized = {} if level is None else {"metadata.version": level}
    defaults = {"min.insync.replicas": "1", "inter.broker.protocol.version": "3.9-IV0"}
    min_isr = values.get("min.insync.replicas")
    return Node(
        node_id,
        f"node{node_id}:9092",
        ApiVersions(ranges, {}, finalized, level, is_migrating),
        is_broker=not is_controller,
        is_controller=is_controller,
        configs=configs(defaults, ConfigSource.DEFAULT) | configs(values, source),
        min_isr_by_source={source: int(min_isr)} if min_isr else {},
    )


def facts(*nodes: Node, **others: Any) -> UpgradeFacts:
    voters = frozenset(each.id for each in nodes if each.is_controller)
    return UpgradeFacts(**{"nodes": nodes, "voters": voters, **others})


def report(given: UpgradeFacts, target: str = "4.4") -> UpgradeReport:
    return build_report(given, parse_release(target), lambda arguments: shlex.join(("ktui", *arguments)))
