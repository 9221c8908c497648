"""`q` goes back, and once too often it leaves: with the console goes all that it has seen happen."""

from __future__ import annotations

from math import inf
from typing import Final

from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import age

WATCHED_S: Final = 600.0
"""Who has only had a look is not asked."""
AGAIN_S: Final = 10.0


class Leaving:
    """Asks once."""

    def __init__(self) -> None:
        self._warned_at = -inf

    def warning(self, state: ConsoleState) -> str | None:
        """None: leave."""
        timeline, now = state.timeline, state.monotonic()
        watched_s = 0.0 if timeline.since is None else state.now() - timeline.since
        if state.player is not None or not timeline.stories or watched_s < WATCHED_S:
            return None
        if now - self._warned_at < AGAIN_S:
            return None
        self._warned_at = now
        return (
            f"{state.key('quit')} again leaves; the events of the last {age(watched_s)} go with this console."
        )
