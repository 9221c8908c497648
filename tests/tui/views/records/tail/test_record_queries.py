"""Accumulated filters, counts, the latest record per key and exports on the Records screen."""

import asyncio
import csv
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.actions.command import CommandError
from ktui.tui.application.command_line import parse
from ktui.tui.exports.new_files import last_export
from ktui.tui.views.records.tail import export_matches
from tests.support.queries import serve_records
from tests.tui.harness import Console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.filled_console import exported_files
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow

RECORDS = [record(0, b"a", b'{"n":1}'), record(1, b"b", b'{"n":1}'), record(2, b"a", b'{"n":"1"}')]


@pytest.fixture(autouse=True)
def _records(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    serve_records(monkeypatch, RECORDS)
    monkeypatch.chdir(tmp_path)


async def run(ui: Console, command: str) -> None:
    ui.feed.cluster.target = ConnectionConfig()
    await ui.app.dispatch.run_typed(parse(command))


def listed(ui: Console) -> list[int]:
    ui.app.pages.view.update_view()
    snapshot = getattr(ui.app.pages.view, "_tail", None)
    return [each.offset for each in snapshot.window] if snapshot else []


async def test_backspace_removes_the_key_filter_before_the_typed_one(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await ui.press("slash", "n", "enter")
        await publish_tail(ui, tails.last, RECORDS)
        await ui.press("equals_sign")
        assert tails.last.spec.filter.text == screen_of(ui).filter_prompt() == "n key=a"
        await ui.press("backspace")
        assert tails.last.spec.filter.text == screen_of(ui).filter_prompt() == "n"
        await ui.press("backspace")
        assert (tails.last.spec.filter.text, screen_of(ui).filter_prompt()) == ("", "n")


async def test_tail_filter_opens_selected_so_that_it_can_be_replaced_or_edited(tails: Tails) -> None:
    async with tail_of(tails, "tail orders b") as ui:
        for keys, expected in (
            ("x escape", "key=b"),
            ("n enter", "n"),
            ("end space m enter", "n m"),
            ("x up backspace o enter", "n o"),
            ("backspace enter", ""),
        ):
            await ui.press("slash", *keys.split())
            assert tails.last.spec.filter.text == expected


async def test_space_pauses_and_resumes_a_tail(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, RECORDS)
        for is_following in (False, True):
            await ui.press("space")
            assert screen_of(ui).lines.is_following is is_following


async def test_enter_on_a_row_of_count_results_lists_the_records_with_that_value(
    tails: Tails,
) -> None:
    async with tail_of(tails) as ui:
        await run(ui, "filter .n")
        await run(ui, "count .n")
        await ui.until(lambda: any('"1"' in line and "33.3%" in line for line in ui.lines))
        await ui.press("enter")
        await ui.until(lambda: listed(ui) == [0, 1])
        await ui.press("escape", "escape")
        await ui.until(lambda: tails.count == 2)
        assert screen_of(ui).filter_text == tails.last.spec.filter.text == ".n"


async def test_filter_narrows_the_results_of_the_latest_per_key_command(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await run(ui, "latest-per-key")
        await ui.until(lambda: listed(ui) == [1, 2])
        await run(ui, "filter value*=:1")
        await ui.until(lambda: listed(ui) == [1])


async def test_record_export_includes_records_dropped_from_the_tail_buffer(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, RECORDS[2:], first=2)
        await run(ui, "export csv")
        await ui.until(lambda: not screen_of(ui)._is_exporting)
    rows = csv.DictReader(exported_files("csv")[0].read_text().splitlines())
    assert [row["value"].encode() for row in rows] == [each.value for each in RECORDS]


@pytest.fixture
def _stalled_export(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(export_matches, "_write_matches", lambda *_: asyncio.Event().wait())


async def start_export(ui: Console, tails: Tails) -> None:
    await publish_tail(ui, tails.last, RECORDS)
    await run(ui, "export csv")
    await ui.until(lambda: bool(exported_files("partial")))


@pytest.mark.usefixtures("_stalled_export")
@pytest.mark.parametrize("is_cancelled", [True, False])
async def test_user_is_reminded_of_an_interrupted_record_export_unless_they_cancelled_it(
    tails: Tails, is_cancelled: bool
) -> None:
    async with tail_of(tails) as ui:
        await start_export(ui, tails)
        if is_cancelled:
            await run(ui, "stop-search")
        else:
            screen_of(ui).workers.cancel_group(screen_of(ui), "export")
        await ui.until(lambda: not screen_of(ui)._is_exporting)
    assert not exported_files()
    assert (last_export().reminder() is None) is is_cancelled


@pytest.mark.usefixtures("_stalled_export")
async def test_starting_a_replay_is_refused_while_a_record_export_is_running(
    tails: Tails, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.tui.application.dispatch.request_replay", lambda *_: asyncio.sleep(0))
    async with tail_of(tails) as ui:
        await start_export(ui, tails)
        with pytest.raises(CommandError, match="export is running"):
            await run(ui, "seek 2023-11-14T22:14:05Z")
        assert not ui.app.wants_another_cluster


async def test_command_can_be_typed_while_a_record_is_open(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, RECORDS)
        await ui.press("enter")
        await ui.until(lambda: "prev/next" in ui.text)
        await ui.command("brokers")
        await ui.until(lambda: ui.lines[2].startswith("Brokers"))
