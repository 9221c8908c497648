"""The sandbox's sample consumer groups: one keeps up, one is too slow and one is stalled."""

import asyncio
from typing import Any, Final

lazy from aiokafka import AIOKafkaConsumer, TopicPartition

from ktui.frozen import frozen

_MAX_POLL_INTERVAL_MS: Final = 24 * 3_600_000
"""The time that a member may go without polling. It is long so that the stalled consumer stays in its group."""


@frozen
class SampleConsumer:
    """The behavior of a sample consumer, which is the only member of its group."""

    group: str
    topic: str
    pause_s: float = 0.0
    """The pause after each record."""
    stops_after: int | None = None
    """The number of records after which the consumer stalls but stays in the group."""
    part: float = 1.0
    """The fraction of the topic that is committed when no live consumer runs."""


SAMPLE_CONSUMERS: Final = (
    SampleConsumer("shipping", "orders"),
    SampleConsumer("billing", "orders", pause_s=1.0, part=0.6),
    SampleConsumer("reports", "payments", stops_after=20, part=0.1),
)


async def consume_forever(servers: str, reader: SampleConsumer) -> None:
    """Run a sample consumer until cancelled, committing after each record."""
    consumer = _create_consumer(servers, reader, reader.topic)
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


async def commit_partial_offsets(servers: str, reader: SampleConsumer) -> None:
    """Commit offsets as if the group had consumed the fraction `reader.part` of each partition."""
    consumer = _create_consumer(servers, reader)
    await consumer.start()
    try:
        # aiokafka has no public way to load the metadata of a topic without subscribing to it.
        await consumer._client.set_topics({reader.topic})  # noqa: SLF001
        partitions = [
            TopicPartition(reader.topic, index) for index in consumer.partitions_for_topic(reader.topic)
        ]
        consumer.assign(partitions)
        end_offsets = await consumer.end_offsets(partitions)
        await consumer.commit({partition: int(end * reader.part) for partition, end in end_offsets.items()})
    finally:
        await consumer.stop()


def _create_consumer(servers: str, reader: SampleConsumer, *topics: str) -> Any:
    """Create an aiokafka consumer in the sample consumer's group, with auto-commit disabled."""
    return AIOKafkaConsumer(
        *topics,
        bootstrap_servers=servers,
        client_id=f"{reader.group}-1",
        group_id=reader.group,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        max_poll_interval_ms=_MAX_POLL_INTERVAL_MS,
    )
