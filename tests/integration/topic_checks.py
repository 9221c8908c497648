"""Checks topics on a real cluster."""

from confluent_kafka import KafkaError, KafkaException

from tests.support.clients.independent import Librdkafka


def try_create_topic(client: Librdkafka, name: str, partitions: int) -> bool:
    """Create the topic. Return False if a topic of that name is still being deleted, in ZooKeeper mode."""
    try:
        client.create(name, partitions)
    except KafkaException as error:
        if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise
        return False
    return True
