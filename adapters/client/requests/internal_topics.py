"""Finds internal topics that do not exist and need more replicas than the cluster has brokers.

Kafka creates these topics on first use. If it cannot, clients only see COORDINATOR_NOT_AVAILABLE and retry forever.
"""

from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_TOPIC

REPLICATION_SETTINGS: Final[Mapping[str, str]] = {
    OFFSETS_TOPIC: "offsets.topic.replication.factor",
    TRANSACTION_TOPIC: "transaction.state.log.replication.factor",
    SHARE_STATE_TOPIC: "share.coordinator.state.topic.replication.factor",
}
_ABSENT: Final = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_REPLICATION_FACTOR)
_FEATURES: Final[Mapping[str, str]] = {
    OFFSETS_TOPIC: "consumer groups",
    TRANSACTION_TOPIC: "transactions",
    SHARE_STATE_TOPIC: "share groups",
}


async def uncreatable_topics(
    link: Link, broker: int, broker_count: int, topics: Collection[str] = REPLICATION_SETTINGS.keys()
) -> dict[str, str]:
    """Return the reason for each of these topics that cannot be created. `link` must lead to `broker`.

    A topic that ACLs hide may exist, and is left out. Raises AuthorizationError without DescribeConfigs on Cluster.
    """
    values = await describe_broker_configs(link, broker, keys=[REPLICATION_SETTINGS[name] for name in topics])
    brokers = "1 broker" if broker_count == 1 else f"{broker_count} brokers"
    reasons: dict[str, str] = {}
    for topic in topics:
        setting = REPLICATION_SETTINGS[topic]
        factor = (values[setting].value if setting in values else None) or ""
        if factor.isdecimal() and int(factor) > broker_count:
            reasons[topic] = (
                f"{setting} is {factor}, but the cluster has {brokers}, so {_FEATURES[topic]} do not work"
            )
    if not reasons:
        return {}
    # Old brokers create any internal topic that a Metadata request names, so name only those for which that fails.
    response = await read_named_metadata(link, list(reasons))
    return {topic: reason for topic, reason in reasons.items() if response.topic_errors.get(topic) in _ABSENT}


def uncreatable_message(topic: str, reason: str) -> str:
    """Return the complete message for a reason from `uncreatable_topics`."""
    # Before Kafka 4.0, DescribeCluster omits brokers that are down, so the count can be too low.
    advice = "Start any broker that is down. Otherwise add brokers, or lower the setting and restart."
    return f"{topic} cannot be created: {reason}. {advice}"
