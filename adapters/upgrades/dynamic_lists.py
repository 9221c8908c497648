"""Detects the dynamic broker configs that Kafka 3.9 applies and a later release ignores."""

from typing import Final

from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.upgrades.detectors import DYNAMIC

UNIQUE_LISTS: Final = (
    "log.cleanup.policy", "metric.reporters", "*sasl.enabled.mechanisms",
    "*sasl.kerberos.principal.to.local.rules", "*ssl.cipher.suites", "*ssl.enabled.protocols",
)  # fmt: skip
"""The lists that may not repeat an item. The wildcard stands for a listener prefix."""


def has_dynamic_duplicate(config: ConfigValue) -> bool:
    """Return whether a dynamic list repeats an item. In a file, Kafka just drops the duplicate."""
    items = [item.strip() for item in (config.value or "").split(",")]
    return config.source in DYNAMIC and len(set(items)) < len(items)
