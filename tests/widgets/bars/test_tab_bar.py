import pytest

from ktui.widgets.bars.tab_bar import Tab, TabBar, arrange
from ktui.widgets.text.cells import TextRun, Tone, plain
from tests.widgets.doubles import WidgetApp

TABS = (
    Tab("brokers", "2", "Brokers", "Brok", TextRun("✕1", Tone.BAD)),
    Tab("topics", "3", "Topics", "Topic"),
    Tab("groups", "6", "Groups", "Group", TextRun("4", Tone.WARN)),
)


def shown(width: int, current: str | None = "topics") -> str:
    return "".join(plain(runs) for _, runs in arrange(TABS, current, width)).rstrip()


@pytest.mark.parametrize(
    ("width", "text"),
    [
        (80, " 2 Brokers ✕1   3 Topics   6 Groups 4"),
        (37, " 2 Brokers ✕1  3 Topics  6 Groups 4"),
        (33, " 2 Brokers✕ 3 Topics 6 Groups!"),
        (26, " 2 Brok✕ 3 Topic 6 Group!"),
        (20, " 2 Brok✕ 3 Topic 6!"),
        (10, " 2✕ 3 Topic 6!"),
    ],
)
def test_tab_bar_uses_the_longest_titles_that_fit(width: int, text: str) -> None:
    assert shown(width) == text


def test_tab_bar_shortens_a_title_to_keep_its_count_badge_visible() -> None:
    tabs = (Tab("partitions", "4", "Partitions", "Part", TextRun("2", Tone.WARN)),)
    assert [plain(runs) for _, runs in arrange(tabs, None, 12)] == [" 4 Part 2 "]


def test_the_current_tab_is_highlighted_without_shifting_the_others() -> None:
    assert shown(80, "brokers") == shown(80, "groups") == shown(80, None)
    runs = dict(arrange(TABS, "topics", 80))
    assert next(run.tone for run in runs["topics"]) is Tone.CURRENT
    assert Tone.CURRENT not in {run.tone for run in runs["groups"]}


@pytest.mark.slow
async def test_a_click_selects_a_tab() -> None:
    bar = TabBar()
    chosen: list[str] = []

    class App(WidgetApp):
        def on_tab_bar_chosen(self, event: TabBar.Chosen) -> None:
            chosen.append(event.name)

    async with App(bar).run_test(size=(80, 3)) as pilot:
        bar.show(TABS, "topics")
        await pilot.click(TabBar, offset=(3, 0))
        await pilot.click(TabBar, offset=(33, 0))
        await pilot.click(TabBar, offset=(70, 0))
    assert chosen == ["brokers", "groups"]
