"""Encodes member assignments."""

import struct

from kio.schema.consumer_protocol_assignment.v3 import data as assignment_v3
from kio.serial import entity_writer


def assignment(*topics: tuple[str, tuple[int, ...]]) -> bytes:
    import io

    stream = io.BytesIO()
    made = assignment_v3.ConsumerProtocolAssignment(
        assigned_partitions=tuple(
            assignment_v3.TopicPartition(topic=topic, partitions=parts)  # type: ignore[arg-type]
            for topic, parts in topics
        ),
        user_data=None,
    )
    entity_writer(assignment_v3.ConsumerProtocolAssignment)(stream, made)
    return struct.pack(">h", 3) + stream.getvalue()
