"""Waits for submitted reassignments to finish."""

import asyncio
from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.reassignments.move_throttle import ReassignmentThrottle
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.model import Replicas

_POLL_INTERVAL_FACTOR: Final = 5
"""The multiple of the usual poll interval that is used for reassignments, which are slow."""
_OUTAGE_WAIT_FACTOR: Final = 20
"""The multiple of the usual timeout for which polling continues while reassignments cannot be listed."""
type MisplacedPartitions = Mapping[TopicPartition, Replicas | None]
"""The current replicas of partitions that are not on their target brokers, with None for a missing partition."""


async def wait_for_reassignments(
    context: ApplyContext, requested: Mapping[TopicPartition, Replicas], throttle: ReassignmentThrottle
) -> MisplacedPartitions | Unknown:
    """Wait until the reassignments have ended, and return the partitions that are not on their target brokers.

    Returns UNKNOWN if the final check fails. Raises NoResponseError if the cluster stops reporting
    reassignments.
    """
    attempts = context.patience.attempts()
    while True:
        running = await _list_with_retries(context)
        throttle.note_running(running)
        moving = requested.keys() & running.keys()
        if moving:
            attempts.restart()
            done = len(requested) - len(moving)
            context.report_waiting(f"Reassigning: {done:,} of {counted(len(requested), 'partition')} done.")
            await asyncio.sleep(context.patience.poll_s * _POLL_INTERVAL_FACTOR)
            continue
        # If a partition is neither moving nor in place, the metadata may just be stale.
        misplaced = await _find_misplaced(context.admin, requested)
        if misplaced == {} or not await attempts.pause():
            return misplaced


async def _list_with_retries(context: ApplyContext) -> Mapping[TopicPartition, Reassignment]:
    """Return the running reassignments. Raises NoResponseError if they cannot be listed for a long time.

    The retries are generous because a reassignment survives a controller failover.
    """
    patience = context.patience
    attempts = Attempts(_OUTAGE_WAIT_FACTOR * patience.wait_s, patience.poll_s * _POLL_INTERVAL_FACTOR)
    async for _ in attempts:
        running = await best_effort(
            fetch_reassignments(context.admin, context.timeout_s), within_s=context.timeout_s
        )
        if running is not UNKNOWN:
            return running
        if attempts.has_time:
            context.report_waiting("Cannot list the reassignments in progress. Retrying.")
    raise NoResponseError("The cluster has stopped reporting its reassignments.")


async def _find_misplaced(
    admin: BrokerAdmin, targets: Mapping[TopicPartition, Replicas]
) -> MisplacedPartitions | Unknown:
    """Return the partitions whose replicas differ from the target, or UNKNOWN if the topics cannot be described."""
    topics = await best_effort(admin.describe_topics(sorted({topic for topic, _ in targets})))
    if topics is UNKNOWN:
        return UNKNOWN
    current = {(name, p.index): p.replicas for name, topic in topics.items() for p in topic.partitions}
    return {key: current.get(key) for key, new in targets.items() if set(current.get(key, ())) != set(new)}


def explain_misplaced(left: MisplacedPartitions) -> Iterator[str]:
    """Yield an explanation for the first misplaced partition, if there is one."""
    for (topic, index), brokers in list(left.items())[:1]:
        if brokers is None:
            yield f"{topic}-{index} no longer exists, or you are not authorized to describe it."
        else:
            yield (
                f"{topic}-{index} has replicas {', '.join(map(str, brokers))} and is no longer being "
                "reassigned. The reassignment was cancelled or never started."
            )
