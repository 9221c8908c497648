"""Groups, connectors and their problems in a replay, and opening a replay from a live console."""

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.recordings.directories.locations import cluster_directory
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from tests.adapters.cluster.histories import BEGAN
from tests.adapters.recordings.derived.recorded_cluster import RecordedCluster, group, groups, incident
from tests.tui.harness import Console, console
from tests.tui.views.replay_console import replay, wait_for_header

pytestmark = pytest.mark.slow


async def command(running: Console, text: str) -> None:
    await running.press("colon")
    await running.type(text)
    await running.press("enter")


async def shows(running: Console, *parts: str) -> None:
    await running.until(lambda: all(part in running.text for part in parts))


async def test_replay_shows_a_recorded_stuck_group_and_failed_connector_task(tmp_path: Path) -> None:
    incident(tmp_path / "r")
    async with replay(tmp_path / "r", first_screen="groups") as running:
        running.app.state.player.seek(BEGAN + 45)  # type: ignore[union-attr]
        await wait_for_header(running, "REPLAY 22:14:05Z")
        await running.press("6")
        await running.until(lambda: "8,642" in running.text)
        await command(running, "group reports")
        await shows(running, "4,321")
        assert not {"diagnose", "history", "reset-offsets"} & running.app.dispatch.offered()
        await command(running, "connector warehouse")
        await shows(running, "failed", "no JSON")
        await running.press("tab", "tab", "tab", "tab")
        await shows(running, "The configuration is never recorded.")
        await running.press("5")
        await shows(running, "reports", "warehouse")


@pytest.mark.extended
async def test_seek_command_in_a_live_console_opens_the_clusters_recording_at_that_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text('recordings = "../recorded"\n')
    async with console() as running:
        state = running.app.state
        directory = cluster_directory(tmp_path / "recorded", state.settings.name)
        cluster = incident(directory, store=RecordingDirectory(directory, RecordingRetention()))
        await running.publish(replace(cluster.state.snapshot, cluster_id="another"))
        await command(running, "earlier")
        await shows(running, "made-up", "another", "anyway")
        await running.publish(cluster.state.snapshot)
        await command(running, "earlier never")
        await shows(running, "is not a valid time")
        await running.press("7")
        await shows(running, "To replay the recording: :earlier")
        assert state.wanted_past is None
        await command(running, "seek 2023-11-14T22:14:05Z")
        await running.until(lambda: running.app.wants_another_cluster)
    assert state.wanted_past is not None
    assert (state.wanted_past.player.at, state.wanted_past.note) == (BEGAN + 45, "")


async def test_leaving_a_replay_returns_to_the_live_console(tmp_path: Path) -> None:
    incident(tmp_path / "r")
    async with replay(tmp_path / "r", leads_back=True) as running:
        await shows(running, "q back")
        await running.press("q")
    assert running.app.wants_another_cluster


async def test_replay_suggests_no_shortcut_that_needs_a_live_cluster(tmp_path: Path) -> None:
    incident(tmp_path / "r")
    async with replay(tmp_path / "r") as running:
        running.app.state.player.seek(BEGAN + 45)  # type: ignore[union-attr]
        await wait_for_header(running, "REPLAY 22:14:05Z")
        for key, part in (("1", "press enter to inspect"), ("5", "enter inspect"), ("6", "not committing")):
            await running.press(key)
            await shows(running, "reports", part)
            assert not [
                hint for hint in ("A restart", "press A", "W diagnose", "press W") if hint in running.text
            ]


async def test_replay_does_not_show_zero_members_if_group_membership_was_not_recorded(tmp_path: Path) -> None:
    cluster = RecordedCluster(tmp_path / "r")
    for _ in range(3):
        cluster.second(groups=groups(replace(group("shipping", cluster.now), description=None)))
    cluster.close()
    async with replay(tmp_path / "r", first_screen="groups") as running:
        await shows(running, "shipping  2 partitions")
        assert "0 members" not in running.text
        await running.press("7")
        await shows(running, "No events since 22:13:2")
