"""The tab bar: the current screen, problem badges and switching screens by digit."""

import re

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import NUMBERED, SCREEN_COMMANDS, SCREENS
from ktui.tui.views.screen_menu import screen_menu_lines
from ktui.tui.views.tabs import build_tabs, current_tab, tab_badges
from ktui.widgets.bars.tab_bar import Tab, arrange
from ktui.widgets.text.cells import TextRun, Tone, plain
from tests.tui.builders import small
from tests.tui.harness import console


def test_tab_badges_appear_only_for_screens_with_problems() -> None:
    assert tab_badges(ProblemsSnapshot()) == {}
    gone = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.RED)
    late = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="a"), Severity.AMBER)
    caused = Problem(
        ProblemKind.TASK_FAILED, ProblemSubject(connector="c"), Severity.AMBER, explained_by=gone.key
    )
    note = Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="b"), Severity.NOTE)
    badges = tab_badges(ProblemsSnapshot((gone, caused, late, note)))
    assert {screen: (run.text, run.tone) for screen, run in badges.items()} == {
        "brokers": ("✕1", Tone.BAD),
        "problems": ("✕2", Tone.BAD),
        "groups": ("▲1", Tone.WARN),
        "connectors": ("▲1", Tone.WARN),
    }


def test_tab_bar_highlights_the_tab_that_the_current_page_belongs_to() -> None:
    came = (Location("connectors"), Location("topic", "orders"), Location("why", "billing"))
    assert [current_tab(came[:most]) for most in (1, 2, 3)] == ["connectors", "topics", "groups"]
    assert current_tab((Location("topics"), Location("chart"))) == "topics"


def folded(width: int, current: str = "overview", **news: TextRun) -> str:
    tabs = build_tabs({screen.name for screen in NUMBERED}, {}, news)
    more = Tab("cmd", ":", "more", "more", keeps_title=True)
    return "".join(plain(runs) for _, runs in arrange((*tabs, more), current, width))


def test_tabs_that_do_not_fit_fold_into_one_with_their_worst_badge() -> None:
    warning = TextRun("▲1", Tone.WARN)
    critical = TextRun("✕1", Tone.BAD)
    assert folded(80).split()[-4:] == ["6", "Groups", "7-0", "more"]
    assert folded(80, events=warning).endswith("more▲")
    assert folded(80, events=warning, quorum=critical).endswith("more✕")
    assert folded(80, "quorum", quorum=critical).endswith("9 Quorum✕ : more ")


@pytest.mark.parametrize("width", [60, 80, 100, 120, 160])
def test_every_shown_tab_has_its_name_and_keeps_its_place_when_badges_appear(width: int) -> None:
    news = dict.fromkeys((screen.name for screen in NUMBERED), TextRun("▲12", Tone.WARN))
    for screen in NUMBERED:
        calm = folded(width, screen.name)
        assert re.sub(r"▲\d*", lambda badge: " " * len(badge[0]), folded(width, screen.name, **news)) == calm
        assert all(title.isalpha() for title in calm.split()[1::2])
        assert screen.label in calm
        assert len(calm) <= width


def test_tab_bar_shows_every_shortcut_and_never_truncates_a_title_at_any_width() -> None:
    tabs = build_tabs({screen.name for screen in NUMBERED}, {}, {})
    keys = {tab.key for tab in tabs}
    titles = {tab.title for tab in tabs}
    for width in range(60, 130, 5):
        for current in tabs:
            text = "".join(plain(runs) for _, runs in arrange(tabs, current.name, width))
            assert len(text) <= width
            assert {current.title, *keys} <= set(text.split()) <= keys | titles


@pytest.mark.slow
async def test_clicking_the_overflow_tab_opens_a_menu_of_all_screens() -> None:
    async with console(small()) as ui:
        await ui.pilot.click("ScreenTabs", offset=(ui.lines[1].index("more"), 0))
        await ui.until(lambda: "Screens" in ui.text)
        listed = set(ui.text.partition("Screens")[2].split())
        assert [command.name for command in SCREEN_COMMANDS if listed.isdisjoint(command.aliases)] == []
        assert ui.lines[-2].startswith(":")
        await ui.press("r")
        await ui.until(lambda: "Screens" not in ui.text)


def test_screen_menu_flags_the_upgrade_screen_if_an_upgrade_is_not_finalized() -> None:
    note = Problem(ProblemKind.UPGRADE_NOT_FINALIZED, ProblemSubject(), Severity.NOTE)
    lines = screen_menu_lines(SCREENS, ClusterState(problems=ProblemsSnapshot((note,))), {}, 80)
    assert any("upgrade (not finalized)" in plain(line) for line in lines)
    assert max(len(plain(line)) for line in lines) <= 80


@pytest.mark.slow
async def test_digit_keys_and_tab_clicks_switch_screens() -> None:
    async with console(small()) as shown:
        for key, title in (("8", ""), ("2", "Brokers"), ("8", ""), ("3", "Topics")):
            await shown.press(key)
            assert title in shown.lines[2]
        await shown.press("enter")
        assert shown.app.tab_bar._current == "topics"
        await shown.pilot.click("ScreenTabs", offset=(12, 0))
        assert shown.app.page_stack.here.screen == "brokers"
