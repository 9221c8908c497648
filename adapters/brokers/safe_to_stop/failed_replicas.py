"""Accounts for replicas in a failed log directory, which neither serve nor catch up until their broker restarts."""

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

from ktui.adapters.brokers.safe_to_stop.catching_up import MAX_MEASURED_PARTITIONS
from ktui.adapters.brokers.safe_to_stop.model import StopAssessment, StopVerdict, UnsafeReason
from ktui.adapters.brokers.safe_to_stop.survey import merge_partitions
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode, describe_error_code
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.partitions import NO_LEADER, partition_at
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError

_FAILED: Final = describe_error_code(ErrorCode.KAFKA_STORAGE_ERROR)


async def without_failed_replicas(
    client: KafkaClient, topics: TopicMap, assessment: StopAssessment
) -> StopAssessment:
    """Remove from each broker's blocks the partitions that it cannot serve anyway, so that its stop is harmless."""

    async def corrected(verdict: StopVerdict) -> StopVerdict:
        idle = await asyncio.to_thread(set, _idle_replicas(topics, verdict))
        if not idle or not (failed := await _find_failed(client, verdict.id, idle)):
            return verdict
        blocks = (_without_partitions(reason, failed) for reason in verdict.blocks)
        return replace(verdict, blocks=tuple(filter(None, blocks)))

    return replace(assessment, verdicts=tuple(await asyncio.gather(*map(corrected, assessment.verdicts))))


def _idle_replicas(topics: TopicMap, verdict: StopVerdict) -> Iterator[tuple[str, int]]:
    """Yield the blocking partitions whose replica on this broker is out of sync or has no leader."""
    for reason in verdict.blocks:
        for name, index in islice(reason.partitions, MAX_MEASURED_PARTITIONS):
            if (topic := topics.get(name)) is not None:
                partition = partition_at(topic.table, index)
                # Kafka keeps the last replica in the ISR, even if its directory has failed.
                if partition.leader == NO_LEADER or verdict.id not in (partition.leader, *partition.isr):
                    yield name, index


async def _find_failed(
    client: KafkaClient, broker: int, replicas: set[tuple[str, int]]
) -> set[tuple[str, int]]:
    """Return the replicas that are in none of the broker's working directories, if it reports a failed one."""
    wanted = dict(merge_partitions([[(name, (index,)) for name, index in replicas]]))
    try:
        response = await client.on_broker(
            ApiKey.DESCRIBE_LOG_DIRS, broker, partial(describe_log_dirs, partitions=wanted)
        )
    except AdapterError:
        return set()
    # After any other error, a directory lists no replicas either, but they may be working.
    if {directory.error for directory in response.directories} - {None} != {_FAILED}:
        return set()
    return {(name, index) for name, index in replicas if index not in response.replica_bytes.get(name, {})}


def _without_partitions(reason: UnsafeReason, removed: set[tuple[str, int]]) -> UnsafeReason | None:
    """Return the reason without these partitions, or None if it was only about them."""
    if removed.isdisjoint(reason.partitions):
        return reason
    kept = [(name, (index,)) for name, index in reason.partitions if (name, index) not in removed]
    return replace(reason, total=len(kept), by_topic=merge_partitions([kept])) if kept else None
