"""The tab bar at the top of the console, with a tab and a problem count for each numbered screen."""

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.adapters.events.event_group import EMPTY_TIMELINE, TimelineSnapshot
from ktui.adapters.problems.model import Problem, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.actions.screens import NUMBERED
from ktui.tui.console.state import ConsoleState
from ktui.tui.problems.descriptions import SEVERITY_TONE
from ktui.tui.text.formats import number
from ktui.widgets.bars.tab_bar import Tab, TabBar
from ktui.widgets.text.cells import TextRun, Tone

_NUMBERED_NAMES: Final = frozenset(screen.name for screen in NUMBERED)


class ScreenTabs(TabBar):
    """The tab bar that lists the numbered screens, and the key that lists all others."""

    def update_tabs(self, state: ConsoleState, offered: Collection[str], places: Sequence[Location]) -> None:
        """Refresh the tabs, their badges and the active tab. `places` is the navigation history."""
        badges = tab_badges(state.problems, state.timeline)
        useful = {
            screen.name
            for screen in NUMBERED
            if screen.name in offered and screen.is_useful(state.cluster_state)
        }
        more = Tab("cmd", state.key("cmd"), "more", "more", keeps_title=True)
        self.show((*build_tabs(useful, state.settings.keymap, badges), more), current_tab(places))


def build_tabs(
    offered: Collection[str], keymap: Mapping[str, str], badges: Mapping[str, TextRun]
) -> tuple[Tab, ...]:
    """Return a tab for each numbered screen in `offered`, with its key and its badge from `badges`.

    Not every screen is always offered. For example, a replay has no records.
    """
    return tuple(
        Tab(
            screen.name,
            key_text(BY_NAME[screen.name], keymap),
            screen.label,
            screen.tab[-1],
            badges.get(screen.name),
        )
        for screen in NUMBERED
        if screen.name in offered
    )


def current_tab(places: Sequence[Location]) -> str | None:
    """Return the tab to highlight for a navigation history, or None if no location belongs to a tab.

    A screen without a tab highlights the tab that the user came from.
    """
    names = (SCREENS[location.screen].under or location.screen for location in reversed(places))
    return next((name for name in names if name in _NUMBERED_NAMES), None)


def tab_badges(problems: ProblemsSnapshot, timeline: TimelineSnapshot = EMPTY_TIMELINE) -> dict[str, TextRun]:
    """Return the count of problems or ongoing events for each screen that has any, keyed by screen name."""
    badges = {
        screen.name: _problem_badge(problems.of(*screen.problems)) for screen in NUMBERED if screen.problems
    }
    badges["problems"] = _problem_badge(problems.counted_problems)
    badges["events"] = _event_badge(timeline)
    return {screen: run for screen, run in badges.items() if run is not None}


def _problem_badge(problems: Sequence[Problem]) -> TextRun | None:
    """Return the number of problems in the colour of the worst severity, or None if there are none."""
    if not problems:
        return None
    is_critical = any(problem.severity is Severity.RED for problem in problems)
    # Without the symbol, a count would read as the next tab's key.
    symbol, severity = ("✕", Severity.RED) if is_critical else ("▲", Severity.AMBER)
    return TextRun(f"{symbol}{number(len(problems))}", SEVERITY_TONE[severity])


def _event_badge(timeline: TimelineSnapshot) -> TextRun | None:
    """Return the number of unresolved event groups, or None if there are none."""
    open_count = sum(group.is_open for group in timeline.groups)
    return TextRun(f"▲{number(open_count)}", Tone.WARN) if open_count else None
