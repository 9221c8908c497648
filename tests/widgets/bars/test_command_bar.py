import pytest

from ktui.widgets.bars.command_bar import CommandBar
from tests.widgets.doubles import COLUMNS, CountingTable, WidgetApp

pytestmark = pytest.mark.slow

COMMANDS = ["topics", "topic", "brokers", "quorum"]


class CommandApp(WidgetApp):
    def __init__(self) -> None:
        self.table = CountingTable(COLUMNS)
        self.bar = CommandBar(lambda text: [name for name in COMMANDS if name.startswith(text)])
        self.heard: list[str] = []
        super().__init__(self.table, self.bar)

    def on_mount(self) -> None:
        self.table.focus()
        self.bar.open()

    def on_command_bar_command_entered(self, event: CommandBar.CommandEntered) -> None:
        self.heard.append(event.text)

    def on_command_bar_command_closed(self, event: CommandBar.CommandClosed) -> None:
        self.heard.append("closed")


async def test_command_bar_submits_on_enter_and_restores_the_focus() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        await pilot.press(*"topics pay", "enter")
        assert app.heard == ["closed", "topics pay"]
        assert app.table.has_focus


async def test_command_bar_closes_without_submitting_on_escape_or_an_empty_line() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        await pilot.press("t", "escape")
        app.bar.open()
        await pilot.press("space", "enter")
        assert app.heard == ["closed", "closed"]


async def test_tab_cycles_through_the_command_bar_completions() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        await pilot.press("t", "tab")
        assert app.bar.text == "topics"
        await pilot.press("tab")
        assert app.bar.text == "topic"
        await pilot.press("tab")
        assert app.bar.text == "topics"
        await pilot.press("shift+tab")
        assert app.bar.text == "topic"
        await pilot.press("x", "tab")
        assert app.bar.text == "topicx"


async def test_right_arrow_accepts_the_shown_command_bar_completion() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        await pilot.press("b", "r")
        await pilot.app.workers.wait_for_complete()
        await pilot.pause()
        await pilot.press("right", "enter")
        assert app.heard == ["closed", "brokers"]


async def test_command_bar_lists_the_completions_that_match_the_typed_prefix() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        await pilot.press("t")
        assert app.bar.query_one("#note").render_line(0).text.strip() == "topics  topic"


async def test_browsing_the_command_history_does_not_discard_a_half_typed_command() -> None:
    app = CommandApp()
    async with app.run_test(size=(60, 10)) as pilot:
        for command in ("topics", "brokers", "topics"):
            app.bar.open(command)
            await pilot.press("enter")
        app.bar.open()
        await pilot.press("q", "up")
        assert app.bar.text == "topics"
        await pilot.press("up")
        assert app.bar.text == "brokers"
        await pilot.press("up")
        assert app.bar.text == "brokers"
        await pilot.press("down", "down")
        assert app.bar.text == "q"


@pytest.mark.parametrize(
    "keys", [["tab"], list("prod.commerce.orders.order-created.v")], ids=["tab", "typed"]
)
async def test_completions_do_not_cover_a_long_command(keys: list[str]) -> None:
    command = "topic prod.commerce.orders.order-created.v"
    bar = CommandBar(lambda text: [f"{command}1", f"{command}2"])
    app = WidgetApp(bar)
    async with app.run_test(size=(80, 5)) as pilot:
        bar.open("topic ")
        await pilot.pause()
        await pilot.press(*keys)
        await pilot.pause()
        assert app.screen._compositor.render_strips()[0].text.startswith(f":{command}")
