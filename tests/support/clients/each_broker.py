"""Requests a topic's metadata from specific brokers.

Brokers learn of a change at different times, and librdkafka cannot choose which one it queries.
"""

from collections.abc import Iterable, Sequence

from kio.schema.metadata.v9 import request, response
from kio.schema.types import TopicName

from tests.support.clusters.simulated_brokers import ControllerSocket

RESPONSE_TIMEOUT_S = 5.0


def reported_leaders(address: str, topic: str) -> Sequence[int] | None:
    """Return the leader of each partition, or -1 if it has none, using a request that Kafka 2.4 supports.

    The result is empty if the topic does not exist, and None if the broker does not respond.
    """
    named = request.MetadataRequestTopic(name=TopicName(topic))
    received = request.MetadataRequest(
        topics=(named,),
        allow_auto_topic_creation=False,
        include_cluster_authorized_operations=False,
        include_topic_authorized_operations=False,
    )
    try:
        connection = ControllerSocket(int(address.rpartition(":")[2]), timeout_s=RESPONSE_TIMEOUT_S)
        try:
            (described,) = connection.exchange(received, response.MetadataResponse).topics
        finally:
            connection.close()
    except OSError:
        return None
    return [partition.leader_id for partition in described.partitions]


def all_report_leaders(addresses: Iterable[str], topic: str, partitions: int) -> bool:
    """Return whether every broker that responds reports this many partitions, each with a leader."""
    reported = [leaders for address in addresses if (leaders := reported_leaders(address, topic)) is not None]
    return bool(reported) and all(len(leaders) == partitions and min(leaders) >= 0 for leaders in reported)


def is_absent_everywhere(addresses: Iterable[str], topic: str) -> bool:
    """Return whether the topic is absent from every broker's metadata."""
    return not any(reported_leaders(address, topic) for address in addresses)
