"""`ktui demo` plays its incident without any input."""

import re
from datetime import UTC, datetime
from pathlib import Path

import pytest

from ktui.adapters import recordings
from ktui.adapters.recordings.player import Player, problem_keys
from ktui.adapters.recordings.recording import Recording
from ktui.tui.cli.recordings.replay import LEAD_S, seek_before_first_problem
from tests.tui.views.replay_console import replay

pytestmark = pytest.mark.slow

DEMO = Path(recordings.__file__).with_name("demo.ktui")


def test_demo_incident_begins_a_few_seconds_after_startup() -> None:
    player = Player(Recording(DEMO))
    seek_before_first_problem(player)
    assert not problem_keys(player.snapshot)
    assert not player.snapshot.faults
    player.play_until(player.at + LEAD_S + 1)
    assert player.snapshot.faults
    player.play_until(player.at + 6)  # The recorded cluster fences a broker after six seconds.
    assert any(trouble.startswith("broker 2") for trouble in problem_keys(player.snapshot))


async def test_demo_hint_names_the_key_to_press_at_each_stage_of_the_incident() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        assert player is not None

        async def hint_at(second: int, hint: str) -> None:
            player.seek(player.playing.begins_at + second)
            await ui.until(lambda: hint in ui.lines[-2])

        await hint_at(30, "about to begin")
        await hint_at(45, "has stopped responding")
        await hint_at(55, "A broker is down. Press 2")
        await hint_at(75, "A consumer group is stuck. Press 6")
        await ui.press("6")
        await ui.until(lambda: "Press W to see why" in ui.lines[-2])
        assert "billing" in ui.line_with("STUCK")
        await hint_at(95, "A connector has failed. Press 0")
        await ui.press("0", "enter")
        await ui.until(lambda: "Unrecognized token 'order'" in ui.text and "Press esc" in ui.lines[-2])
        await ui.press("1")
        await hint_at(180, "Everything has recovered. Press 7")


async def test_tail_by_key_in_the_demo_shows_sample_records_up_to_the_playback_position() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        assert player is not None
        begins_at = player.playing.begins_at
        player.seek(begins_at + 30)
        await ui.command("tail payments c42")
        await ui.until(lambda: "all 6 partitions" in ui.text and "following" in ui.text and "paid" in ui.text)
        assert set(re.findall(r"\bc\d+", ui.text)) == {"c42"}
        assert "sample data" in ui.text

        def newest() -> str:
            return max(re.findall(r"(\d\d:\d\d:\d\d)\.", ui.text), default="")

        start = f"{datetime.fromtimestamp(begins_at, UTC):%H:%M:%S}"
        await ui.until(lambda: newest() > start)
        player.seek(begins_at)
        await ui.until(lambda: "" < newest() <= start)
        await ui.press("P")
        assert not ui.app.has_dialog


async def test_tail_filter_suggested_by_the_demo_finds_sample_records() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        assert player is not None
        player.seek(player.playing.begins_at + 30)
        await ui.command("tail connect-status")
        await ui.until(lambda: "no sample records" in ui.lines[-2])
        await ui.command("tail clicks")
        await ui.until(lambda: "laptop" in ui.text and " or " in ui.lines[-2])
        await ui.command(f"tail clicks {ui.lines[-2].partition(' or ')[2].split('  ')[0]}")
        await ui.until(lambda: "/shop/" in ui.text and "laptop" not in ui.text)


async def test_tail_is_unavailable_when_the_demo_file_is_opened_as_an_ordinary_replay() -> None:
    async with replay(DEMO) as ui:
        await ui.command("tail payments")
        await ui.until(lambda: "Not available in a replay" in ui.text)


async def test_copied_table_row_includes_its_rate_but_no_sparkline() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        player.seek(player.playing.begins_at + 30)
        await ui.press("3")
        await ui.until(lambda: "▅" in ui.line_with("▌"))
        await ui.press("y")
        assert ui.app.clipboard.isascii()
        assert ui.app.clipboard.count("\t") > 4
        assert float(ui.app.clipboard.split("\t")[5]) > 0  # messages per second


async def test_diagnosis_in_the_demo_blames_only_the_stuck_group_and_opens_its_record() -> None:
    async with replay(DEMO, is_demo=True) as ui:
        player = ui.app.state.player
        player.seek(player.playing.begins_at + 75)
        await ui.command("why shipping")
        await ui.until(lambda: "shipping" in ui.text and "No cause" in ui.text)
        await ui.command("why unknown")
        await ui.until(lambda: "no such group" in ui.text)
        await ui.command("why billing")
        await ui.until(lambda: "payments-3 @" in ui.text)
        assert "commit rarely" not in ui.text
        (key,) = set(re.findall(r"\bc\d+\b", ui.text))
        await ui.press("enter")
        await ui.until(lambda: "amount" in ui.text and key in ui.line_with("▌").split())


async def test_keys_that_work_for_topics_and_groups_in_the_demo_explain_themselves_elsewhere() -> None:
    for screen, key in ("6", "ctrl+d"), ("2", "W"):
        async with replay(DEMO, is_demo=True) as ui:
            player = ui.app.state.player
            player.seek(player.playing.begins_at + 75)
            await ui.press(screen)
            await ui.until(lambda: "▌" in ui.text)
            await ui.press(key)
            await ui.until(lambda: "The demo is a recording" in ui.text)
            assert not ui.app.has_dialog


async def test_dialogs_in_the_demo_copy_no_command_that_would_change_a_real_cluster() -> None:
    for command, ready in ("create refunds", "ktui topic create"), ("delete payments", "consumed by"):
        async with replay(DEMO, is_demo=True) as ui:
            player = ui.app.state.player
            player.seek(player.playing.begins_at + 30)
            await ui.press("3")
            await ui.until(lambda: "invoices" in ui.text)
            await ui.command(command)
            await ui.until(lambda ready=ready: ready in ui.text)
            await ui.press("ctrl+y")
            await ui.until(lambda: "copies no command" in ui.text)
            assert not ui.app.clipboard
