"""Reads the state of the cluster that decides whether moves have ended and whether more may start."""

import time
from collections.abc import Collection, Container, Iterator, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.events import HealthHint, TopicState
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.common.errors import RequestError, WrongClusterError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.partitions.model import Move, Replicas
from ktui.frozen import frozen

_REST_FACTOR: Final = 10
"""The time between two reads of all topics, as a multiple of the time that the last one took."""
_MAX_REST_S: Final = 30.0


@frozen
class ClusterView:
    """The live brokers and the running reassignments, as read in one round."""

    up: frozenset[int]
    running: Mapping[TopicPartition, Reassignment]

    def is_running(self, move: Move) -> bool:
        """Return whether the partition is being reassigned to the brokers of this move."""
        found = self.running.get(move.partition)
        return found is not None and set(found.replicas) - set(found.removing) == set(move.after)

    def moves_except(self, own: Container[TopicPartition]) -> Iterator[Move]:
        """Yield the running reassignments of all other partitions, as moves of unknown size."""
        for key, found in self.running.items():
            if key not in own:
                before = tuple(broker for broker in found.replicas if broker not in found.adding)
                after = tuple(broker for broker in found.replicas if broker not in found.removing)
                yield Move(key, before, after, None)


async def read_view(admin: BrokerAdmin, journal: MoveJournal, timeout_s: float) -> ClusterView:
    """Read the brokers and reassignments. Raises WrongClusterError unless this is the journal's cluster."""
    header = await admin.client.metadata()
    if header.cluster_id not in (journal.cluster_id, None):
        raise WrongClusterError(
            f"The reassignment belongs to cluster {journal.cluster_id}, but this is cluster {header.cluster_id}."
        )
    up = frozenset(broker.id for broker in header.brokers)
    return ClusterView(up, await fetch_reassignments(admin, timeout_s))


async def read_topics(admin: BrokerAdmin, moves: Collection[Move]) -> dict[str, TopicDescription]:
    """Describe the topics of these moves, omitting only those that are known not to exist."""
    results = await admin.client.describe_topics(sorted({move.partition[0] for move in moves}))
    for result in results.values():
        if isinstance(result, RequestError) and result.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
            raise result
    return {name: topic for name, topic in results.items() if isinstance(topic, TopicDescription)}


class ReplicationWatch:
    """A tracker of the under-replicated partitions of the whole cluster.

    Only topics that have changed are decoded and examined. Reads are spaced by their cost, so that a large
    cluster is read less often than a small one.
    """

    def __init__(self, admin: BrokerAdmin) -> None:
        self._admin = admin
        self._decoder = MetadataDecoder()
        self._due_at = 0.0
        self._lagging: dict[str, dict[int, Replicas]] = {}
        """The replicas that are out of sync, by topic and partition. All of them, for a partition with no leader."""
        self._running: Mapping[TopicPartition, Reassignment] = {}
        """The reassignments at the time of the last read, which explain its replicas even after they have ended."""
        self.topic_ids: dict[str, bytes | None] = {}

    async def refresh(self, view: ClusterView) -> None:
        """Read all topics, unless the last read is recent for a cluster of this size."""
        began_at = time.monotonic()
        if began_at < self._due_at:
            return
        raw = await self._admin.client.on_any_broker(
            ApiKey.METADATA, partial(fetch_metadata, topics=None), is_large=True
        )
        changes = await run_steps(self._decoder.decode_all(raw))
        for name in changes.removed:
            self._lagging.pop(name, None)
            self.topic_ids.pop(name, None)
        await run_steps(self._examine(changes.changed))
        self._running = view.running
        now = time.monotonic()
        self._due_at = now + min(_REST_FACTOR * (now - began_at), _MAX_REST_S)

    def under_replicated(self, view: ClusterView, drained: int | None = None) -> frozenset[TopicPartition]:
        """Return the partitions that lack an in-sync replica.

        One that a reassignment is adding does not count, and neither does one on the `drained` broker.
        """
        running = {**view.running, **self._running}
        return frozenset(
            (topic, index)
            for topic, rows in self._lagging.items()
            for index, lagging in rows.items()
            if set(lagging) - {drained, *(found.adding if (found := running.get((topic, index))) else ())}
        )

    def _examine(self, topics: Collection[TopicState]) -> Steps[None]:
        """Incrementally record the ID and the out-of-sync replicas of each topic."""
        pace = StepTimer()
        for topic in topics:
            self.topic_ids[topic.name] = topic.id
            self._lagging.pop(topic.name, None)
            if topic.health_hint is not HealthHint.HEALTHY and (rows := dict(_lagging_replicas(topic.table))):
                self._lagging[topic.name] = rows
            if pace.is_over():
                yield
                pace.restart()


def _lagging_replicas(table: bytes) -> Iterator[tuple[int, Replicas]]:
    """Yield the index and the out-of-sync replicas of each partition that has any."""
    columns = (column(table, which) for which in (Column.LEADER, Column.REPLICAS, Column.ISR))
    for index, (leader, replicas, isr) in enumerate(zip(*columns, strict=True)):
        if leader < 0 or replicas != isr:
            in_sync = () if leader < 0 else lookup_replicas(isr)
            if lagging := tuple(broker for broker in lookup_replicas(replicas) if broker not in in_sync):
                yield index, lagging
