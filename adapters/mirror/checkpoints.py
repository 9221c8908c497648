"""Samples the checkpoints on a target, to find the groups whose offsets MirrorMaker translates."""

import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from math import inf
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.mirror_topics import (
    MirrorLog,
    MirrorTopic,
    aliases_of,
    flow_topics,
    worker_group_alias,
)
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.standby import Checkpointed, CheckpointedGroups, GroupActivity, as_standby
from ktui.adapters.records.decoding.mirror_records import Checkpoint, decode_checkpoint
from ktui.adapters.records.reading.compacted_log import CompactedLog, read_compacted

_SAMPLED_RECORDS: Final = 5_000


async def read_checkpointed(
    client: KafkaClient, aliases: Iterable[str], known: CheckpointedGroups, topics: TopicMap | None = None
) -> CheckpointedGroups:
    """Add a sample of each flow's checkpoints to `known`. Without `topics`, the default topic names are assumed."""
    read_at = time.time()
    logs = {}
    is_complete = True
    listed = [one for one in (flow_topics(topics) if topics else ()) if one.log is MirrorLog.CHECKPOINTS]
    for alias in sorted(set(aliases)):
        for topic in [one for one in listed if one.alias == alias] or [
            MirrorTopic(MirrorLog.CHECKPOINTS, alias)
        ]:
            try:
                logs[topic] = await read_compacted(client, topic.name, decode_checkpoint, _SAMPLED_RECORDS)
                is_complete &= logs[topic].is_complete
            except AdapterError:
                is_complete = False
    return {**known, **_by_group(logs, known, read_at, is_complete=is_complete)}


def _by_group(
    logs: Mapping[MirrorTopic, CompactedLog[Checkpoint]],
    known: CheckpointedGroups,
    read_at: float,
    *,
    is_complete: bool,
) -> CheckpointedGroups:
    entries = [(topic, entry) for topic, log in logs.items() for entry in log.entries]
    offsets = defaultdict[str, dict[TopicPartition, float]](dict)
    if not is_complete:  # An earlier sample may have had other partitions.
        offsets.update({name: dict.fromkeys(before.offsets, inf) for name, before in known.items()})
    found = {}
    for topic, entry in sorted(entries, key=lambda pair: pair[1].timestamp_ms):
        checkpoint = entry.value
        name = entry.value.group
        key = checkpoint.topic, checkpoint.partition
        # After a rewind on the source, MirrorMaker lowers the checkpoint, but leaves the group where it was.
        highest = known[name].offsets.get(key, 0) if name in known else 0
        offsets[name][key] = (
            max(checkpoint.downstream, 0 if highest == inf else highest) if entry.is_latest else inf
        )
        at = max(entry.timestamp_ms / 1000, known[name].at if name in known else 0.0)
        found[name] = Checkpointed(
            topic.alias, offsets[name], at, read_at, is_complete, separator=topic.separator
        )
    return found


async def read_standby_source(
    client: KafkaClient, topics: TopicMap, name: str, group: GroupActivity
) -> str | None:
    """Return the alias of the cluster whose standby a group is, or None."""
    found = (await read_checkpointed(client, aliases_of(topics, MirrorLog.CHECKPOINTS), {}, topics)).get(name)
    return found.source if found is not None and found.is_standby(group) else None


async def mark_standby_groups(
    client: KafkaClient, topics: TopicMap, groups: Collection[str], details: Mapping[str, GroupDetail]
) -> Mapping[str, GroupDetail]:
    """Mark the standby groups for a command. Nothing is sent unless a topic's or group's name shows MirrorMaker."""
    if not any(detail.partitions and not has_members(detail) for detail in details.values()):
        return details
    aliases = {*aliases_of(topics, MirrorLog.CHECKPOINTS), *filter(None, map(worker_group_alias, groups))}
    checkpointed = await read_checkpointed(client, aliases, {}, topics)
    return {name: as_standby(detail, checkpointed) for name, detail in details.items()}
