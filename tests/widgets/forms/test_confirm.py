import pytest
from textual.pilot import Pilot

from ktui.widgets.forms.confirm import ConfirmName, Notice
from ktui.widgets.forms.line_input import LineInput
from ktui.widgets.forms.push_button import PushButton
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, Tone, line
from tests.widgets.doubles import WidgetApp, shown_lines

pytestmark = pytest.mark.slow

SIZE = (80, 24)
BODY: list[Line] = [line("6 partitions"), line("RF 3")]


class DialogApp(WidgetApp):
    def __init__(self, screen: ConfirmName | Notice) -> None:
        super().__init__()
        self.dialog = screen
        self.results: list[bool | None] = []
        self.confirmed: list[ConfirmName] = []

    def on_mount(self) -> None:
        self.push_screen(self.dialog, self.results.append)

    def on_confirm_name_confirmed(self, event: ConfirmName.Confirmed) -> None:
        self.confirmed.append(event.dialog)


def part(pilot: Pilot[None], name: str) -> str:
    return "\n".join(shown_lines(pilot.app.screen.query_one(f"#{name}")))


async def test_dialog_is_confirmed_by_typing_the_resource_name_and_pressing_enter() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        assert isinstance(app.screen.focused, LineInput)
        await pilot.press(*"orders", "enter")
        await pilot.pause()
        assert app.results == [True]


async def test_dialog_may_close_between_a_resize_and_the_next_refresh() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        await app.dialog.dismiss(True)
        # Textual hands a dialog's pending callbacks to the screen that is on top by then.
        app.screen.call_after_refresh(app.dialog.fit_scrolling_part)
        await pilot.pause()
        assert (app.results, app.is_running) == ([True], True)


@pytest.mark.parametrize("typed", ["", "order", "Orders", "orders "])
async def test_confirm_dialog_rejects_a_wrong_name_with_a_message(typed: str) -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*("space" if character == " " else character for character in typed), "enter")
        assert app.results == []
        assert part(pilot, "status") == "Nothing was changed. Type the full name to confirm."
        await pilot.press("escape")
        await pilot.pause()
        assert app.results == [False]


async def test_confirm_button_is_disabled_until_the_full_resource_name_is_typed() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        button = app.screen.query_one("#act", PushButton)
        await pilot.press(*"order")
        assert part(pilot, "act").strip() == "Delete (locked: type the full name)"
        await pilot.press("tab", "tab")
        assert not button.has_focus
        await pilot.click(button)
        assert app.results == []
        app.screen.query_one(LineInput).focus()
        await pilot.press("s")
        assert part(pilot, "act") == "[ Delete ]"
        await pilot.press("backspace")
        assert button.disabled
        await pilot.press("s", "tab", "tab", "enter")
        await pilot.pause()
        assert app.results == [True]


async def test_confirm_dialog_shows_a_long_name_in_full_and_scrolls_a_long_body() -> None:
    name = "n" * 249
    body = [line(f"group {number}") for number in range(100)]
    app = DialogApp(ConfirmName("Delete a topic", body, expected=name))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.pause()
        box = app.screen.query_one("#box")
        assert box.region.height <= 24
        assert part(pilot, "prompt").replace("\n", "").endswith(name)
        assert app.screen.query_one("#act").region.bottom < 24
        panel = app.screen.query_one("#body", LinesPanel)
        assert panel.size.height >= 8
        panel.focus()
        await pilot.press("G")
        assert shown_lines(panel)[-1] == "group 99"
        app.screen.query_one(LineInput).value = name
        app.screen.query_one(LineInput).focus()
        await pilot.press("enter")
        await pilot.pause()
        assert app.results == [True]


async def test_confirm_dialog_shrinks_to_fit_a_short_body() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.pause()
        assert app.screen.query_one("#body").size.height == 2
        assert app.screen.query_one("#box").region.height == 2 + 2 + 3 + 1 + 2


async def test_confirm_dialog_confirms_only_once_when_enter_is_pressed_twice() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders", keep_open=True))
    async with app.run_test(size=SIZE) as pilot:
        dialog = app.dialog
        assert isinstance(dialog, ConfirmName)
        await pilot.press(*"orders", "enter", "enter")
        await pilot.pause()
        assert app.confirmed == [dialog]


async def test_confirm_dialog_can_stay_open_to_show_the_progress_and_the_result() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders", keep_open=True))
    async with app.run_test(size=SIZE) as pilot:
        dialog = app.dialog
        assert isinstance(dialog, ConfirmName)
        await pilot.press(*"orders", "enter")
        assert app.confirmed == [dialog]
        assert dialog.query_one(LineInput).disabled
        dialog.set_status([line("queued: broker 2 is dead"), line("waiting 3 s")])
        await pilot.pause()
        assert part(pilot, "status") == "queued: broker 2 is dead\nwaiting 3 s"
        dialog.finish([line("It is gone.")])
        await pilot.pause()
        assert part(pilot, "status") == "It is gone."
        assert part(pilot, "cancel") == "[ Close ]"
        await pilot.press("enter")
        await pilot.pause()
        assert app.results == [True]
        dialog.set_status([line("too late")])
        dialog.finish([line("too late")])


async def test_escape_after_confirming_closes_the_dialog_without_revoking_the_confirmation() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders", keep_open=True))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "enter", "escape")
        await pilot.pause()
        assert app.results == [True]


async def test_notice_dialog_shows_its_text_and_can_be_closed() -> None:
    app = DialogApp(Notice("Refused", "The name is taken.", [line("by orders")], tone=Tone.BAD))
    async with app.run_test(size=SIZE) as pilot:
        assert part(pilot, "message") == "The name is taken."
        assert part(pilot, "details") == "by orders"
        await pilot.press("enter")
        await pilot.pause()
        assert app.results == [None]


async def test_confirm_dialog_offers_only_the_close_button_if_the_operation_is_refused() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders", keep_open=True))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"ord")
        app.dialog.refuse()
        await pilot.pause()
        assert not app.screen.query_one("#entry").display
        assert part(pilot, "act") == "  Delete (refused)"
        assert isinstance(app.screen.focused, PushButton)
        assert app.screen.focused.label == "Close"
        await pilot.press("enter")
        await pilot.pause()
        assert app.results == [False]
        assert app.confirmed == []


async def test_confirm_dialog_is_not_disabled_by_a_refusal_that_arrives_after_the_user_has_confirmed() -> (
    None
):
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders", keep_open=True))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "enter")
        app.dialog.refuse()
        await pilot.pause()
        assert app.screen.query_one("#entry").display
        assert len(app.confirmed) == 1


async def test_confirm_dialog_cannot_be_confirmed_before_its_body_has_loaded() -> None:
    app = DialogApp(ConfirmName("Delete a topic", [line("Reading…")], expected="orders", awaits_body=True))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "enter")
        assert "press enter again" in part(pilot, "status")
        assert app.results == []
        app.dialog.set_body(BODY)
        await pilot.press("enter")
        await pilot.pause()
        assert app.results == [True]


async def test_scrolling_the_confirm_dialog_leaves_the_focus_in_the_text_field() -> None:
    app = DialogApp(ConfirmName("Delete", [line(f"topic-{n}") for n in range(60)], expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.pause()
        assert "topic-0" in part(pilot, "body")
        await pilot.press("o", "pagedown", "r")
        await pilot.pause()
        assert "topic-0\n" not in part(pilot, "body")
        assert app.screen.query_one(LineInput).value == "or"
        await pilot.press("pageup")
        await pilot.pause()
        assert "topic-0\n" in part(pilot, "body")


async def test_closing_a_dialog_twice_dismisses_it_only_once() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        app.dialog.action_leave()
        app.dialog.action_leave()
        await pilot.pause()
        assert (app.results, len(app.screen_stack)) == ([False], 1)


async def test_dialog_under_another_dialog_closes_only_after_the_top_one_has_closed() -> None:
    app = DialogApp(ConfirmName("Delete a topic", BODY, expected="orders"))
    async with app.run_test(size=SIZE) as pilot:
        above = Notice("Notice", "Read this.")
        await app.push_screen(above)
        app.dialog.action_leave()
        await pilot.pause()
        assert (app.results, app.screen) == ([], above)
        await pilot.press("escape")
        while not app.results:
            await pilot.pause()
        assert (app.results, len(app.screen_stack)) == ([False], 1)
