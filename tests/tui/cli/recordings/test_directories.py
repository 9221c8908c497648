"""Recording directories on the command line, and switching between a live console and a replay."""

from pathlib import Path

import pytest

from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.tui.application.app import KtuiApp
from ktui.tui.application.replay_switch import run_with_replays
from ktui.tui.console.recordings import OpenedRecording, open_recording_at
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.text.times import TimeFormatter
from tests.adapters.cluster.histories import BEGAN
from tests.adapters.recordings.derived.recorded_cluster import RecordedCluster, incident
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.cli.ktui_runner import ktui
from tests.tui.scripted_feed import ScriptedFeed


@pytest.mark.slow
def test_replaying_a_directory_prints_the_recorded_problems_of_groups_and_connectors(
    tmp_path: Path,
) -> None:
    incident(tmp_path, store=RecordingDirectory(tmp_path / "prod", RecordingRetention()))
    done = ktui("replay", str(tmp_path), "--from", "+45s")
    assert (done.returncode, done.stderr) == (1, ""), "as ktui status does for a task that has failed"
    assert "reports" in done.stdout
    assert "warehouse" in done.stdout


@pytest.mark.slow
def test_record_command_rejects_the_keep_option_unless_recording_to_a_directory(tmp_path: Path) -> None:
    done = ktui("record", str(tmp_path / "r"), "--keep", "7d", "-b", closed_port())
    assert (done.returncode != 0, list(tmp_path.iterdir())) == (True, [])
    assert "--keep requires a directory" in done.stderr


@pytest.mark.slow
def test_console_keeps_its_cluster_connection_when_it_returns_from_a_replay(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    incident(tmp_path / "r")
    shown: list[tuple[bool, str, bool]] = []

    def run(app: KtuiApp) -> None:
        shown.append((app.state.player is None, app.page_stack.here.screen, app.state.settings.may_change))
        if len(shown) == 1:
            app.apply_theme("nord")
            app.state.wanted_past = OpenedRecording(Player(Recording(tmp_path / "r")))
        app.wants_another_cluster = len(shown) < 3

    monkeypatch.setattr(KtuiApp, "run", run)
    feed = ScriptedFeed()
    last = run_with_replays(KtuiApp(feed, ConsoleSettings("prod", first_screen="groups")))
    assert shown == [(True, "groups", True), (False, "groups", False), (True, "groups", True)]
    assert (last.state.feed, feed.stopped, last.wants_another_cluster) == (feed, False, False)
    assert last.theme == "nord"


def test_console_refuses_to_replay_a_recording_with_a_different_cluster_id(tmp_path: Path) -> None:
    for cluster_id, now in (("theirs", BEGAN), ("ours", BEGAN + 600)):
        cluster = RecordedCluster(tmp_path, store=RecordingDirectory(tmp_path, RecordingRetention()), now=now)
        cluster.studio.reducer.apply([ClusterIdentified(Stamp(SourceName.POLL, now), cluster_id, None)])
        cluster.second()
        cluster.second()
        cluster.close()
    assert (
        open_recording_at(tmp_path, "ours", BEGAN + 601, BEGAN + 700, TimeFormatter()).player.at
        == BEGAN + 601
    )
    with pytest.raises(ConfigError, match="the recording contains cluster theirs, not this cluster"):
        open_recording_at(tmp_path, "ours", BEGAN + 1, BEGAN + 700, TimeFormatter())
