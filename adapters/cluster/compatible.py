"""Recognizes what is specific to servers that speak the Kafka protocol but are not Apache Kafka."""

from __future__ import annotations

from typing import Final

KAFKA_COMPATIBLE: Final = "Kafka-compatible"
"""The `Broker.version` of a server whose API versions match no Apache Kafka release."""
NOT_REPORTED: Final = "the server does not report this setting"
"""The suffix of the `MIN_ISR` failure's reason on servers that have no min.insync.replicas."""
NO_MODE_REPORTED: Final = "the brokers do not report whether the cluster uses KRaft or ZooKeeper"
"""The reason why the controller is unknown on servers that have the APIs of neither mode."""
_UNSUPPORTED_PHRASES: Final = ("the server does not support ", NOT_REPORTED, NO_MODE_REPORTED)


def is_unsupported_reason(reason: str | None) -> bool:
    """Return whether a failure reason says that the server lacks a feature, so that nothing needs fixing."""
    return reason is not None and any(phrase in reason for phrase in _UNSUPPORTED_PHRASES)
