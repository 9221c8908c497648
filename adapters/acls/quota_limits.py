"""Defines the quota types with their Kafka keys and display names, and formats their values."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.common.formats import format_throughput
from ktui.frozen import frozen


@frozen
class QuotaType:
    """A type of client quota, such as the producer byte rate."""

    key: str
    """The config key in Kafka."""
    name: str
    """The display name. With hyphens instead of spaces, it is also the option name."""
    unit: str
    """The suffix for values. It is empty for byte rates, whose unit depends on the value."""
    is_per_ip: bool = False
    is_per_broker: bool = True
    """Whether each broker enforces the quota separately."""

    @property
    def option_name(self) -> str:
        """Return the name with hyphens instead of spaces, as used for command-line options."""
        return self.name.replace(" ", "-")


PRODUCER: Final = QuotaType("producer_byte_rate", "producer rate", "")
CONSUMER: Final = QuotaType("consumer_byte_rate", "consumer rate", "")
REQUESTS: Final = QuotaType("request_percentage", "request percentage", "%")
MUTATIONS: Final = QuotaType(
    "controller_mutation_rate", "controller mutation rate", "/s", is_per_broker=False
)
CONNECTIONS: Final = QuotaType("connection_creation_rate", "connection rate", "/s", is_per_ip=True)
LIMITS: Final = (PRODUCER, CONSUMER, REQUESTS, MUTATIONS, CONNECTIONS)
BY_KEY: Final[Mapping[str, QuotaType]] = {limit.key: limit for limit in LIMITS}


def sort_quota_values[V](limits: Mapping[str, V]) -> dict[str, V]:
    """Return quota values in display order, with unrecognized keys last."""
    keys = (*(key for key in BY_KEY if key in limits), *sorted(limits.keys() - BY_KEY.keys()))
    return {key: limits[key] for key in keys}


def quota_display_name(key: str) -> str:
    """Return the display name for a quota key, or the key itself if it is not recognized."""
    return BY_KEY[key].name if key in BY_KEY else key


def limits_text(limits: Mapping[str, float | None]) -> str:
    """Format quota values as one line, such as `producer rate 20 MB/s, request percentage 200%`."""
    return ", ".join(
        f"{quota_display_name(key)} {value_text(key, value)}"
        for key, value in sort_quota_values(limits).items()
    )


def value_text(key: str, value: float | None) -> str:
    """Format a quota value with its unit and without rounding, such as `20 MB/s`, `200%` or `none`."""
    if value is None:
        return "none"
    limit = BY_KEY.get(key)
    if limit is None or limit.unit:
        return f"{_format_number(value)}{limit.unit if limit else ''}"
    return format_throughput(value, is_exact=True)


def _format_number(value: float) -> str:
    """Format a number with thousands separators and up to 12 significant digits."""
    return f"{value:,.12g}"
