"""Who writes to a topic: asked of the leader of each partition, and of the coordinators of transactions.

Leaders remember producers with an id: idempotent and transactional ones, for a day after their last batch unless
`producer.id.expiration.ms` says otherwise.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import field
from typing import Final, Protocol

from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.requests.describe_producers import ActiveProducer, describe_producers
from ktui.adapters.client.requests.transactions import Transaction
from ktui.adapters.cluster.model import Fault
from ktui.adapters.cluster.partitions import led_by
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, NotSupported, RequestError
from ktui.adapters.transactions.diagnosis import Diagnosis, PartitionProducer, diagnose
from ktui.adapters.transactions.verdict import NO_VERDICT, TransactionStatus, TransactionVerdict
from ktui.frozen import frozen

_MOST_SERIOUS_FIRST: Final = (
    TransactionStatus.HANGING, TransactionStatus.UNKNOWN, TransactionStatus.COMPLETING, TransactionStatus.LIVE,
)  # fmt: skip


class ProducerLinks(Protocol):
    """The part of `BrokerPool` that is used here."""

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link: ...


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
    pool: ProducerLinks, topic: Topic, brokers: Collection[int], *, timeout_s: float
) -> TopicProducers:
    """`brokers`: all that may coordinate transactions. AdapterError when no leader tells anything."""
    by_leader = dict(led_by(topic.table))
    told = await asyncio.gather(
        *(_at_leader(pool, topic.name, leader, some, timeout_s) for leader, some in by_leader.items())
    )
    errors = {
        leader: one for leader, one in zip(by_leader, told, strict=True) if isinstance(one, AdapterError)
    }
    if errors and len(errors) == len(by_leader):
        raise next(iter(errors.values()))
    links = {broker: pool.link(broker, Lane.READ, timeout_s=timeout_s) for broker in {*brokers, *by_leader}}
    active = [
        PartitionProducer(topic.name, index, one, links[leader])
        for leader, answer in zip(by_leader, told, strict=True)
        if not isinstance(answer, AdapterError)
        for index, producers in answer.items()
        for one in producers
    ]
    diagnosis = await diagnose(links, active)
    listed = sorted(
        _by_id(active, diagnosis), key=lambda one: (not one.open_since, -one.last_write_ms, one.id)
    )
    # Brokers before 3.0 never report transactional IDs; the verdicts say so where it matters.
    failed = {broker: one for broker, one in diagnosis.errors.items() if not isinstance(one, NotSupported)}
    faults = (
        Fault(what, f"{topic.name}, broker {broker}", str(error), time.time())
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


async def _at_leader(
    pool: ProducerLinks, name: str, leader: int, indexes: Sequence[int], timeout_s: float
) -> dict[int, tuple[ActiveProducer, ...]] | AdapterError:
    try:
        told = await describe_producers(pool.link(leader, Lane.READ, timeout_s=timeout_s), {name: indexes})
    except NotSupported:
        return NotSupported("Brokers before Kafka 2.8 do not tell who writes to a topic.")
    except AdapterError as error:
        return error
    known = {index: one for (_, index), one in told.items() if not isinstance(one, RequestError)}
    refused = next((one for one in told.values() if isinstance(one, RequestError)), None)
    return known if known or refused is None else refused
