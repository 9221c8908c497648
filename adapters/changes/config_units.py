"""Tells a config value that is known to be meant from a bare number that is probably in the wrong unit."""

from typing import Final

from ktui.adapters.client.requests.topic_defaults import PARENTS
from ktui.adapters.common.parsing.duration_text import format_exact_duration

PURGE_MS: Final = 60_000
"""A retention time below this empties a topic, and is often a number in the wrong unit."""
_LEAST_PLAUSIBLE: Final = {"retention.ms": PURGE_MS, "retention.bytes": 1_000, "segment.ms": 1_000}
_TOPIC_KEYS: Final = {PARENTS[key][0]: key for key in _LEAST_PLAUSIBLE}
"""The topic configs by the broker config from which they inherit in the same unit."""
_HOUR_S: Final = 3_600
_ROUND_MS: Final = 10_000


class Meant(str):
    """A value in the config's own unit, which was typed with a unit or comes from an existing topic."""

    __slots__ = ()


def doubtful_number(key: str, value: str) -> int | None:
    """Return a topic config's value if it would be implausible without a unit, or else None."""
    try:
        number = int(value)
    except ValueError:
        return None  # Kafka rejects the value, and says why.
    is_low = 0 <= number < _LEAST_PLAUSIBLE.get(key, 0)
    return number if is_low or (key == "retention.ms" and _looks_like_seconds(number)) else None


def _looks_like_seconds(number: int) -> bool:
    """Return whether a number such as 604800 is whole hours in seconds, but no round time in milliseconds."""
    return number > 0 and number % _HOUR_S == 0 and number % _ROUND_MS != 0


def with_needed_unit(key: str, value: str) -> str:
    """Return the value for a ktui command: with its unit, if it is meant and would be doubted without one."""
    if not isinstance(value, Meant) or (number := doubtful_number(_TOPIC_KEYS.get(key, key), value)) is None:
        return value
    return format_exact_duration(number) if key.endswith(".ms") else f"{number}B"
