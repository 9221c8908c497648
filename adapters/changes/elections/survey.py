"""Reads what an unclean election depends on: the live replicas, their end offsets and the committed offsets."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.elections.forecast import Candidate, OfflinePartition
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import best_effort, optional_timeout_s, unknown_to_none
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.replica_epochs import last_batch_epochs
from ktui.adapters.client.requests.topic_partitions import ElrPartition, describe_topic_partitions
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import AdapterError, NotSupportedError, WrongClusterError
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.topic_offsets import read_topic_offsets
from ktui.frozen import frozen

_GROUP_SCAN_TIMEOUT_S: Final = 10.0
_EPOCH_SEARCH_TIMEOUT_S: Final = 10.0


@frozen
class TopicCommits:
    """The offsets that groups have committed on one topic."""

    by_partition: Mapping[int, Mapping[str, int]]
    is_complete: bool
    """Whether every coordinator is known to have reported the offsets of all its groups."""


async def survey_offline_partitions(
    admin: BrokerAdmin, topic: TopicDescription, indexes: Collection[int]
) -> tuple[OfflinePartition, ...]:
    """Return the state of those of the given partitions that have no leader."""
    wanted = frozenset(indexes)
    offline = [row for row in topic.partitions if row.index in wanted and row.leader < 0]
    if not offline:
        return ()
    identity = await admin.identity()
    hosted: dict[int, list[int]] = {}
    for row in offline:
        for broker in row.replicas:
            if broker in identity.brokers and broker not in (row.offline or ()):
                hosted.setdefault(broker, []).append(row.index)
    eligible = {} if identity.mode is Mode.ZOOKEEPER else await _read_eligible_leaders(admin, topic.name)
    results = await asyncio.gather(
        *(read_candidates(admin, broker, topic.name, held) for broker, held in hosted.items())
    )
    by_broker = dict(zip(hosted, results, strict=True))
    return tuple(_offline_partition(row, eligible.get(row.index), by_broker) for row in offline)


def _offline_partition(
    row: Partition, elr: ElrPartition | None, by_broker: Mapping[int, Mapping[int, Candidate]]
) -> OfflinePartition:
    """Combine a partition's metadata with its eligible leader replicas and the responses of its brokers."""
    candidates = tuple(by_broker[b][row.index] for b in row.replicas if row.index in by_broker.get(b, ()))
    in_sync = row.isr or (elr.eligible if elr else None) or ()
    last_leader = elr.last_known[0] if elr and len(elr.last_known) == 1 else None
    is_elr = bool(in_sync) and not row.isr
    return OfflinePartition(
        row.index, row.leader_epoch, candidates, tuple(sorted(in_sync)), last_leader, is_elr
    )


async def with_last_epochs(
    admin: BrokerAdmin, topic: str, partitions: Sequence[OfflinePartition]
) -> tuple[OfflinePartition, ...]:
    """Add the epoch of each candidate's last batch, where there are several candidates and it can be read."""
    ends: dict[int, dict[int, int]] = {}
    for partition in partitions:
        for candidate in partition.candidates:
            if len(partition.candidates) > 1 and candidate.end_offset is not None:
                ends.setdefault(candidate.broker, {})[partition.index] = candidate.end_offset

    async def read(broker: int) -> Mapping[int, int]:
        highest = max(partition.leader_epoch for partition in partitions)
        search = partial(last_batch_epochs, topic=topic, ends=ends[broker], highest=highest)
        reading = admin.client.on_broker(ApiKey.FETCH, broker, search)
        return unknown_to_none(await best_effort(reading, within_s=_EPOCH_SEARCH_TIMEOUT_S)) or {}

    epochs = dict(zip(ends, await asyncio.gather(*map(read, ends)), strict=True))

    def with_epoch(candidate: Candidate, index: int) -> Candidate:
        return replace(candidate, last_epoch=epochs.get(candidate.broker, {}).get(index))

    return tuple(
        replace(one, candidates=tuple(with_epoch(candidate, one.index) for candidate in one.candidates))
        for one in partitions
    )


async def _read_eligible_leaders(admin: BrokerAdmin, topic: str) -> Mapping[int, ElrPartition]:
    """Return the partitions with their eligible leader replicas, by index."""
    describe = partial(describe_topic_partitions, name=topic)
    try:
        described = await admin.client.on_any_broker(ApiKey.DESCRIBE_TOPIC_PARTITIONS, describe)
    except NotSupportedError:  # A release without this request has no ELR either.
        return {}
    return {row.index: row for row in described.partitions}


async def read_candidates(
    admin: BrokerAdmin, broker: int, topic: str, indexes: Sequence[int]
) -> dict[int, Candidate]:
    """Read the end offsets of one broker's replicas, by partition. A failure is stored in the candidate."""
    results: Mapping[int, int | AdapterError]
    try:
        results = await admin.client.replica_end_offsets(broker, topic, indexes)
    except WrongClusterError:
        raise
    except AdapterError as error:
        results = dict.fromkeys(indexes, error)
    candidates = {}
    for index in indexes:
        result = results.get(index)
        if isinstance(result, int) and result >= 0:
            candidates[index] = Candidate(broker, result)
        else:
            reason = str(result) if isinstance(result, AdapterError) else "the broker reported no offset"
            candidates[index] = Candidate(broker, None, reason.rstrip("."))
    return candidates


async def read_commits(admin: BrokerAdmin, topic: str, indexes: Sequence[int]) -> TopicCommits:
    """Read the offsets of all groups on these partitions. A coordinator that fails does not hide the others."""
    timeout_s = optional_timeout_s(_GROUP_SCAN_TIMEOUT_S)
    directory = GroupDirectory(admin.client, (await admin.identity()).brokers, broker_timeout_s=timeout_s)
    found = await read_topic_offsets(directory, topic, indexes)
    commits: dict[int, dict[str, int]] = {index: {} for index in indexes}
    for one in found.groups:
        for index, offset in one.offsets.items():
            commits[index][one.group.name] = offset
    return TopicCommits(commits, is_complete=not found.gaps)
