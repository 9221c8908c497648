"""Reads the current replicas of partitions, and checks that they still match a plan."""

from collections.abc import Collection, Mapping

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.request_errors import PreconditionError, kafka_error
from ktui.adapters.partitions.model import Replicas


async def fetch_partitions(
    admin: BrokerAdmin, keys: Collection[TopicPartition]
) -> dict[TopicPartition, Partition]:
    """Fetch the current state of the partitions. Raises RequestError if one does not exist."""
    topics = await admin.describe_topics(sorted({topic for topic, _ in keys}))
    current = {(name, p.index): p for name, topic in topics.items() for p in topic.partitions}
    for key in keys:
        if key not in current:
            text = f"Partition {key[0]}-{key[1]} does not exist, or you are not authorized to describe it."
            raise kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)
    return {key: current[key] for key in keys}


async def fetch_replicas(
    admin: BrokerAdmin, keys: Collection[TopicPartition]
) -> dict[TopicPartition, Replicas]:
    """Fetch the current replicas of the partitions. Raises RequestError if one does not exist."""
    return {key: row.replicas for key, row in (await fetch_partitions(admin, keys)).items()}


async def check_replicas_unchanged(admin: BrokerAdmin, planned: Mapping[TopicPartition, Replicas]) -> None:
    """Raise RequestError if a partition's replicas have changed since the plan was made.

    Otherwise, a replica that was added in the meantime would be removed without appearing in the plan.
    """
    for (topic, index), replicas in (await fetch_replicas(admin, planned)).items():
        if replicas != planned[topic, index]:
            text = (
                f"Nothing was reassigned: the replicas of {topic}-{index} have changed since the plan was made. "
                "Review them and try again."
            )
            raise PreconditionError("CHANGED_MEANWHILE", text)
