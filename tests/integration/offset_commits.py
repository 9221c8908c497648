"""Commits offsets on a real cluster."""

from collections.abc import Mapping
from contextlib import closing, suppress

from confluent_kafka import Consumer, KafkaException, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S


def commit(cluster: Sandbox, group: str, topic: str, offsets: Mapping[int, int]) -> None:
    """Commit offsets, retrying while the offsets topic is created or the coordinator moves."""
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "group.id": group, "log_level": 0}
    places = [TopicPartition(topic, index, offset) for index, offset in offsets.items()]

    def is_taken() -> bool:
        with closing(Consumer(settings)) as consumer, suppress(KafkaException):
            return not any(one.error for one in consumer.commit(offsets=places, asynchronous=False))
        return False

    wait_until(is_taken, SERVER_PATIENCE_S, f"{group} has committed")
