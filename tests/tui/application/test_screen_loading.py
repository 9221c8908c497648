"""Screens that are imported on first use."""

from __future__ import annotations

import sys

import pytest

from tests.tui.builders import small
from tests.tui.harness import console


async def test_a_screen_that_cannot_be_imported_is_reported_and_the_console_keeps_running(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "ktui.tui.views.upgrade.view", None)
    async with console(small()) as ui:
        before = ui.app.page_stack.here
        await ui.press("colon")
        await ui.type("upgrade")
        await ui.press("enter")
        (notification,) = ui.app._notifications
        assert "ModuleNotFoundError" in notification.message
        assert ui.app.page_stack.here == before
        await ui.press("2")
        assert ui.app.page_stack.here.screen == "brokers"
