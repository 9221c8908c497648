"""Checks on every screen that the objects in a row find that row, and offer the keys of their type.

The objects are read from the row's cells, not from the subject that the view supplies.
"""

import re

import pytest

from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME as SCREENS
from ktui.tui.subject import Kind
from ktui.tui.views.object_keys import EXCEPTIONS
from ktui.tui.views.pages import load_view_class
from ktui.tui.views.records.tail.queries import counting_by
from ktui.tui.views.tabbed_view import TabbedView
from ktui.tui.views.table_screen import TableScreen
from ktui.widgets.text.cells import plain
from tests.support.naming import LONG_NAMINGS
from tests.tui.harness import SMALL
from tests.tui.views.filled_console import SUBJECTS, filled_console, named

COMMON = {"show-records", "chart", "history", "describe", "edit-config", "diagnose"}
KEYS = {
    "topic": COMMON | {"reassign", "elect", "delete"},
    "partition": COMMON | {"reassign", "elect"},
    "broker": COMMON | {"reassign", "elect"},
    "group": COMMON | {"delete", "reset-offsets"},
}
ROW_TYPES = {
    "topics": "topic", "review": "topic", "problems/1": "topic", "connector/topics": "topic",
    "partitions": "partition", "broker": "partition", "placement": "partition", "problems/2": "partition",
    "topic/partitions": "partition", "group/partitions": "partition", "reassignments": "partition", "why": "partition",
    "transactions": "partition", "connector/offsets": "partition",
    "brokers": "broker", "latency": "broker", "safe-to-stop": "broker",
    "groups": "group", "topic/groups": "group",
}  # fmt: skip
ALREADY_THERE = {"latency": {"diagnose"}, "why": {"diagnose"}, "topic/history": {"history"}}
TEXT_ONLY = {"connector/configuration"}
"""The tables whose rows only quote a name in a config's value."""
MAX_ROWS = 4


async def finish(ui):
    await ui.until(lambda: all(one.is_finished for one in ui.app.workers if one.group == "rebuild"))


async def every_table(ui, naming):
    """Show each table of each screen in turn, and yield its name."""
    for name in (name for name in SCREENS if issubclass(load_view_class(name), TableScreen)):
        tail = counting_by(TailSpec(naming("orders")), "key") if name == "record-counts" else None
        await ui.app.dispatch.go(Location(name, named(SUBJECTS.get(name), naming), tail=tail))
        view = ui.app.pages.view
        tabs = list(view.tables) if isinstance(view, TabbedView) else [0, 1, 2] if name == "problems" else [0]
        for tab in tabs:
            if isinstance(view, TabbedView):
                view.go_to_tab(tab)
            elif tab:
                await ui.press("tab")
            await ui.until(lambda: ui.app.pages.view.active_table.listed_rows.count > 0)
            await finish(ui)
            yield f"{name}/{tab}" if tab else name


def filters_for(row, state):
    """Return a filter for each topic, partition, group and broker that the row's cells name."""
    text = "  ".join(map(plain, row.cells))
    words = set(re.findall(r"[\w.-]+", text))
    topics = {topic.name for topic in state.snapshot.topics}
    partitions = {word for word in words if re.sub(r"-\d+$", "", word) in topics}
    if isinstance(row.key, tuple) and row.key[0] in topics and isinstance(row.key[1], int):
        partitions.add(f"{row.key[0]}-{row.key[1]}")
    return [
        *(f"topic:{name}" for name in partitions),
        *(f"group:{name}" for name in words & state.groups.by_name.keys()),
        *(f"broker:{broker}" for broker in re.findall(r"\bbroker (\d+)", text)),
    ]


@pytest.mark.slow
@pytest.mark.extended(unless=["changelog"])
@pytest.mark.parametrize("naming", LONG_NAMINGS)
async def test_each_object_that_a_row_names_finds_that_row(naming, monkeypatch, tmp_path):
    missed = []
    tried = 0
    async with filled_console(monkeypatch, tmp_path, naming, SMALL) as ui:
        async for name in every_table(ui, naming):
            view = ui.app.pages.view
            table = view.active_table
            wanted = {}
            for row in map(table.listed_rows.row, range(min(MAX_ROWS, table.listed_rows.count))):
                for text in () if name in TEXT_ONLY else filters_for(row, ui.app.state):
                    wanted.setdefault(text, []).append(row.key)
            for text, keys in wanted.items():
                view.set_filter(text)
                await finish(ui)
                missed += [(name, text, key) for key in keys if table.listed_rows.index_of(key) is None]
                tried += 1
            view.set_filter("topic:no-such-topic")
            await finish(ui)
            assert (name, table.listed_rows.count) == (name, 0) or name == "connector/trace"
            view.set_filter("")
    assert missed == []
    assert tried > 50


@pytest.mark.slow
@pytest.mark.extended(unless=["longest"])
@pytest.mark.parametrize("naming", LONG_NAMINGS)
async def test_each_object_offers_the_keys_of_its_type_and_shows_its_full_name(naming, monkeypatch, tmp_path):
    checked = set()
    async with filled_console(monkeypatch, tmp_path, naming, SMALL) as ui:
        async for name in every_table(ui, naming):
            view = ui.app.pages.view
            ref = view._current_subject().object
            if ref is None or ref.kind not in KEYS:
                continue
            assert (name, ref.kind) == (name, ROW_TYPES.get(name, ref.kind))
            assert (name, KEYS[ref.kind] - ui.app.dispatch.offered()) == (
                name,
                ALREADY_THERE.get(name, set()),
            )
            await ui.until(lambda ref=ref: ref.name in "".join(ui.lines))
            for command in KEYS[ref.kind] & {"reassign", "elect", "delete", "edit-config", "reset-offsets"}:
                selection = ui.app.dispatch._current_selection(BY_NAME[command])
                own = {Kind.TOPIC: selection.topics, Kind.PARTITION: selection.partitions}
                is_row = ref.name in own.get(ref.kind, [str(selection.values.get(ref.kind))])
                assert is_row or command in view.shown_keys(), (name, command, selection)
            checked.add(name)
    assert checked >= ROW_TYPES.keys()


def test_the_exceptions_to_the_rule_do_not_grow():
    assert sum(len(commands) for kinds in EXCEPTIONS.values() for commands in kinds.values()) <= 33
