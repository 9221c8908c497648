"""Which partitions keep a history of their own although they are out of sight: those in charts, and marked ones."""

from __future__ import annotations

from collections.abc import Iterable

from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.rates_help import left_out_words


class KeptHistories:
    """Tells the feed when the topics that keep a history change."""

    def __init__(self, state: ConsoleState) -> None:
        self._state = state
        self._pinned: tuple[str, ...] = ()
        self._left_out: str | None = None

    def follow(self, way: Iterable[Place], marked: Iterable[str]) -> str | None:
        """Charts that one can go back to come before marks. A sentence, once, when not all of it fits."""
        charts = (name for place in way if (pins := SCREENS[place.screen].pins) for name in pins(place))
        pinned = tuple(dict.fromkeys([*charts, *marked]))
        if pinned != self._pinned:
            self._pinned = pinned
            self._state.feed.pin(pinned)
        left_out = left_out_words(self._state.newest_rates)
        is_news = left_out is not None and left_out != self._left_out
        self._left_out = left_out
        return f"{left_out}." if is_news else None
