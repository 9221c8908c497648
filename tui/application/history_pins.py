"""Pinning of charted and marked topics, whose partitions retain their rate history while not visible."""

from collections.abc import Iterable

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.rates_help import history_limit_warning


class HistoryPins:
    """A tracker that reports to the feed which topics must retain their rate history."""

    def __init__(self, state: ConsoleState) -> None:
        self._state = state
        self._pinned: tuple[str, ...] = ()
        self._left_out: str | None = None

    def follow(self, way: Iterable[Location], marked: Iterable[str]) -> str | None:
        """Pin the topics of the charts in the navigation history `way`, followed by the marked topics.

        Return a warning the first time that not all of them fit, or None otherwise.
        """
        charts = (name for place in way if (pins := SCREENS[place.screen].pins) for name in pins(place))
        pinned = tuple(dict.fromkeys([*charts, *marked]))
        if pinned != self._pinned:
            self._pinned = pinned
            self._state.feed.pin(pinned)
        left_out = history_limit_warning(self._state.newest_rates)
        is_new = left_out is not None and left_out != self._left_out
        self._left_out = left_out
        return f"{left_out}." if is_new else None
