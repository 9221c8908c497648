"""Parses sizes such as `500M` and `1.5 GB` (powers of 1,000) or `1 GiB` (powers of 1,024)."""

from __future__ import annotations

import re
from decimal import Decimal
from typing import Final

from ktui.adapters.typed.durations import one_spaced

_SIZE: Final = re.compile(
    r"(\d{1,18}(?:\.\d{1,9})?) ?(?:([kmgt])(i)?)?(?:b|bytes?)?", re.ASCII | re.IGNORECASE
)
_POWER: Final = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}


def size_bytes(text: str) -> int:
    """Parse a size into bytes. Raises ValueError with a hint about the expected format."""
    found = _SIZE.fullmatch(one_spaced(text))
    if found is None:
        raise ValueError("expected a size such as 500M, 2G, 1 GiB, or a number of bytes")
    if "." in found[1] and found[2] is None:
        raise ValueError("use a whole number of bytes or add a unit, such as 500000 or 500k")
    step = 1_024 if found[3] else 1_000
    return int(Decimal(found[1]) * step ** _POWER[(found[2] or "").lower()])
