"""Inspects the topic and the groups that a restore would change."""

import asyncio
import time
from collections.abc import Mapping
from typing import NamedTuple

from ktui.adapters.changes.groups.coordinators import (
    CurrentGroup,
    fetch_group_or_new,
    reject_active_group,
    reject_share_group,
)
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.restores.checks import Finding, check_target
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.target_configs import read_target_configs
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.client import all_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.formats import counted


class TopicState(NamedTuple):
    """An existing topic's effective configs, and the offsets of each partition."""

    topic: TopicDescription
    configs: Mapping[str, str]
    ranges: list[OffsetRange]
    overrides: frozenset[str] = frozenset()
    """The configs that are set on the topic itself."""


async def read_ranges(admin: BrokerAdmin, topic: TopicDescription) -> list[OffsetRange]:
    """Return the offsets of every partition, in order. Raises AdapterError if any is unknown."""
    ranges = all_values(await admin.client.offset_ranges(topic.topic_partitions, LeaderMap([topic])))
    return [ranges[key] for key in sorted(ranges)]


async def read_topic_state(admin: BrokerAdmin, topic: TopicDescription) -> TopicState:
    """Read a topic's configs and offsets. Raises AdapterError."""
    described = await read_configs(admin, ConfigOwner.topic(topic.name))
    configs = {key: config.value for key, config in described.items() if config.value is not None}
    overrides = frozenset(key for key, config in described.items() if config.source is ConfigSource.TOPIC)
    return TopicState(topic, configs, await read_ranges(admin, topic), overrides)


async def is_denied_configs(admin: BrokerAdmin, name: str) -> bool:
    """Return whether the principal is known to lack DescribeConfigs. Kafka checks that before the topic's existence."""
    configs = await read_target_configs(admin, name)
    return isinstance(configs, Unread) and configs.cause is None


def unusable_reason(state: TopicState, partitions: int) -> str | None:
    """Return why an existing topic cannot take a backup with this many partitions, or None if it can."""
    name = state.topic.name
    remedy = "Restore under another name (--as), or delete the topic first."
    if any(offsets.first < offsets.end for offsets in state.ranges):
        return f"Topic {name} already exists and is not empty. {remedy}"
    if len(state.ranges) != partitions:
        count = counted(len(state.ranges), "partition")
        return f"Topic {name} already exists with {count}, but the backup has {partitions:,}. {remedy}"
    return None


async def find_conflicts(change: RestoreTopic, configs: Mapping[str, str]) -> list[Finding]:
    """Check the backup against a target's effective configs, as of now."""
    assert change.backup is not None
    now_ms = time.time_ns() // 1_000_000
    is_explicit = bool(topic_settings(change.configs).is_compacted)
    return await asyncio.to_thread(
        check_target,
        change.backup,
        configs,
        now_ms,
        allows_compaction=is_explicit,
        allows_expiry=change.allows_expiry,
    )


async def require_inactive_group(admin: BrokerAdmin, name: str) -> CurrentGroup:
    """Describe a group, which may be new. Raises RequestError if its offsets cannot be committed."""
    group = await fetch_group_or_new(admin, name)
    prefix = f"Cannot restore group {name}"
    reject_share_group(group, prefix)
    reject_active_group(group, prefix)
    return group
