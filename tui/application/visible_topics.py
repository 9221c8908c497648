"""Reporting of visible topics and groups to the feed, which polls them more often, or only while visible."""

from ktui.adapters.groups.snapshot import NO_INTEREST
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.view import View


class VisibleTopics:
    """A tracker that reports changes in the visible topics and groups to the feed."""

    def __init__(self, state: ConsoleState) -> None:
        self._state = state
        self._topics: frozenset[str] = frozenset()
        self._groups = NO_INTEREST

    def follow(self, view: View) -> None:
        """Report the view's visible topics and groups to the feed if they have changed. No groups are requested
        while paused.
        """
        topics = frozenset(view.visible_topics())
        if topics != self._topics:
            self._topics = topics
            self._state.feed.set_visible_topics(topics)
        drawn = () if self._state.is_paused else view.sparkline_topics()
        self._state.past_traffic.set_visible_topics(drawn, self._state.clock_ms())
        groups = NO_INTEREST if self._state.is_paused else view.wanted_groups()
        if groups != self._groups:
            self._groups = groups
            self._state.feed.set_group_interest(groups)
