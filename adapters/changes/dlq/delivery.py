"""Writes one batch of dead letters to its target partitions, and reports what happened to each record."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from secrets import token_hex
from typing import Final

from ktui.adapters.changes.dlq.selection import OutgoingRecord
from ktui.adapters.client.batches.builder import BatchBuilder
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.dlq.journal import ProducedRecordLocation
from ktui.adapters.dlq.receipts import Receipt

_CAUSED_BY_A_RECORD: Final = frozenset({
    ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP, ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE,
})  # fmt: skip
_UNKNOWN_OFFSET: Final = -1


@dataclass
class Delivery:
    """The outcome of writing one batch: which records were stored, rejected or left unacknowledged."""

    stored: list[OutgoingRecord] = field(default_factory=list)
    written: ProducedRecordLocation | None = None
    """The position of the first stored record."""
    rejected: list[tuple[OutgoingRecord, RequestError]] = field(default_factory=list)
    """The records that their topic does not accept. Sending them again would fail in the same way."""
    uncertain: list[OutgoingRecord] = field(default_factory=list)
    """The records that were sent but not acknowledged."""
    failure: tuple[OutgoingRecord, AdapterError] | None = None
    """The first record that failed for a reason unrelated to its content, and the error."""
    receipts: list[Receipt] = field(default_factory=list)
    """The receipt for each stored record."""


async def deliver(
    producer: Producer, records: Sequence[OutgoingRecord], targets: Mapping[str, tuple[TopicDescription, int]]
) -> Delivery:
    """Write the records in order, and skip those that are rejected. `targets` has each topic and its size limit.

    Raises AdapterError only if the producer or its transaction could not be started.
    """
    queues: dict[TopicPartition, list[list[OutgoingRecord]]] = {}
    for item in records:
        queues.setdefault((item.topic, item.partition), [[]])[0].append(item)
    delivery = Delivery()
    producer_id = await producer.start()
    while queues and delivery.failure is None:
        groups = [queue.pop(0) for queue in queues.values()]
        batches = [_build_batch(group, *targets[group[0].topic]) for group in groups]
        await producer.send(batches)
        for queue, group, batch in zip(queues.values(), groups, batches, strict=True):
            queue[:0] = _record_batch_result(delivery, group, batch, producer_id.id)
        queues = {key: queue for key, queue in queues.items() if queue}
    return delivery


def _build_batch(group: Sequence[OutgoingRecord], topic: TopicDescription, max_bytes: int) -> ProducerBatch:
    """Build a producer batch from records that all go to the same partition."""
    records = BatchBuilder()
    for item in group:
        records.append(item.record.key, item.record.value, item.record.headers, item.record.timestamp_ms)
    return ProducerBatch(topic, group[0].partition, records, max_bytes)


def _record_batch_result(
    delivery: Delivery, group: list[OutgoingRecord], batch: ProducerBatch, producer_id: int
) -> list[list[OutgoingRecord]]:
    """Add a batch's result to the delivery, and return the groups of its records that are still to be sent."""
    error = batch.error
    if error is None:
        offset = _UNKNOWN_OFFSET if batch.base_offset is None else batch.base_offset
        delivery.written = delivery.written or ProducedRecordLocation(
            *batch.topic_partition, offset, producer_id
        )
        delivery.stored += group
        topic_id = batch.topic.id.hex() if batch.topic.id else None
        delivery.receipts += [Receipt(topic_id, batch.partition, offset, token_hex(4))] * len(group)
        return []
    if batch.may_be_stored or not isinstance(error, RequestError) or error.code not in _CAUSED_BY_A_RECORD:
        delivery.uncertain += group if batch.may_be_stored else []
        delivery.failure = delivery.failure or (group[0], error)
        return []
    invalid = {0} if len(group) == 1 else {*batch.invalid_records} & {*range(len(group))}
    if not invalid:  # The broker did not name the record, so bisect.
        return [group[: len(group) // 2], group[len(group) // 2 :]]
    delivery.rejected += [(group[index], error) for index in sorted(invalid)]
    rest = [item for index, item in enumerate(group) if index not in invalid]
    return [rest] if rest else []
