"""Sorting, export and inapplicable keys, tested on one representative table each."""

import asyncio
import csv
import json
import stat
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.secret import Secret
from ktui.tui.exports.table_file import table_lines
from ktui.tui.lists import ordering
from ktui.tui.text import setting_rows
from ktui.tui.views.connectors import page_rows
from ktui.tui.views.last_write_times import LastWrites
from ktui.widgets.tables.rows import TupleModel
from tests.tui.builders import GIB, large, partition, small, topic, without_broker_2
from tests.tui.group_builders import listed, view
from tests.tui.harness import Console, console
from tests.tui.rate_builders import busy
from tests.tui.views.filled_console import exported_files


@pytest.fixture(autouse=True)
def _export_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


async def exported(ui: Console, extension: str) -> str:
    await ui.until(lambda: " in ktui-" in "".join(note.message for note in ui.app._notifications))
    (path,) = exported_files(extension)
    return path.read_text()


@pytest.mark.slow
async def test_table_export_writes_exact_values_and_null_for_unknown_values() -> None:
    async with console(small(), first_screen="topics") as ui:
        await ui.move(busy())
        await ui.command("sort bytes")
        assert "sort: bytes/s ↓ (3 of 4 known)" in ui.lines[2]
        assert "BYTES/S↓" in ui.lines[3], "the sort column displaces an optional one in a narrow window"
        await ui.command("export json")
        first, *_, last = json.loads(await exported(ui, "json"))
        assert first == {
            "name": "payments", "partitions": 12, "rf": 3, "min_isr": 2, "health": "ok", "msg_per_s": 8_100,
            "bytes_per_s": 1_215_000, "size_bytes": 41 * GIB, "growth_per_day_bytes": 1_215_000 * 86_400,
            "retention_ms": 604_800_000, "last_write": "2026-11-23T14:00:01.000Z", "groups": None,
        }  # fmt: skip
        assert (last["name"], last["msg_per_s"], last["bytes_per_s"]) == ("audit.log", None, None)


@pytest.mark.slow
async def test_export_shortcut_saves_a_screenshot_and_a_csv_with_spreadsheet_formulas_escaped() -> None:
    async with console(small(), first_screen="groups") as ui:
        ui.feed.publish(groups=view(listed("=cmd()"), listed(" padded")))
        await ui.until(lambda: "=cmd()" in ui.text)
        await ui.press("ctrl+e")
        names = [line.partition(",")[0] for line in (await exported(ui, "csv")).splitlines()]
        assert names == ["group", "'=cmd()", " padded"]
        assert {path.suffix for path in exported_files()} == {".svg", ".txt", ".csv"}
        assert {stat.S_IMODE(path.stat().st_mode) for path in exported_files()} == {0o600}
        await ui.command("export csv")
        await ui.until(lambda: any("File exists" in note.message for note in ui.app._notifications))
        assert "'=cmd()" in await exported(ui, "csv")


def test_config_export_hides_secrets_and_leaves_negative_numbers_unescaped() -> None:
    configs = [
        ConfigValue("retention.ms", "-1", ConfigSource.TOPIC, False, False),
        ConfigValue("ssl.key.password", "hunter2", ConfigSource.TOPIC, True, False),
    ]
    connector = {"offset": "-1", "password": Secret("hunter2"), "query": "-1+2"}
    for rows, columns, expected in (
        (setting_rows.config_rows(configs, bool), setting_rows.COLUMNS, ["-1", setting_rows.HIDDEN]),
        (
            page_rows.setting_rows(connector, bool),
            page_rows.SETTING_COLUMNS,
            ["-1", str(Secret("")), "'-1+2"],
        ),
    ):
        model = TupleModel(rows)
        assert [row["value"] for row in csv.DictReader(table_lines(model, columns, "csv"))] == expected
        assert "hunter2" not in "".join(table_lines(model, columns, "json"))


def test_an_empty_topic_has_no_last_write_time() -> None:
    assert LastWrites({"orders": None}).cell("orders", 0).value is None


@pytest.mark.extended
@pytest.mark.parametrize(("screen", "column"), [("topics", "partitions"), ("partitions", "leader")])
async def test_table_export_includes_all_rows_even_if_only_the_first_10_000_are_shown(
    screen: str, column: str
) -> None:
    count = ordering.LIMIT + 5
    async with console(large(count, 1), first_screen=screen) as ui:
        await ui.command(f"sort {column}")
        await ui.until(lambda: "the first 10,000" in ui.lines[2])
        await ui.command("export csv")
        assert len(set((await exported(ui, "csv")).splitlines())) == 1 + count


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("sort colour", "This table has no column 'colour'. Choose from: name, partitions,"),
        ("sort m", "'m' matches several columns. Choose from: min isr, msg/s."),
        ("export xls", "Unknown format 'xls'. Choose from: csv, json, screenshot."),
        ("mark-all", "Cannot mark 1,001 rows, because the limit is 1,000."),
    ],
)
async def test_invalid_table_command_is_rejected_with_an_explanation(command: str, message: str) -> None:
    async with console(large(1_001, 1), first_screen="topics") as ui:
        await ui.until(lambda: "1,001 of 1,001" in ui.text)
        await ui.command(command)
        assert any(message in note.message for note in ui.app._notifications)


@pytest.mark.slow
async def test_console_explains_why_a_pressed_key_does_nothing_on_the_current_screen() -> None:
    async with console(small()) as ui:
        await ui.press("9")
        for key, message in (
            ("enter", "This row has nothing to open."),
            ("u", "No rows are marked."),
            ("S", "The table is in its default order. Press s to choose a sort column."),
            ("R", ":reset-offsets is not available here. Go to :groups and select a consumer group."),
            ("full_stop", ":step works only in a replay."),
            ("tilde", "No command is bound to ~ here. Press ? to list the keys."),
        ):
            await ui.press(key)
            assert [note.message for note in ui.app._notifications] == [message]


@pytest.mark.slow
async def test_valid_shortcuts_and_filter_text_trigger_no_unbound_key_warning() -> None:
    async with console(small()) as ui:
        await ui.press(
            "3", "j", "k", "G", "g", "space", "u", "s", "slash", "tilde", "escape", "question_mark", "q"
        )
        assert not ui.app._notifications


@pytest.mark.slow
async def test_key_that_opens_a_form_at_once_triggers_no_unbound_key_warning() -> None:
    async with console(small(), first_screen="topics") as ui:
        # Outside tests, Textual starts tasks eagerly, so the form opens before the key's action has returned.
        loop = asyncio.get_running_loop()
        factory = loop.get_task_factory()
        loop.set_task_factory(asyncio.eager_task_factory)
        try:
            await ui.press("P")
        finally:
            loop.set_task_factory(factory)
        await ui.until(lambda: "Produce a record" in ui.text)
        assert not ui.app._notifications
        await ui.press("escape")


@pytest.mark.slow
async def test_key_bound_to_two_commands_runs_whichever_is_available_on_the_current_screen() -> None:
    async with console(
        small(), first_screen="partitions", keymap={"only-problems": "Z", "snooze": "Z"}
    ) as ui:
        await ui.press("Z")
        assert "problems only" in ui.lines[2]
        await ui.press("5")
        await ui.publish(without_broker_2(small()))
        await ui.press("Z")
        await ui.until(lambda: any("Snoozed" in note.message for note in ui.app._notifications))


@pytest.mark.slow
@pytest.mark.parametrize("screen", ["topics", "partitions", "overview", "problems"])
async def test_long_names_that_differ_in_the_middle_stay_distinguishable_when_truncated(screen: str) -> None:
    names = [f"{'company.payments.' * 3}{region}{'.settlement.events' * 3}" for region in ("emea", "apac")]
    snapshot = replace(small(), topics=TopicMap.of(topic(name, 1) for name in names))
    snapshot = replace(snapshot, sizes=replace(snapshot.sizes, by_topic=dict.fromkeys(names, GIB)))
    if screen == "problems":
        snapshot = replace(
            snapshot, topics=TopicMap.of(topic(name, [partition(0, (1, 2, 3), (1,))]) for name in names)
        )
    async with console(snapshot, first_screen=screen, size=(120 if screen == "overview" else 80, 40)) as ui:
        rows = "\n".join(line for line in ui.lines[2:] if "…" in line)
        assert "emea" in rows
        assert "apac" in rows
