import asyncio
from collections.abc import Mapping
from dataclasses import replace

import pytest
from textual.events import Paste
from textual.pilot import Pilot

from ktui.widgets.forms.form import FormOutcome, FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldRow, FieldSpec, basic_field_error
from ktui.widgets.forms.push_button import PushButton
from tests.widgets.doubles import WidgetApp, shown_lines

SIZE = (80, 24)
FIELDS = (
    FieldSpec("name", "Name", required=True, hint="letters and digits"),
    FieldSpec("partitions", "Partitions", value="6", kind=FieldKind.INT),
    FieldSpec("policy", "Cleanup", value="delete", kind=FieldKind.CHOICE, choices=("delete", "compact")),
    FieldSpec("config", "More settings", kind=FieldKind.LINES),
)


class FormApp(WidgetApp):
    def __init__(self, *outcomes: FormOutcome | Exception, fields: tuple[FieldSpec, ...] = FIELDS) -> None:
        super().__init__()
        self.outcomes = list(outcomes)
        self.sent: list[Mapping[str, str]] = []
        self.results: list[dict[str, str] | None] = []
        self.may_respond = asyncio.Event()
        self.may_respond.set()
        self.form = FormScreen(
            "New topic",
            fields,
            check=self.check,
            submit=self.submit,
            preview=lambda values: f"create {values['name']}",
        )

    def on_mount(self) -> None:
        self.push_screen(self.form, self.results.append)

    def check(self, values: Mapping[str, str]) -> Mapping[str, str]:
        return {"name": "this topic already exists"} if values["name"] == "taken" else {}

    async def submit(self, values: Mapping[str, str]) -> FormOutcome:
        self.sent.append(values)
        await self.may_respond.wait()
        outcome = self.outcomes.pop(0) if self.outcomes else FormOutcome(ok=True)
        if isinstance(outcome, Exception):
            raise outcome
        return outcome


def part(pilot: Pilot[None], name: str) -> str:
    return "\n".join(shown_lines(pilot.app.screen.query_one(f"#{name}")))


def remark(app: FormApp, key: str) -> str:
    row = next(row for row in app.form.query(FieldRow) if row.spec.key == key)
    return "\n".join(shown_lines(row.query_one("#note")))


async def settled(pilot: Pilot[None]) -> None:
    await pilot.app.workers.wait_for_complete()
    await pilot.pause()


@pytest.mark.parametrize(
    ("spec", "value", "error"),
    [
        (FieldSpec("k", "K", required=True), "", "is required"),
        (FieldSpec("k", "K", required=True), "  ", "is required"),
        (FieldSpec("k", "K"), "", ""),
        (FieldSpec("k", "K", kind=FieldKind.INT), "12", ""),
        (FieldSpec("k", "K", kind=FieldKind.INT), "-1", ""),
        (FieldSpec("k", "K", kind=FieldKind.INT), "", ""),
        (FieldSpec("k", "K", kind=FieldKind.INT), "1.5", "must be a whole number"),
    ],
)
def test_form_field_validates_its_value_according_to_its_type(
    spec: FieldSpec, value: str, error: str
) -> None:
    assert basic_field_error(spec, value) == error


@pytest.mark.slow
async def test_a_form_is_filled_and_submitted_by_keyboard() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "tab", "backspace", "1", "2", "tab", "right", "tab")
        await pilot.press("a", "=", "1", "enter", "b", "=", "2", "ctrl+s")
        await settled(pilot)
        expected = {"name": "orders", "partitions": "12", "policy": "compact", "config": "a=1\nb=2"}
        assert app.results == [expected]
        assert app.sent == [expected]


@pytest.mark.slow
async def test_typing_in_a_numeric_form_field_replaces_the_default() -> None:
    app = FormApp(fields=FIELDS[:2])
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "tab", "1", "2", "enter")
        await settled(pilot)
        assert app.results == [{"name": "orders", "partitions": "12"}]


@pytest.mark.slow
async def test_enter_moves_to_the_next_form_field_and_submits_from_the_last() -> None:
    app = FormApp(fields=FIELDS[:2])
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "enter")
        assert app.sent == []
        await pilot.press("enter")
        await settled(pilot)
        assert app.results == [{"name": "orders", "partitions": "6"}]


@pytest.mark.slow
async def test_form_shows_errors_in_place_of_the_hint_while_typing() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        assert remark(app, "name") == "letters and digits"
        await pilot.press(*"taken")
        assert remark(app, "name") == "! this topic already exists"
        await pilot.press("x")
        assert remark(app, "name") == "letters and digits"
        await pilot.press("tab", "x")
        assert remark(app, "partitions") == "! must be a whole number"


@pytest.mark.slow
async def test_submitting_an_invalid_form_moves_the_focus_to_the_first_invalid_field() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press("tab", "x", "ctrl+s")
        await settled(pilot)
        assert app.sent == []
        assert remark(app, "name") == "! is required"
        assert part(pilot, "message") == "", "it stands at the field"
        assert next(iter(app.form.query(FieldRow))).field.has_focus


@pytest.mark.slow
async def test_form_field_drops_its_broker_default_hint_once_the_value_is_edited() -> None:
    app = FormApp(fields=(FIELDS[0], replace(FIELDS[1], origin="the brokers' default")))
    async with app.run_test(size=SIZE) as pilot:
        assert remark(app, "partitions") == "the brokers' default"
        await pilot.press("tab", "1", "2")
        assert remark(app, "partitions") == ""


@pytest.mark.slow
async def test_form_shows_the_error_and_keeps_its_values_if_the_submission_is_rejected() -> None:
    refused = FormOutcome(
        ok=False, message="Replication factor 5 is larger than 3.", errors={"partitions": "no"}
    )
    app = FormApp(refused)
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "ctrl+s")
        await settled(pilot)
        assert app.results == []
        assert part(pilot, "message") == "Replication factor 5 is larger than 3."
        assert remark(app, "partitions") == "! no"
        assert app.form.values()["name"] == "orders"
        await pilot.press("end", "1", "ctrl+s")
        await settled(pilot)
        assert app.results == [{**app.sent[0], "partitions": "61"}]


@pytest.mark.slow
async def test_form_keeps_the_entered_values_when_more_fields_are_added() -> None:
    kinds = FieldSpec("kind", "Kind", kind=FieldKind.CHOICE, value="a", choices=("a", "b"))
    needs_login = FormOutcome(
        ok=False, message="A login is wanted.", fields=(FieldSpec("user", "User"), kinds)
    )
    others = FormOutcome(ok=False, message="Another.", fields=(replace(kinds, choices=("c", "b")),))
    app = FormApp(needs_login, others, fields=FIELDS[:1])
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "enter")
        await settled(pilot)
        assert part(pilot, "message") == "A login is wanted."
        await pilot.press(*"ops", "enter", "right", "enter")
        await settled(pilot)
        assert app.sent[1] == {"name": "orders", "user": "ops", "kind": "b"}
        assert part(pilot, "message") == "Another."
        await pilot.press("enter")
        await settled(pilot)
        assert app.results == [app.sent[1]]


@pytest.mark.slow
async def test_form_stays_open_and_shows_the_error_if_submitting_raises_an_exception() -> None:
    app = FormApp(OSError("connection lost"))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "ctrl+s")
        await pilot.pause()
        assert "OSError: connection lost" in part(pilot, "message")
        await pilot.press("ctrl+s")
        await settled(pilot)
        assert len(app.results) == 1


@pytest.mark.slow
async def test_form_ignores_further_submits_while_waiting_for_a_response() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        app.may_respond.clear()
        await pilot.press(*"orders", "ctrl+s", "ctrl+s", "enter")
        await pilot.pause()
        assert len(app.sent) == 1
        assert app.results == []
        assert "there is no response yet" in part(pilot, "message")
        assert app.form.query_one("#send", PushButton)._blocked_reason
        await pilot.press("escape")
        await pilot.pause()
        assert app.results == [None]


@pytest.mark.slow
async def test_form_does_not_claim_to_have_sent_what_may_still_need_confirmation() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        app.may_respond.clear()
        await pilot.press(*"orders", "ctrl+s")
        await pilot.pause()
        assert part(pilot, "message").strip() == "Waiting for a response."


@pytest.mark.slow
async def test_form_preview_updates_with_the_field_values() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"ord")
        assert part(pilot, "preview") == "create ord"


@pytest.mark.slow
async def test_escape_closes_the_form_without_submitting() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"ord", "escape")
        await pilot.pause()
        assert app.results == [None]
        assert app.sent == []


@pytest.mark.slow
async def test_form_with_six_fields_fits_into_80_by_24() -> None:
    fields = (*FIELDS[:3], FieldSpec("rf", "RF"), FieldSpec("isr", "Min in-sync"), FIELDS[3])
    app = FormApp(FormOutcome(ok=False, message="No."), fields=fields)
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "ctrl+s")
        await settled(pilot)
        assert app.form.query_one("#box").region.height <= 24
        assert all(row.region.height >= 2 for row in app.form.query(FieldRow))
        assert app.form.query_one("#fields").max_scroll_y == 0
        assert app.form.query_one("#send").region.bottom < 24


@pytest.mark.slow
async def test_form_buttons_stay_visible_with_many_fields_and_a_long_preview() -> None:
    fields = (
        *FIELDS[:1],
        *(FieldSpec(f"f{number}", f"Field {number}", required=True) for number in range(20)),
    )
    app = FormApp(fields=fields)
    async with app.run_test(size=SIZE) as pilot:
        app.screen.post_message(Paste("x" * 200))
        await pilot.press("ctrl+s")
        await pilot.pause()
        assert len(part(pilot, "preview").splitlines()) == 4
        assert app.form.query_one("#send").region.bottom < 24


@pytest.mark.extended
async def test_long_form_scrolls_to_keep_the_focused_field_visible() -> None:
    fields = (FIELDS[0], *(FieldSpec(f"f{number}", f"Field {number}") for number in range(20)))
    app = FormApp(fields=fields)
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*["tab"] * 20)
        await pilot.pause()
        assert app.form.query_one("#send").region.bottom < 24
        focused = app.screen.focused
        assert focused is not None
        assert app.form.query_one("#fields").region.contains_region(focused.region)


@pytest.mark.slow
async def test_multiline_form_field_keeps_but_never_displays_pasted_control_characters() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        rows = list(app.form.query(FieldRow))
        rows[3].field.focus()
        await pilot.pause()
        app.post_message(Paste("a=1\x1b[2J\r\nb=2"))
        await pilot.pause()
        assert rows[3].value == "a=1\x1b[2J\r\nb=2"
        assert rows[3].field.render_line(0).text.rstrip() == "a=1?[2J?"


@pytest.mark.slow
async def test_enter_moves_past_a_choice_field_without_changing_it() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        rows = list(app.form.query(FieldRow))
        await pilot.press(*"orders", "enter", "enter")
        assert rows[2].field.has_focus
        await pilot.press("enter")
        assert rows[3].field.has_focus
        assert rows[2].value == "delete"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("typed", "chosen"),
    [
        ("c", "compact"),
        ("compact", "compact"),
        ("cc", "compact,delete"),
        ("cdelete", "delete"),
        ("l", "delete"),
    ],
)
async def test_typing_selects_a_choice(typed: str, chosen: str) -> None:
    policy = replace(FIELDS[2], value="", choices=("", "delete", "compact", "compact,delete"))
    app = FormApp(fields=(FIELDS[0], policy))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press("tab", *typed)
        assert app.form.values()["policy"] == chosen


@pytest.mark.slow
async def test_long_form_error_is_wrapped_rather_than_truncated() -> None:
    message = "this name and orders.eu differ only in . and _, which are the same in the names of metrics"
    app = FormApp(FormOutcome(ok=False, message="No.", errors={"name": message}))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(*"orders", "ctrl+s")
        await settled(pilot)
        assert " ".join(remark(app, "name").split()) == f"! {message}"
        assert app.form.query_one("#note").size.height == 2
        await pilot.press("x")
        await pilot.pause()
        assert app.form.query_one("#note").size.height == 1


@pytest.mark.slow
async def test_arrow_keys_move_the_cursor_between_and_within_form_fields() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press(
            "down", "down", "down", "a", "enter", "b", "up", "c", "up", "right", "up", "up", "d"
        )
        values = app.form.values()
        assert (values["name"], values["policy"], values["config"]) == ("d", "compact", "ac\nb")


@pytest.mark.slow
async def test_enter_in_a_password_field_submits_the_form() -> None:
    fields = (FieldSpec("password", "Password", kind=FieldKind.SECRET), FieldSpec("name", "Mechanism"))
    app = FormApp(fields=fields)
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press("x", "enter")
        await pilot.pause()
        assert app.sent == [{"password": "x", "name": ""}]


@pytest.mark.slow
async def test_focus_returns_to_the_same_field_after_a_submission_is_rejected() -> None:
    app = FormApp(FormOutcome(ok=False, message="No broker is responding."))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.press("n", "tab", "ctrl+s")
        await app.form.workers.wait_for_complete()
        await pilot.pause()
        await pilot.press("7")
        assert app.form.values()["partitions"] == "7"


@pytest.mark.slow
async def test_form_displays_a_control_character_as_a_question_mark_without_altering_the_value() -> None:
    app = FormApp()
    async with app.run_test(size=SIZE) as pilot:
        given = {"name": "a\x1b[2Jb", "policy": "compact"}
        await app.form.fill([replace(spec, value=given[spec.key]) for spec in FIELDS if spec.key in given])
        await pilot.pause()
        assert {key: app.form.values()[key] for key in given} == given
        assert shown_lines(app.form.query(FieldRow).first().field)[0] == "a?[2Jb"


@pytest.mark.slow
async def test_conditional_form_field_is_submitted_empty_if_its_condition_is_not_met() -> None:
    which = FieldSpec("who", "User", value="all", kind=FieldKind.CHOICE, choices=("all", "one"))
    name = FieldSpec("name", "Name", required=True, when=("who", frozenset({"one"})))
    app = FormApp(fields=(which, name, FieldSpec("rate", "Rate")))
    async with app.run_test(size=SIZE) as pilot:
        await pilot.pause()
        await pilot.press("enter", "5", "up", "right", "enter", *"bob", "left")
        assert app.form.values() == {"who": "one", "name": "bob", "rate": "5"}
        await pilot.press("up", "left", "ctrl+s")
        assert app.sent == [{"who": "all", "name": "", "rate": "5"}]


@pytest.mark.slow
@pytest.mark.parametrize("key", ["ctrl+x", "ctrl+c"])
@pytest.mark.parametrize(("kind", "copied"), [(FieldKind.SECRET, ""), (FieldKind.TEXT, "hunter2")])
async def test_cut_and_copy_in_a_password_field_leave_the_clipboard_empty(
    key: str, kind: FieldKind, copied: str
) -> None:
    app = FormApp(fields=(FieldSpec("name", "Password", value="hunter2", kind=kind),))
    async with app.run_test(size=SIZE) as pilot:
        await settled(pilot)
        await pilot.press(key)
        assert app.clipboard == copied
