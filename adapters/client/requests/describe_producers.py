"""DescribeProducers (61): the recent producers of partitions, as tracked by their leader (Kafka 2.8)."""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.common.errors import RequestError

_NONE: Final = -1


class ActiveProducer(NamedTuple):
    """An idempotent or transactional producer's state on one partition. Brokers do not track other producers."""

    id: int
    epoch: int
    last_sequence: int
    last_write_ms: int
    """The timestamp of the producer's latest batch."""
    open_since_offset: int | None
    """The first offset of its open transaction on this partition, or None if it has none."""
    coordinator_epoch: int = _NONE
    """The coordinator epoch of the producer's last marker, or -1. An abort must not use a higher one."""


async def describe_producers(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> dict[tuple[str, int], tuple[ActiveProducer, ...] | RequestError]:
    """Return the active producers or an error for each partition.

    The link must lead to the partitions' leader. Requires Read on the topics.
    """
    denials = Denials(link, ApiKey.DESCRIBE_PRODUCERS, "topic", partitions)
    wanted = {name: partitions[name] for name in denials.to_request}
    found = {} if denials.covers_all else await _describe(link, wanted)
    denials.record({name: result for (name, _), result in found.items()})
    found.update(
        ((name, index), error) for name, error in denials.remembered.items() for index in partitions[name]
    )
    return found


async def _describe(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> dict[tuple[str, int], tuple[ActiveProducer, ...] | RequestError]:
    request = {
        "topics": [{"name": name, "partition_indexes": list(indexes)} for name, indexes in partitions.items()]
    }
    response = await exchange(link, ApiKey.DESCRIBE_PRODUCERS, request)
    return {
        (str(topic.name), part.partition_index): error_for_code(
            part.error_code, part.error_message, needs=f"Read on topic {topic.name}"
        )
        if part.error_code
        else tuple(
            ActiveProducer(
                producer.producer_id,
                producer.producer_epoch,
                producer.last_sequence,
                producer.last_timestamp,
                None if producer.current_txn_start_offset == _NONE else producer.current_txn_start_offset,
                producer.coordinator_epoch,
            )
            for producer in part.active_producers
        )
        for topic in response.topics
        for part in topic.partitions
    }
