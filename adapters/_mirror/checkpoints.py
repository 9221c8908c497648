"""Samples the checkpoints on a target, to find the groups whose offsets MirrorMaker translates."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from typing import Final

from ktui.adapters._mirror.logs import read_compacted
from ktui.adapters._mirror.standby import Checkpointed, CheckpointedGroups, as_standby, lacks_consumers
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster._mirror_topics import (
    MirrorLog,
    MirrorTopic,
    aliases_of,
    worker_group_alias,
)
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.records.decoding._mirror_records import decode_checkpoint

_SAMPLED_RECORDS: Final = 5_000


async def read_checkpointed(
    client: KafkaClient, aliases: Iterable[str], known: CheckpointedGroups
) -> CheckpointedGroups:
    """Add a sample of each flow's checkpoints to `known`. A topic that cannot be read adds nothing."""
    found = dict(known)
    for alias in aliases:
        name = MirrorTopic(MirrorLog.CHECKPOINTS, alias).name
        with suppress(AdapterError):
            for entry in (await read_compacted(client, name, decode_checkpoint, _SAMPLED_RECORDS)).entries:
                before = found.get(entry.value.group, Checkpointed(alias, frozenset(), 0.0))
                at = max(before.at, entry.timestamp_ms / 1000)
                found[entry.value.group] = Checkpointed(alias, before.topics | {entry.value.topic}, at)
    return found


async def mark_standby_groups(
    client: KafkaClient, topics: TopicMap, groups: Collection[str], details: Mapping[str, GroupDetail]
) -> Mapping[str, GroupDetail]:
    """Mark the standby groups for a command. Nothing is sent unless a topic's or group's name shows MirrorMaker."""
    if not any(map(lacks_consumers, details.values())):
        return details
    aliases = {*aliases_of(topics, MirrorLog.CHECKPOINTS), *filter(None, map(worker_group_alias, groups))}
    checkpointed = await read_checkpointed(client, sorted(aliases), {})
    return {name: as_standby(detail, checkpointed) for name, detail in details.items()}
