"""The tab bar at the top of the console, with a tab and a problem count for each numbered screen."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.adapters.problems.book import ProblemsView
from ktui.adapters.problems.model import Problem, Severity
from ktui.adapters.timeline.story import EMPTY_TIMELINE, TimelineView
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.screens import NUMBERED
from ktui.tui.console.state import ConsoleState
from ktui.tui.problems.words import SEVERITY_TONE
from ktui.tui.text.formats import number
from ktui.widgets.bars.tab_bar import Tab, TabBar
from ktui.widgets.text.cells import Run, Tone

_NUMBERED_NAMES: Final = frozenset(screen.name for screen in NUMBERED)


class ScreenTabs(TabBar):
    """The tab bar that lists the numbered screens."""

    def follow(self, state: ConsoleState, offered: Collection[str], places: Sequence[Place]) -> None:
        """Refresh the tabs, their badges and the active tab. `places` is the navigation history."""
        news = news_of(state.problems, state.timeline)
        useful = {
            screen.name for screen in NUMBERED if screen.name in offered and screen.is_useful(state.picture)
        }
        self.show(tabs(useful, state.settings.keymap, news), current_tab(places))


def tabs(offered: Collection[str], keymap: Mapping[str, str], news: Mapping[str, Run]) -> tuple[Tab, ...]:
    """Return a tab for each numbered screen in `offered`, with its key and its badge from `news`.

    Not every screen is always offered. For example, a replay has no records.
    """
    return tuple(
        Tab(screen.name, key_text(BY_NAME[screen.name], keymap), *screen.tab, news.get(screen.name))
        for screen in NUMBERED
        if screen.name in offered
    )


def current_tab(places: Sequence[Place]) -> str | None:
    """Return the tab to highlight for a navigation history, or None if no location belongs to a tab.

    A screen without a tab highlights the tab that the user came from.
    """
    tabs = (SCREENS[place.screen].under or place.screen for place in reversed(places))
    return next((name for name in tabs if name in _NUMBERED_NAMES), None)


def news_of(problems: ProblemsView, timeline: TimelineView = EMPTY_TIMELINE) -> dict[str, Run]:
    """Return the count of problems or ongoing events for each screen that has any, keyed by screen name."""
    found = {screen.name: _counted(problems.of(*screen.problems)) for screen in NUMBERED if screen.problems}
    found["problems"] = _counted(problems.wrong)
    found["events"] = _events(timeline)
    return {screen: run for screen, run in found.items() if run is not None}


def _counted(problems: Sequence[Problem]) -> Run | None:
    """Return the number of problems in the colour of the worst severity, or None if there are none."""
    if not problems:
        return None
    is_red = any(problem.severity is Severity.RED for problem in problems)
    return Run(number(len(problems)), SEVERITY_TONE[Severity.RED if is_red else Severity.AMBER])


def _events(timeline: TimelineView) -> Run | None:
    """Return the number of unresolved event groups, or None if there are none."""
    is_open = sum(story.is_open for story in timeline.stories)
    return Run(number(is_open), Tone.WARN) if is_open else None
