"""Samples the checkpoints on a target, to find the groups whose offsets MirrorMaker translates."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from math import inf
from typing import Final, TypeAlias

from ktui.adapters._mirror.logs import LogEntry, read_compacted
from ktui.adapters._mirror.standby import Checkpointed, CheckpointedGroups, as_standby
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster._mirror_topics import MirrorLog, MirrorTopic, aliases_of, worker_group_alias
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.records.decoding._mirror_records import Checkpoint, decode_checkpoint

_SAMPLED_RECORDS: Final = 5_000
_Samples: TypeAlias = list[tuple[str, LogEntry[Checkpoint]]]
"""Checkpoints, each with the alias of its flow's source."""


async def read_checkpointed(
    client: KafkaClient, aliases: Iterable[str], known: CheckpointedGroups
) -> CheckpointedGroups:
    """Add a sample of each flow's checkpoints to `known`. A topic that cannot be read adds nothing."""
    return _by_group(await _sample(client, aliases), known)


async def _sample(client: KafkaClient, aliases: Iterable[str]) -> _Samples:
    samples: _Samples = []
    for alias in aliases:
        name = MirrorTopic(MirrorLog.CHECKPOINTS, alias).name
        with suppress(AdapterError):
            log = await read_compacted(client, name, decode_checkpoint, _SAMPLED_RECORDS)
            samples += ((alias, entry) for entry in log.entries)
    return samples


def _by_group(samples: _Samples, known: CheckpointedGroups) -> CheckpointedGroups:
    found = dict(known)
    for alias, entry in samples:
        before = found.get(entry.value.group, Checkpointed(alias, frozenset(), 0.0))
        at = max(before.at, entry.timestamp_ms / 1000)
        found[entry.value.group] = Checkpointed(alias, before.topics | {entry.value.topic}, at)
    return found


def _groups_past_checkpoints(samples: _Samples, details: Mapping[str, GroupDetail]) -> set[str]:
    """Return the groups with an offset that MirrorMaker would not commit, such as those that ran after a failover.

    The checkpoints must have been read after the offsets.
    """
    translated = {
        (entry.value.group, entry.value.topic, entry.value.partition): entry.value.downstream
        for _, entry in samples
        if entry.is_latest
    }
    return {
        name
        for name, detail in details.items()
        for part in detail.parts or ()
        if (part.committed or 0) > translated.get((name, part.topic, part.index), inf)
    }


async def mark_standby_groups(
    client: KafkaClient, topics: TopicMap, groups: Collection[str], details: Mapping[str, GroupDetail]
) -> Mapping[str, GroupDetail]:
    """Mark the standby groups for a command. Nothing is sent unless a topic's or group's name shows MirrorMaker."""
    if not any(detail.parts and not has_members(detail) for detail in details.values()):
        return details
    aliases = {*aliases_of(topics, MirrorLog.CHECKPOINTS), *filter(None, map(worker_group_alias, groups))}
    samples = await _sample(client, sorted(aliases))
    checkpointed, moved = _by_group(samples, {}), _groups_past_checkpoints(samples, details)
    return {name: one if name in moved else as_standby(one, checkpointed) for name, one in details.items()}
