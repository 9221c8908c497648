"""When what is written about time is due to be written again."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

FRESH_S: Final = 0.95
"""A screen this fresh is not redrawn just because a second has passed or the controllers' log has grown."""
CALM_S: Final = 1.95
"""The same while nothing moves in the cluster."""


class DrawnSeconds:
    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._drawn_at = -FRESH_S
        self._is_calm = False

    def draw(self) -> None:
        """All of it is written now."""
        self._drawn_at, self._is_calm = self._clock(), False

    def rest(self) -> None:
        """News came, and only time had passed."""
        self._is_calm = True

    def are_due(self) -> bool:
        """Whether to write, a second later. When no news comes any more, the one after is shown at once."""
        if self._clock() - self._drawn_at < (CALM_S if self._is_calm else FRESH_S):
            return False
        if self._is_calm:
            self.draw()
        return True
