"""Screens that are imported on first use."""

from unittest.mock import Mock

import pytest

from ktui.tui.actions.screens import BY_NAME
from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("command", "loader"), [("upgrade", "view"), ("dlq", "choice")])
async def test_a_screen_that_cannot_be_imported_is_reported_and_the_console_keeps_running(
    monkeypatch: pytest.MonkeyPatch, command: str, loader: str
) -> None:
    broken = BY_NAME[command]._replace(**{loader: Mock(side_effect=ModuleNotFoundError)})
    monkeypatch.setitem(BY_NAME, command, broken)
    async with console(small()) as ui:
        before = ui.app.page_stack.here
        await ui.press("colon")
        await ui.type(command)
        await ui.press("enter")
        (notification,) = ui.app._notifications
        assert "ModuleNotFoundError" in notification.message
        assert ui.app.page_stack.here == before
        await ui.press("2")
        assert ui.app.page_stack.here.screen == "brokers"


async def test_the_console_keeps_running_if_the_operations_for_the_reference_cannot_be_imported(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("ktui.tui.views.help.view.permissions_lines", Mock(side_effect=ModuleNotFoundError))
    async with console(small()) as ui:
        await ui.press("question_mark")
        await ui.press("tab")
        (notification,) = ui.app._notifications
        assert "ModuleNotFoundError" in notification.message
        await ui.press("2")
        assert ui.app.page_stack.here.screen == "brokers"
