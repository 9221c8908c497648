"""DescribeProducers (61): who has written to partitions of late, as their leader remembers it (2.8)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import refusal
from ktui.adapters.common.errors import RequestError

_NONE: Final = -1


class ActiveProducer(NamedTuple):
    """One that is idempotent or transactional: others are not remembered."""

    id: int
    epoch: int
    last_sequence: int
    last_write_ms: int
    """Of its newest batch, by the batch's timestamp."""
    open_since_offset: int | None
    """The first record of its open transaction on this partition; None: it has none here."""
    coordinator_epoch: int = _NONE
    """Of the last marker that was written for it, or -1. An abort must not use a higher one."""


async def describe_producers(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> dict[tuple[str, int], tuple[ActiveProducer, ...] | RequestError]:
    """By topic and partition index, asked of the leader. Needs Read on the topics."""
    request = {
        "topics": [{"name": name, "partition_indexes": list(indexes)} for name, indexes in partitions.items()]
    }
    response = await exchange(link, ApiKey.DESCRIBE_PRODUCERS, request)
    return {
        (str(topic.name), part.partition_index): refusal(
            part.error_code, part.error_message, needs=f"Read on topic {topic.name}"
        )
        if part.error_code
        else tuple(
            ActiveProducer(
                one.producer_id,
                one.producer_epoch,
                one.last_sequence,
                one.last_timestamp,
                None if one.current_txn_start_offset == _NONE else one.current_txn_start_offset,
                one.coordinator_epoch,
            )
            for one in part.active_producers
        )
        for topic in response.topics
        for part in topic.partitions
    }
