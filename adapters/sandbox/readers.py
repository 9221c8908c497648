"""Groups that read what a sandbox writes: one keeps up, one is too slow, and one stands still."""

from __future__ import annotations

import asyncio
from typing import Any, Final

from ktui.frozen import frozen

_NEVER_LEFT_OUT_MS: Final = 24 * 3_600_000
"""How long a member may go without taking records."""


@frozen
class Reader:
    """One member of one group."""

    group: str
    topic: str
    pause_s: float = 0.0
    """After each record."""
    stops_after: int | None = None
    """After this many records it stops reading but stays in the group."""
    part: float = 1.0
    """How much of the topic it has read where nobody goes on reading."""


READERS: Final = (
    Reader("shipping", "orders"),
    Reader("billing", "orders", pause_s=1.0, part=0.6),
    Reader("reports", "payments", stops_after=20, part=0.1),
)


async def keep_reading(servers: str, reader: Reader) -> None:
    """Until cancelled."""
    consumer = _consumer(servers, reader, reader.topic)
    await consumer.start()
    try:
        count = 0
        async for _ in consumer:
            count += 1
            await consumer.commit()
            if count == reader.stops_after:
                await asyncio.Event().wait()
            await asyncio.sleep(reader.pause_s)
    finally:
        await consumer.stop()


async def commit_part(servers: str, reader: Reader) -> None:
    """Leave the offsets of a group that has read a part of each partition."""
    from aiokafka import TopicPartition

    consumer = _consumer(servers, reader)
    await consumer.start()
    try:
        await consumer._client.set_topics({reader.topic})
        partitions = [
            TopicPartition(reader.topic, index) for index in consumer.partitions_for_topic(reader.topic)
        ]
        consumer.assign(partitions)
        ends = await consumer.end_offsets(partitions)
        await consumer.commit({each: int(end * reader.part) for each, end in ends.items()})
    finally:
        await consumer.stop()


def _consumer(servers: str, reader: Reader, *topics: str) -> Any:
    from aiokafka import AIOKafkaConsumer

    return AIOKafkaConsumer(
        *topics,
        bootstrap_servers=servers,
        client_id=f"{reader.group}-1",
        group_id=reader.group,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        max_poll_interval_ms=_NEVER_LEFT_OUT_MS,
    )
