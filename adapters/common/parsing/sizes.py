"""Parses sizes such as `500M` and `1.5 GB` (powers of 1,000) or `1 GiB` (powers of 1,024)."""

import re
from decimal import Decimal
from typing import Final

from ktui.adapters.common.parsing.durations import collapse_whitespace

_SIZE: Final = re.compile(
    r"(\d{1,18}(?:\.\d{1,9})?) ?(?:([kmgt])(i)?)?(?:b|bytes?)?", re.ASCII | re.IGNORECASE
)
_POWER: Final = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}


def parse_size_bytes(text: str) -> int:
    """Parse a size into bytes. Raises ValueError with a hint about the expected format."""
    match = _SIZE.fullmatch(collapse_whitespace(text))
    if match is None:
        raise ValueError("expected a size such as 500M, 2G, 1 GiB, or a number of bytes")
    if "." in match[1] and match[2] is None:
        raise ValueError("use a whole number of bytes or add a unit, such as 500000 or 500k")
    base = 1_024 if match[3] else 1_000
    return int(Decimal(match[1]) * base ** _POWER[(match[2] or "").lower()])
