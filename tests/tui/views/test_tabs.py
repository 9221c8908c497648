"""The tabs at the top: where one is, what is wrong where, and that the digits go on choosing screens."""

from __future__ import annotations

from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import NUMBERED
from ktui.tui.views.tabs import build_tabs, current_tab, tab_badges
from ktui.widgets.bars.tab_bar import arrange
from ktui.widgets.text.cells import Tone, plain
from tests.tui.builders import small
from tests.tui.harness import console


def test_only_what_is_not_well_is_told() -> None:
    assert tab_badges(ProblemsSnapshot()) == {}
    gone = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.RED)
    late = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="a"), Severity.AMBER)
    caused = Problem(
        ProblemKind.TASK_FAILED, ProblemSubject(connector="c"), Severity.AMBER, explained_by=gone.key
    )
    note = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="b"), Severity.NOTE)
    told = tab_badges(ProblemsSnapshot((gone, caused, late, note)))
    assert {screen: (run.text, run.tone) for screen, run in told.items()} == {
        "brokers": ("1", Tone.BAD),
        "problems": ("2", Tone.BAD),
        "groups": ("1", Tone.WARN),
        "connectors": ("1", Tone.WARN),
    }


def test_the_lit_tab_is_that_of_the_thing_that_is_shown() -> None:
    came = (Location("connectors"), Location("topic", "orders"), Location("why", "billing"))
    assert [current_tab(came[:most]) for most in (1, 2, 3)] == ["connectors", "topics", "groups"]
    assert current_tab((Location("topics"), Location("chart"))) == "topics"


def test_a_narrow_tab_abbreviates_its_name_and_all_tabs_fit_into_eighty_columns() -> None:
    shown = build_tabs({screen.name for screen in NUMBERED}, {}, {})
    assert all(tab.title.startswith(tab.short) for tab in shown)
    text = "".join(plain(runs) for _, runs in arrange(shown, None, 80))
    assert [tab.short for tab in shown if tab.short not in text] == []


async def test_digits_and_clicks_choose_screens_from_everywhere() -> None:
    async with console(small()) as shown:
        for key, title in (("8", ""), ("2", "Brokers"), ("8", ""), ("3", "Topics")):
            await shown.press(key)
            assert title in shown.lines[2]
        await shown.press("enter")
        assert shown.app.tab_bar._current == "topics"
        await shown.pilot.click("ScreenTabs", offset=(12, 0))
        assert shown.app.page_stack.here.screen == "brokers"
