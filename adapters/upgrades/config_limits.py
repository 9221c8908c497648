"""The server config values that Kafka 3.9 accepts and a later release rejects at startup.

`tests/integration/test_upgrade_configs.py` compares these with each release's own `KafkaConfig`.
"""

from typing import Final

from ktui.adapters.client.requests.config_values import ConfigValue

QUORUM_TIMEOUTS: Final = tuple(
    f"controller.quorum.{name}.ms"
    for name in (
        "append.linger", "election.backoff.max", "election.timeout", "fetch.timeout", "request.timeout",
        "retry.backoff",
    )
)  # fmt: skip
_REQUIRED_LISTS: Final = (
    "advertised.listeners",
    "listeners",
    "log.dir",
    "log.dirs",
    "group.consumer.assignors",
)
STRICT_LISTS: Final = (
    *_REQUIRED_LISTS, "controller.listener.names", "early.start.listeners",
    "kafka.metrics.reporters", "metric.reporters",
    "*sasl.enabled.mechanisms", "*sasl.kerberos.principal.to.local.rules", "*sasl.oauthbearer.expected.audience",
    "*ssl.cipher.suites", "*ssl.enabled.protocols",
)  # fmt: skip
"""The lists that may not have an empty item. The wildcard stands for a listener prefix."""
MAX_RECORD_LOCKS: Final = 4_000
"""The default of `group.share.max.partition.max.record.locks`."""
_REMOVED_OAUTH_PACKAGE: Final = "org.apache.kafka.common.security.oauthbearer.secured."


def has_empty_item(config: ConfigValue) -> bool:
    """Return whether a list has a stray comma, or is empty although it may not be."""
    if config.value is None or config.name.startswith("zookeeper."):
        return False
    items = [item.strip() for item in config.value.split(",")]
    return "" in items and (len(items) > 1 or config.name in _REQUIRED_LISTS)


def is_removed_oauth_class(config: ConfigValue) -> bool:
    return (config.value or "").strip().startswith(_REMOVED_OAUTH_PACKAGE)
