"""Reads the running reassignments and how much data their new replicas have copied."""

import asyncio
from collections.abc import Collection, Mapping

from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.reassignments import Reassignment, list_reassignments
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.frozen import frozen


@frozen
class ReassignmentProgress:
    """The progress of one partition's reassignment. Byte counts are None if a broker does not report its sizes."""

    topic: str
    partition: int
    leader: int
    adding: tuple[int, ...]
    removing: tuple[int, ...]
    replicas: tuple[int, ...]
    copied_bytes: int | None
    """The total size of the new replicas so far."""
    total_bytes: int | None
    """The expected total size of the new replicas: the leader's size times their number."""
    read_at: float | None = None
    """The `time.monotonic()` value at which the sizes were read."""

    @property
    def share(self) -> float | None:
        """Return the fraction copied, from 0 to 1, or None if the sizes are unknown."""
        if self.copied_bytes is None or self.total_bytes is None:
            return None
        return 1.0 if self.total_bytes <= 0 else min(1.0, self.copied_bytes / self.total_bytes)


async def fetch_reassignments(admin: BrokerAdmin, timeout_s: float) -> dict[TopicPartition, Reassignment]:
    """Fetch the running reassignments by partition. Raises AuthorizationError without Describe on Cluster."""
    try:
        response = await admin.client.on_controller(
            lambda link: list_reassignments(link, timeout_s=timeout_s), timeout_s
        )
    except NoResponseError as error:
        raise with_message(error, f"ListPartitionReassignments failed: {error}") from error
    return {(topic, index): move for topic, rows in response.items() for index, move in rows.items()}


async def fetch_reassignment_progress(
    admin: BrokerAdmin, timeout_s: float
) -> tuple[ReassignmentProgress, ...]:
    """Return the progress of all running reassignments, sorted by partition."""
    running = await fetch_reassignments(admin, timeout_s)
    if not running:
        return ()
    topics = await admin.describe_topics(sorted({topic for topic, _ in running}))
    leaders = {(name, p.index): p.leader for name, topic in topics.items() for p in topic.partitions}
    brokers = {broker for move in running.values() for broker in move.adding}
    brokers |= {leaders.get(key, -1) for key in running} - {-1}
    with timed() as timing:
        sizes = await _fetch_replica_sizes(admin, brokers)
    return tuple(
        _partition_progress(key, move, leaders.get(key, -1), sizes, timing.at)
        for key, move in sorted(running.items())
    )


_Sizes = Mapping[int, Mapping[str, Mapping[int, int]] | None]


async def _fetch_replica_sizes(admin: BrokerAdmin, brokers: Collection[int]) -> _Sizes:
    """Return each broker's replica sizes by topic and partition, or None for a broker whose request fails."""

    async def ask(broker: int) -> Mapping[str, Mapping[int, int]] | None:
        try:
            return (
                await admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
            ).replica_bytes
        except AdapterError:
            return None

    ordered = sorted(brokers)
    return dict(zip(ordered, await asyncio.gather(*map(ask, ordered)), strict=True))


def _partition_progress(
    key: TopicPartition, move: Reassignment, leader: int, sizes: _Sizes, read_at: float
) -> ReassignmentProgress:
    """Compute the progress of one reassignment from the sizes of its leader and new replicas."""
    topic, index = key

    def held(broker: int) -> int | None:
        broker_sizes = sizes.get(broker)
        return None if broker_sizes is None else broker_sizes.get(topic, {}).get(index, 0)

    leader_size = held(leader)
    new_sizes = [held(broker) for broker in move.adding]
    known = [size for size in new_sizes if size is not None]
    return ReassignmentProgress(
        topic=topic,
        partition=index,
        leader=leader,
        adding=move.adding,
        removing=move.removing,
        replicas=move.replicas,
        copied_bytes=sum(known) if len(known) == len(new_sizes) else None,
        total_bytes=None if leader_size is None else leader_size * len(move.adding),
        read_at=read_at,
    )
