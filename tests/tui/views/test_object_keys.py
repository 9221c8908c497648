import pytest

from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.application.picker import Picker
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.views.object_keys import AFTER_RECOVERY, EXCEPTIONS, IRREVERSIBLE, KEYS, PAGE_COMMANDS
from ktui.tui.views.topics.view import TopicsView
from tests.tui.views.filled_console import filled_console


def target(ui, command):
    return ui.app.dispatch._current_selection(BY_NAME[command])


@pytest.mark.slow
async def test_the_map_reassigns_the_selected_topic(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.press("2", "g", "tab")
        await ui.command("filter invoices")
        assert target(ui, "reassign").resource == SelectedBroker(1, "invoices")
        assert target(ui, "delete").topics == ("invoices",)


@pytest.mark.slow
async def test_the_key_bar_names_a_target_that_is_not_the_row(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.until(lambda: ui.app.pages.view.shown_keys().get("elect") == "elect all")
        await ui.app.dispatch.go(Location("topic", "orders", "groups"))
        await ui.until(lambda: "^d delete topic" in ui.keys)
        assert (target(ui, "delete").topics, target(ui, "delete").resource) == (("orders",), None)
        assert target(ui, "delete-group").resource == SelectedGroup("archiver")
        await ui.press("W")
        assert ui.app.page_stack.here == Location("why", "archiver")


@pytest.mark.slow
async def test_no_deletion_falls_through_to_a_parent(monkeypatch, tmp_path):
    places = [("partitions",), ("transactions",), ("chart", "orders"), ("why", "billing"), ("mirror",)]
    async with filled_console(monkeypatch, tmp_path) as ui:
        for place in places:
            await ui.app.dispatch.go(Location(*place))
            await ui.until(lambda: "show-records" in ui.app.dispatch.offered())
            assert not {"delete", "delete-records", "delete-group"} & ui.app.dispatch.offered()


@pytest.mark.slow
async def test_a_key_picks_among_the_topics_of_a_problem_or_the_partitions_of_a_group(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        for screen, text, typed, expected in (
            ("problems", "down", "", Location("tail", "orders")),
            ("problems", "down", "inv", Location("tail", "invoices")),
            ("problems", "payments", None, Location("tail", "payments")),
            ("groups", "billing", "", Location("tail", "orders", "partition=0", "+900")),
        ):
            await ui.command(f"{screen} {text}")
            await ui.press("g", "t")
            if typed is not None:
                await ui.until(lambda: isinstance(ui.app.screen, Picker))
                await ui.press(*typed, "enter")
            await ui.until(lambda: ui.app.page_stack.here.screen == "tail")
            assert ui.app.page_stack.here == expected


@pytest.mark.slow
async def test_the_problems_of_a_topic_are_one_step_from_it_and_leave_no_filter(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.command("topics invoices")
        await ui.press("W")
        await ui.until(lambda: "6 matching partitions" in ui.text)
        assert ui.app.pages.view.table.cursor_key == "broker-missing:2"
        await ui.press("escape")
        assert ui.app.page_stack.here == Location("topics")
        await ui.app.dispatch.go(Location("problems"))
        assert ui.app.pages.view.filter_text == ""


@pytest.mark.slow
async def test_no_change_ignores_a_marked_broker(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.press("2", "g", "space", "tab")
        await ui.command("filter invoices")
        assert target(ui, "reassign").resource == SelectedBroker(1, "invoices")
        await ui.press("B")
        await ui.until(lambda: "edit-config" in ui.app.dispatch.offered())
        await ui.press("space")
        assert not {"edit-config", "reassign", "elect"} & ui.app.dispatch.offered()


@pytest.mark.slow
async def test_a_subclass_still_decides_the_selected_topic(monkeypatch, tmp_path):
    monkeypatch.setattr(TopicsView, "current_topic", lambda _: "custom")
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.press("3")
        assert target(ui, "delete").topics == ("custom",)
        assert ui.app.pages.view.location_for_command("show-records") == Location("tail", "custom")


@pytest.mark.slow
async def test_another_group_opens_on_its_first_row_and_part_of_a_name_gets_a_hint(monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path) as ui:
        await ui.command("group billing")
        await ui.press("G")
        await ui.command("group connect-orders-to-s3")
        assert ui.app.pages.view.table.cursor_index == 0
        await ui.command("group bill")
        assert ":groups bill" in ui.text


def test_tables_of_keys_name_only_existing_commands() -> None:
    """A misspelled entry in `IRREVERSIBLE` would let a destructive key reach the parent of the selected row."""
    exceptions = {name for kinds in EXCEPTIONS.values() for names in kinds.values() for name in names}
    keys = {name for labels in KEYS.values() for name in labels}
    assert {*IRREVERSIBLE, *AFTER_RECOVERY, *PAGE_COMMANDS, *exceptions, *keys} <= BY_NAME.keys()
