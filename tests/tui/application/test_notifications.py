"""Confirmations disappear automatically, but a refusal stays until it has been read."""

import pytest

from ktui.tui.application.notifications import MIN_DISPLAY_S, PERSISTENT_TIMEOUT_S, REFUSED
from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_key_press_dismisses_an_error_notification_only_after_a_minimum_display_time() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("nonsense")
        await ui.press("enter")
        (refusal,) = ui.app._notifications
        assert (refusal.title, refusal.severity, refusal.timeout) == (REFUSED, "error", PERSISTENT_TIMEOUT_S)
        await ui.press("3")
        assert refusal in ui.app._notifications, "a key that was on its way is not a sign that it was read"
        refusal.raised_at -= MIN_DISPLAY_S
        await ui.press("2")
        assert refusal not in ui.app._notifications


async def test_only_the_latest_notification_is_shown_after_several_commands_are_refused() -> None:
    async with console(small()) as ui:
        for message in ("The first.", "The second.", "The second."):
            ui.app.refuse(message)
            await ui.settle()
        assert [shown.message for shown in ui.app._notifications] == ["The second."]


async def test_key_press_does_not_dismiss_the_notification_that_an_operation_failed() -> None:
    async with console(small()) as ui:
        ui.app.notify("It was not deleted.", severity="error", timeout=60)
        ui.app.show_notification("Copied.")
        await ui.settle()
        for shown in ui.app._notifications:
            shown.raised_at -= MIN_DISPLAY_S
        await ui.press("3")
        ui.app.refuse("No.")
        await ui.settle()
        assert [shown.message for shown in ui.app._notifications] == ["It was not deleted.", "No."]
