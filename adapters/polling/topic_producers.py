"""Fetches a topic's producers from its partition leaders and the transaction coordinators.

Leaders remember only idempotent and transactional producers, for a day after their last batch unless
`producer.id.expiration.ms` is set.
"""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap, leader_text
from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.transactions.diagnosis import (
    Diagnosis,
    PartitionProducer,
    describe_leader_producers,
    diagnose,
)
from ktui.adapters.transactions.examination import coordinator_links
from ktui.adapters.transactions.verdict import (
    MOST_SERIOUS_FIRST,
    NO_VERDICT,
    TransactionStatus,
    TransactionVerdict,
)
from ktui.frozen import frozen

_PRODUCERS: Final = "producers"


@frozen
class TopicProducer:
    """A producer of a topic, with its state on each partition."""

    id: int
    on: Mapping[int, ActiveProducer]
    """The producer's state by partition index."""
    transaction: Transaction | None = None
    """The producer's transaction, or None if it has no transactional ID or none was reported."""
    verdicts: Mapping[int, TransactionVerdict] = field(default_factory=dict)
    """The verdict for each partition on which the producer has an open transaction."""

    def verdict(self, partition: int) -> TransactionVerdict:
        """Return the verdict on the producer's open transaction on a partition."""
        return self.verdicts.get(partition, NO_VERDICT)

    @property
    def epoch(self) -> int:
        """Return the producer's highest epoch on any partition."""
        return max(state.epoch for state in self.on.values())

    @property
    def last_write_ms(self) -> int:
        """Return the timestamp of the producer's latest write to any partition."""
        return max(state.last_write_ms for state in self.on.values())

    @property
    def open_since(self) -> dict[int, int]:
        """Return the first offset of the producer's open transaction, by partition."""
        return {
            index: state.open_since_offset
            for index, state in sorted(self.on.items())
            if state.open_since_offset is not None
        }

    @property
    def open_by_status(self) -> dict[TransactionStatus, dict[int, int]]:
        """Return `open_since` grouped by transaction status, with the most serious status first."""
        found: dict[TransactionStatus, dict[int, int]] = {status: {} for status in MOST_SERIOUS_FIRST}
        for index, offset in self.open_since.items():
            found[self.verdict(index).status][index] = offset
        return {status: offsets for status, offsets in found.items() if offsets}


@frozen
class TopicProducers:
    """The producers of a topic, and any faults. Those with an open transaction come first, then the latest writers."""

    producers: tuple[TopicProducer, ...] = ()
    faults: tuple[ReadFailure, ...] = field(default=())

    @property
    def gaps(self) -> tuple[ReadFailure, ...]:
        """The faults that may have left producers out. The others leave only their transactions unknown."""
        return tuple(fault for fault in self.faults if fault.what == _PRODUCERS)


async def fetch_topic_producers(
    pool: LinkPool,
    topic: Topic,
    brokers: Collection[int],
    *,
    timeout_s: float,
    waits_for_leaders: bool = False,
) -> TopicProducers:
    """Fetch a topic's active producers, and diagnose their open transactions.

    `brokers` lists all brokers that may coordinate transactions. Offline partitions are skipped, unless
    `waits_for_leaders` is set. Raises AdapterError if every leader fails.
    """
    client = KafkaClient(pool, timeout_s=timeout_s)
    leaders = LeaderMap([topic])
    everywhere = [(topic.name, index) for index in range(topic.partition_count)]
    partitions = everywhere if waits_for_leaders else leaders.online(topic.name)
    retry = RetryPolicy(timeout_s, waits_for_leader=True) if waits_for_leaders else None
    results = await client.on_leaders(
        ApiKey.DESCRIBE_PRODUCERS, partitions, describe_leader_producers, leaders, retry=retry
    )
    known = known_values(results)
    errors = leaders.first_errors(results)
    if errors and not known:
        raise next(iter(errors.values()))
    coordinators = {*brokers, *map(leaders.leader, results)} - {NO_LEADER}
    active = [entry for entries in known.values() for entry in entries]
    diagnosis = await diagnose(coordinator_links(client, coordinators), active)
    listed = sorted(
        _group_by_producer(active, diagnosis),
        key=lambda producer: (not producer.open_since, -producer.last_write_ms, producer.id),
    )
    # Brokers before 3.0 never report transactional IDs; the verdicts say so where it matters.
    failed = {
        broker: error
        for broker, error in diagnosis.errors.items()
        if not isinstance(error, NotSupportedError)
    }
    faults = (
        ReadFailure.from_error(fault_name, leader_text(topic.name, broker), error, time.time())
        for fault_name, by_broker in ((_PRODUCERS, errors), ("transactional IDs", failed))
        for broker, error in by_broker.items()
    )
    reasons = {
        verdict.reason: verdict.failure_kind
        for verdict in diagnosis.verdicts.values()
        if verdict.reason is not None
    }
    unknown = (
        ReadFailure("transaction status", topic.name, reason, time.time(), kind=kind)
        for reason, kind in reasons.items()
    )
    return TopicProducers(tuple(listed), (*unknown, *faults))


def _group_by_producer(active: Sequence[PartitionProducer], diagnosis: Diagnosis) -> Iterator[TopicProducer]:
    """Yield one `TopicProducer` per producer ID, combining its per-partition states with the diagnosis."""
    found: dict[int, dict[int, ActiveProducer]] = {}
    verdicts: dict[int, dict[int, TransactionVerdict]] = {}
    for entry in active:
        is_open = entry.key in diagnosis.verdicts
        producer = entry.producer if is_open else entry.producer._replace(open_since_offset=None)
        found.setdefault(producer.id, {})[entry.partition] = producer
    for (_, partition, id_), verdict in diagnosis.verdicts.items():
        verdicts.setdefault(id_, {})[partition] = verdict
    for id_, states in found.items():
        yield TopicProducer(id_, states, diagnosis.transactions.get(id_), verdicts.get(id_, {}))
