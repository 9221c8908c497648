"""Who writes to a topic: asked of the leader of each partition, and of the coordinators of transactions.

Leaders remember producers with an id: idempotent and transactional ones, for a day after their last batch unless
`producer.id.expiration.ms` says otherwise.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap, leader_text
from ktui.adapters.client.requests.describe_producers import ActiveProducer, describe_producers
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Fault
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NotSupported, RequestError
from ktui.adapters.transactions.diagnosis import Diagnosis, PartitionProducer, diagnose
from ktui.adapters.transactions.verdict import NO_VERDICT, TransactionStatus, TransactionVerdict
from ktui.frozen import frozen

_MOST_SERIOUS_FIRST: Final = (
    TransactionStatus.HANGING, TransactionStatus.UNKNOWN, TransactionStatus.COMPLETING, TransactionStatus.LIVE,
)  # fmt: skip


@frozen
class TopicProducer:
    """One producer id, with what each partition knows of it."""

    id: int
    on: Mapping[int, ActiveProducer]
    transaction: Transaction | None = None
    """None: it has no transactional id, or that is not told."""
    verdicts: Mapping[int, TransactionVerdict] = field(default_factory=dict)
    """By partition, for those on which it has an open transaction."""

    def verdict(self, partition: int) -> TransactionVerdict:
        """Return the verdict on its open transaction on this partition."""
        return self.verdicts.get(partition, NO_VERDICT)

    @property
    def epoch(self) -> int:
        return max(one.epoch for one in self.on.values())

    @property
    def last_write_ms(self) -> int:
        return max(one.last_write_ms for one in self.on.values())

    @property
    def open_since(self) -> dict[int, int]:
        """The first offset of its open transaction by partition."""
        return {
            index: one.open_since_offset
            for index, one in sorted(self.on.items())
            if one.open_since_offset is not None
        }

    @property
    def open_by_status(self) -> dict[TransactionStatus, dict[int, int]]:
        """`open_since` grouped by verdict, the most serious first."""
        found: dict[TransactionStatus, dict[int, int]] = {status: {} for status in _MOST_SERIOUS_FIRST}
        for index, offset in self.open_since.items():
            found[self.verdict(index).status][index] = offset
        return {status: offsets for status, offsets in found.items() if offsets}


@frozen
class TopicProducers:
    """Those with an open transaction first, then by their last write."""

    producers: tuple[TopicProducer, ...] = ()
    faults: tuple[Fault, ...] = field(default=())


async def fetch_topic_producers(
    pool: LinkPool, topic: Topic, brokers: Collection[int], *, timeout_s: float
) -> TopicProducers:
    """`brokers`: all that may coordinate transactions. AdapterError when no leader tells anything."""
    client, leaders = KafkaClient(pool, timeout_s=timeout_s), LeaderMap([topic])
    results = await client.on_leaders(
        ApiKey.DESCRIBE_PRODUCERS, leaders.online(topic.name), _describe, leaders
    )
    known, errors = known_values(results), leaders.first_errors(results)
    if errors and not known:
        raise next(iter(errors.values()))
    coordinators = {*brokers, *map(leaders.leader, results)} - {NO_LEADER}
    links = {broker: client.link(ApiKey.LIST_TRANSACTIONS, broker) for broker in coordinators}
    active = [
        PartitionProducer(*key, one, link) for key, (link, producers) in known.items() for one in producers
    ]
    diagnosis = await diagnose(links, active)
    listed = sorted(
        _by_id(active, diagnosis), key=lambda one: (not one.open_since, -one.last_write_ms, one.id)
    )
    # Brokers before 3.0 never report transactional IDs; the verdicts say so where it matters.
    failed = {broker: one for broker, one in diagnosis.errors.items() if not isinstance(one, NotSupported)}
    faults = (
        Fault(what, leader_text(topic.name, broker), str(error), time.time())
        for what, by_broker in (("producers", errors), ("transactional IDs", failed))
        for broker, error in by_broker.items()
    )
    reasons = dict.fromkeys(one.reason for one in diagnosis.verdicts.values() if one.reason is not None)
    unknown = (Fault("transaction status", topic.name, reason, time.time()) for reason in reasons)
    return TopicProducers(tuple(listed), (*unknown, *faults))


def _by_id(active: Sequence[PartitionProducer], diagnosis: Diagnosis) -> Iterator[TopicProducer]:
    found: dict[int, dict[int, ActiveProducer]] = {}
    verdicts: dict[int, dict[int, TransactionVerdict]] = {}
    for one in active:
        is_open = one.key in diagnosis.verdicts
        producer = one.producer if is_open else one.producer._replace(open_since_offset=None)
        found.setdefault(producer.id, {})[one.partition] = producer
    for (_, partition, id_), verdict in diagnosis.verdicts.items():
        verdicts.setdefault(id_, {})[partition] = verdict
    for id_, on in found.items():
        yield TopicProducer(id_, on, diagnosis.transactions.get(id_), verdicts.get(id_, {}))


async def _describe(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> Mapping[TopicPartition, tuple[Link, tuple[ActiveProducer, ...]] | AdapterError]:
    """Return each partition's producers with the link to its leader, which the diagnosis queries again."""
    try:
        response = await describe_producers(link, partitions)
    except NotSupported:
        raise NotSupported("Listing a topic's producers requires Kafka 2.8 or later.") from None
    return {key: one if isinstance(one, RequestError) else (link, one) for key, one in response.items()}


__getattr__ = old_names_of(__name__)
