"""A busiest-first order in which nearly equal rates do not keep swapping places."""

from collections.abc import Mapping
from heapq import heappop, heappush
from math import sqrt
from typing import Final

_MARGIN: Final = 0.15
_CHANCE: Final = 0.6
"""Multiplied by the root of a rate, this is more than two equal one-minute means differ by chance."""


class SteadyOrder:
    """Remembers the last order of a list, in which a name overtakes another only if it is clearly busier."""

    def __init__(self) -> None:
        self._places: dict[str, int] = {}

    def arrange(self, rates: Mapping[str, float]) -> list[str]:
        """Return the names, busiest first, by their messages per second. Names that are left out are forgotten."""
        by_rate = sorted(rates, key=lambda name: -rates[name])
        places: dict[str, int] = {}
        candidates: list[tuple[int, int, str]] = []
        admitted = 0
        for busiest in by_rate:
            while admitted < len(by_rate) and not _is_busier(
                rates[busiest], rates[name := by_rate[admitted]]
            ):
                heappush(candidates, (self._places.get(name, len(self._places)), admitted, name))
                admitted += 1
            while busiest not in places:
                places[heappop(candidates)[-1]] = len(places)
        self._places = places
        return list(places)


def _is_busier(rate: float, other: float) -> bool:
    return rate - other > max(_MARGIN * other, _CHANCE * sqrt(other))
