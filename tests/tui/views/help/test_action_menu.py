import pytest
from textual.command import CommandPalette

from ktui.tui.actions.screens import NUMBERED
from ktui.tui.views.help.menu import ActionMenu
from tests.tui.builders import kraft, small, topic
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_action_menu_of_every_main_screen_fits_on_one_page():
    async with console(small()) as ui:
        for screen in NUMBERED:
            await ui.press(screen.key, "question_mark")
            menu = ui.app.screen
            assert isinstance(menu, ActionMenu)
            assert [action.label for action in menu._own if action.label not in ui.text] == []
            await ui.press("escape")


async def test_action_menu_shows_custom_key_bindings():
    async with console(small(), keymap={"chart": "f5"}) as ui:
        await ui.press("3", "question_mark")
        words = " ".join(ui.text.split())
        assert [pair for pair in ("f5 chart", "n new", "^d delete", "d configs") if pair not in words] == []


@pytest.mark.parametrize("query", ["chart", "c", "throughput chart", "/CHART"])
async def test_enter_in_the_action_menu_applies_the_best_matching_action_to_the_selected_topic(query):
    async with console(small()) as ui:
        await ui.press("3", "g")
        selected = ui.app.pages.view.current_topic()
        await ui.press("question_mark", *query, "enter")
        await ui.until(lambda: ui.app.page_stack.here.screen == "chart")
        assert ui.app.page_stack.here.subject == selected


async def test_arrow_keys_select_an_action_in_the_action_menu():
    async with console(small()) as ui:
        await ui.press("3", "question_mark", "down", "enter")
        await ui.until(lambda: ui.app.filter_bar.is_open)


async def test_action_menu_stays_open_on_enter_if_no_action_matches_the_search():
    async with console(small()) as ui:
        await ui.press("3", "question_mark", *"zzq", "enter")
        assert "No action here matches" in ui.text
        await ui.press("escape")
        assert "tail" in ui.text
        assert isinstance(ui.app.screen, ActionMenu)


@pytest.mark.parametrize("key", ["q", "question_mark", "f1", "escape"])
async def test_action_menu_can_be_closed_from_the_keyboard(key):
    async with console(small()) as ui:
        await ui.press("3", "question_mark", key)
        assert ui.lines[2].startswith("Topics")
        assert len(ui.app.screen_stack) == 1


async def test_action_menu_hides_actions_that_change_the_cluster_in_read_only_mode():
    async with console(small(), is_read_only=True) as ui:
        await ui.press("3", "question_mark")
        assert not [action for action in ui.app.screen._all if action.command.changes_cluster]


async def test_action_menu_refuses_to_delete_if_the_selected_topic_changed_after_the_menu_opened():
    async with console(kraft([topic("a"), topic("b")])) as ui:
        await ui.press("3", "g", "question_mark")
        await ui.publish(kraft([topic("b")]))
        await ui.press(*"delete", "enter")
        await ui.until(lambda: "selection has changed" in ui.text)
        assert not ui.app.has_dialog


async def test_legend_and_command_palette_can_be_opened_from_the_action_menu():
    async with console(small()) as ui:
        await ui.press("3", "question_mark", "tab")
        assert "Legend" in ui.text
        await ui.press("escape", "question_mark", "ctrl+p")
        await ui.until(lambda: isinstance(ui.app.screen, CommandPalette))
        assert len(ui.app.screen_stack) == 2


async def test_ctrl_u_clears_the_action_menu_search():
    async with console(small()) as ui:
        await ui.press("3", "question_mark", *"zz", "ctrl+u", *"quo")
        assert ui.app.screen._query == "quo"


async def test_searching_the_action_menu_for_purge_finds_the_delete_records_action():
    async with console(small()) as ui:
        await ui.press("3", "question_mark", *"purge")
        assert [action.command.name for action in ui.app.screen._listed] == ["delete-records"]
