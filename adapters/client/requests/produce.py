"""A producer's requests: InitProducerId (22), AddPartitionsToTxn (24), Produce (0) and EndTxn (26).

Kafka 4.0 changed who adds partitions to a transaction and when the epoch increases (KIP-890). These functions use the
earlier versions, which every broker accepts.
"""

from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Any, Final, NamedTuple

from ktui.adapters.client.batches.builder import ProducerId
from ktui.adapters.client.connections.codec import ApiKey, exchange, get_codec
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_for_code,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import RequestError

_HIGHEST: Final = 2
_LOWEST_PRODUCE: Final = 3
"""The first version that carries message format 2."""
_HIGHEST_PRODUCE: Final = 9
_ACKS_ALL: Final = -1
_NO_SUCH_PRODUCER: Final = ProducerId(2**63 - 1, 0)
_FENCED: Final = frozenset({ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.PRODUCER_FENCED})
_UNDER_MIN_ISR: Final = "the partition has fewer in-sync replicas than min.insync.replicas requires"
_REASONS: Final[Mapping[int, str]] = {
    ErrorCode.MESSAGE_TOO_LARGE: "the record exceeds the topic's max.message.bytes, either as sent or after the "
    "broker applies compression.type",
    ErrorCode.RECORD_LIST_TOO_LARGE: "the batch exceeds the topic's segment.bytes",
    ErrorCode.NOT_ENOUGH_REPLICAS: _UNDER_MIN_ISR,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND: _UNDER_MIN_ISR,
    ErrorCode.INVALID_RECORD: "the record failed the broker's validation (for example, a compacted topic "
    "requires a key)",
    ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT: "the topic's message.format.version is older than 0.11, which "
    "idempotent writes require. Use kafka-console-producer.sh, or raise the version once every consumer of the "
    "topic supports the newer format",
    ErrorCode.INVALID_TIMESTAMP: "the record's timestamp is outside the range that the topic accepts",
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: "the topic no longer exists",
}


class PartitionResponse(NamedTuple):
    """A leader's response to one batch."""

    code: int
    base_offset: int
    invalid_records: tuple[int, ...]
    """The indexes of the records that made the broker reject the batch, if it names them (Kafka 2.4 and later)."""


class ProduceResponse(NamedTuple):
    """The per-partition results and the throttle time of a Produce request."""

    partitions: Mapping[TopicPartition, PartitionResponse]
    throttle_s: float
    """How long the broker will ignore this connection because a quota was exceeded."""


def load_producer_codecs() -> None:
    """Build the codecs that a producer needs for current brokers, which takes tens of milliseconds."""
    get_codec(ApiKey.INIT_PRODUCER_ID, _HIGHEST)
    get_codec(ApiKey.PRODUCE, _HIGHEST_PRODUCE)


async def may_write_to(link: Link, transactional_id: str) -> bool:
    """Return whether the principal has Write on the transactional ID, without affecting its producer.

    This sends EndTxn for a producer that does not exist. Brokers check the permission before they reject it.
    """
    try:
        await end_transaction(link, transactional_id, _NO_SUCH_PRODUCER, commits=False)
    except RequestError as error:
        return error.code != ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    return True


async def init_producer_id(link: Link, transactional_id: str | None, txn_timeout: timedelta) -> ProducerId:
    """Return a new producer ID or epoch. This fences the previous user of the ID and ends its open transaction."""
    request = {"transactional_id": transactional_id, "transaction_timeout": txn_timeout}
    response = await exchange(link, ApiKey.INIT_PRODUCER_ID, request, highest=_HIGHEST)
    _raise_for_error(response.error_code, transactional_id)
    return ProducerId(response.producer_id, response.producer_epoch)


async def add_partitions(
    link: Link, transactional_id: str, producer: ProducerId, partitions: Iterable[TopicPartition]
) -> None:
    """Add the partitions to the producer's transaction, which starts with the first such request."""
    by_topic: dict[str, list[int]] = {}
    for topic, partition in partitions:
        by_topic.setdefault(topic, []).append(partition)
    request = {
        "v3_and_below_transactional_id": transactional_id,
        "v3_and_below_producer_id": producer.id,
        "v3_and_below_producer_epoch": producer.epoch,
        "v3_and_below_topics": [
            {"name": name, "partitions": tuple(indexes)} for name, indexes in by_topic.items()
        ],
    }
    response = await exchange(link, ApiKey.ADD_PARTITIONS_TO_TXN, request, highest=_HIGHEST)
    codes = [
        (part.partition_error_code, topic.name)
        for topic in response.results_by_topic_v3_and_below
        for part in topic.results_by_partition
    ]
    for code, name in sorted(codes, key=lambda entry: entry[0] == ErrorCode.OPERATION_NOT_ATTEMPTED):
        _raise_for_error(code, transactional_id, name)


async def produce(
    link: Link, transactional_id: str | None, batches: Mapping[TopicPartition, bytes], acks_timeout: timedelta
) -> ProduceResponse:
    """Send one batch to each partition, and wait until all in-sync replicas have it (acks=all)."""
    by_topic: dict[str, list[Mapping[str, object]]] = {}
    for (topic, partition), batch in batches.items():
        by_topic.setdefault(topic, []).append({"index": partition, "records": batch})
    request = {
        "transactional_id": transactional_id,
        "acks": _ACKS_ALL,
        "timeout": acks_timeout,
        "topic_data": [{"name": name, "partition_data": data} for name, data in by_topic.items()],
    }
    response = await exchange(link, ApiKey.PRODUCE, request, lowest=_LOWEST_PRODUCE, highest=_HIGHEST_PRODUCE)
    partitions = {
        (topic.name, part.index): _partition_response(part)
        for topic in response.responses
        for part in topic.partition_responses
    }
    return ProduceResponse(partitions, response.throttle_time.total_seconds())


def _partition_response(part: Any) -> PartitionResponse:
    """Convert one partition entry of a Produce response."""
    invalid = tuple(error.batch_index for error in getattr(part, "record_errors", ()))
    return PartitionResponse(part.error_code, part.base_offset, invalid)


async def end_transaction(link: Link, transactional_id: str, producer: ProducerId, *, commits: bool) -> None:
    """Commit or abort the producer's transaction."""
    request = {
        "transactional_id": transactional_id,
        "producer_id": producer.id,
        "producer_epoch": producer.epoch,
        "committed": commits,
    }
    _raise_for_error(
        (await exchange(link, ApiKey.END_TXN, request, highest=_HIGHEST)).error_code, transactional_id
    )


def _raise_for_error(code: int, transactional_id: str | None, topic: str | None = None) -> None:
    """Raise the producer's exception for an error code, unless the code is 0."""
    if code:
        raise producer_error(code, transactional_id, topic)


def producer_error(code: int, transactional_id: str | None, topic: str | None) -> RequestError:
    """Return the exception for an error code in the response to a produce or transaction request."""
    if code in _FENCED and transactional_id is not None:
        return error_for_code(
            code,
            f"another producer took over transactional ID {transactional_id}, or the transaction timed out",
        )
    if code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return error_for_code(code, needs=f"Write on transactional ID {transactional_id}")
    needs = "Write on a topic" if topic is None else f"Write on topic {topic}"
    if code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        needs += " (before Kafka 2.8, also IdempotentWrite on the cluster)"
    reason = _REASONS.get(code) or describe_error_code(code)
    return error_for_code(code, reason if topic is None else f"{topic}: {reason}", needs=needs)
