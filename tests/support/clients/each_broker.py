"""What one certain broker tells of a topic: brokers learn of a change one after the other, and librdkafka asks any."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kio.schema.metadata.v9 import request, response
from kio.schema.types import TopicName

from tests.support.clusters.simulated_brokers import ControllerSocket

ANSWER_S = 5.0


def leaders_told(address: str, topic: str) -> Sequence[int] | None:
    """The leader of each partition (-1: none); empty: no such topic; None: no answer. Asked as Kafka 2.4 can be."""
    named = request.MetadataRequestTopic(name=TopicName(topic))
    received = request.MetadataRequest(
        topics=(named,),
        allow_auto_topic_creation=False,
        include_cluster_authorized_operations=False,
        include_topic_authorized_operations=False,
    )
    try:
        connection = ControllerSocket(int(address.rpartition(":")[2]), timeout_s=ANSWER_S)
        try:
            (described,) = connection.exchange(received, response.MetadataResponse).topics
        finally:
            connection.close()
    except OSError:
        return None
    return [partition.leader_id for partition in described.partitions]


def all_lead(addresses: Iterable[str], topic: str, partitions: int) -> bool:
    """Whether every broker that answers knows so many partitions, each with a leader."""
    reported = [leaders for address in addresses if (leaders := leaders_told(address, topic)) is not None]
    return bool(reported) and all(len(leaders) == partitions and min(leaders) >= 0 for leaders in reported)


def none_tells(addresses: Iterable[str], topic: str) -> bool:
    """Whether no broker tells of the topic."""
    return not any(leaders_told(address, topic) for address in addresses)
