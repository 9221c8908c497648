"""Compares config values by their meaning, for every plan and every list of differences."""

import re
from decimal import Decimal, InvalidOperation
from typing import Final

_SET_MEMBER: Final = re.compile(r"compact|delete|\d+:\d+")
"""A cleanup policy or a throttled replica. In other lists, such as listeners or ciphers, the order matters."""


def normalize_config_value(value: str) -> tuple[str | Decimal, ...]:
    """Return a form of a config value that can be compared regardless of its spelling.

    Brokers report `01000` as 1000, `TRUE` as true and `a, b` as a,b. Kafka 4.4 also drops a list's duplicates.
    """
    items = [part.strip() for part in value.split(",")]
    if all(map(_SET_MEMBER.fullmatch, items)):
        items.sort()
    return tuple(dict.fromkeys(map(_normalize_item, items)))


def _normalize_item(text: str) -> str | Decimal:
    """Return a boolean in lower case, a finite number as a Decimal, and any other text unchanged."""
    if text.lower() in ("true", "false"):
        return text.lower()
    try:
        number = Decimal(text)
    except InvalidOperation:
        return text
    return number if number.is_finite() else text
