"""Divides a height among panels by priority."""

from collections import Counter
from collections.abc import Iterable
from enum import Enum, auto
from typing import NamedTuple


class Area(Enum):
    """A part of the Overview that gets its own height."""

    HEALTH = auto()
    TRAFFIC = auto()
    BROKERS = auto()
    GROUPS = auto()
    TOPICS = auto()
    COLUMNS = auto()
    """The boxes that are side by side in a wide terminal."""
    EVENTS = auto()


class Claim(NamedTuple):
    """An area's claim to a total height, including its borders."""

    area: Area
    height: int
    least: int = 0
    """The height below which the area is better left out. Later claims of 0 only extend an area that is shown."""


def divide_height(height: int, claims: Iterable[Claim], fillers: Iterable[Area]) -> Counter[Area]:
    """Grant the claims in order, as far as `height` allows. The first of `fillers` that is shown gets the rest."""
    granted: Counter[Area] = Counter()
    for area, wanted, least in claims:
        has = granted.get(area, 0)
        gets = min(wanted, has + height)
        if gets > has and (has or 0 < least <= gets):
            granted[area] = gets
            height = height - (gets - has)
    granted[next((area for area in fillers if area in granted), Area.HEALTH)] += height
    return granted
