"""Recognizes what is specific to servers that speak the Kafka protocol but are not Apache Kafka."""

from typing import Final

KAFKA_COMPATIBLE: Final = "Kafka-compatible"
"""The `Broker.version` of a server whose API versions match no Apache Kafka release."""
NOT_REPORTED: Final = "the server does not report this setting"
"""The suffix of the `MIN_ISR` failure's reason on servers that have no min.insync.replicas."""
NO_MODE_REPORTED: Final = "the brokers do not report whether the cluster uses KRaft or ZooKeeper"
"""The reason why the controller is unknown on servers that have the APIs of neither mode."""
