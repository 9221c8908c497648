import pytest
from textual.command import CommandPalette

from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.screens import SCREENS
from ktui.tui.views.help.view import screen_lines
from ktui.tui.views.pages import load_view_class
from ktui.widgets.text.cells import plain
from tests.tui.builders import small
from tests.tui.harness import console


@pytest.mark.parametrize("screen", [screen.name for screen in SCREENS])
def test_help_text_of_every_screen_fits_80_columns(screen: str) -> None:
    page = load_view_class(screen).ABOUT
    assert page.answers.endswith(("?", "."))
    assert {name for name, _ in page.next} <= set(BY_NAME)
    for line in screen_lines(page, set(BY_NAME), {}):
        assert len(plain(line)) <= 78, plain(line)


@pytest.mark.slow
async def test_help_shows_the_screen_description_and_custom_key_bindings() -> None:
    async with console(small(), size=(80, 40), keymap={"chart": "f5"}) as shown:
        await shown.press("3", "question_mark", "tab")
        assert "Topics with their health, throughput, size and consumer groups." in shown.lines[2]
        assert "f5" in shown.line_with("chart the topic's throughput")
        assert "by name" in shown.text


@pytest.mark.slow
async def test_help_shows_the_legend_then_the_current_screens_keys_then_the_list_of_screens() -> None:
    async with console(small(), size=(80, 60)) as shown:
        await shown.press("3", "question_mark", "tab")
        parts = ("Legend", "add partitions", "search all commands and topics", "Screens")
        assert sorted(parts, key=shown.text.index) == list(parts)
        assert "connector" not in shown.text.partition("Screens")[0]
        await shown.press("ctrl+p")
        await shown.until(lambda: isinstance(shown.app.screen, CommandPalette))
        assert len(shown.app.screen_stack) == 2
