"""A rolling directory: files rotate, old ones are deleted, and all replay as one recording."""

import errno
import shutil
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.recordings import writer
from ktui.adapters.recordings.directories.files import list_recordings
from ktui.adapters.recordings.directories.locations import cluster_directory, locate_recordings
from ktui.adapters.recordings.directories.tape import DirectoryTape, open_directory_tape
from ktui.adapters.recordings.directories.writer import (
    FILE_DURATION_S,
    RecordingDirectory,
    RecordingRetention,
)
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from tests.adapters.recordings.derived.recorded_cluster import (
    RecordedCluster,
    comparable,
    connectors,
    group,
    groups,
)

MIDNIGHT: Final = 1_700_006_400.0
DAY_S: Final = 86_400.0
DEFAULT_RETENTION: Final = RecordingRetention()


def cluster_in(
    directory: Path, now: float = MIDNIGHT, keeping: RecordingRetention = DEFAULT_RETENTION
) -> RecordedCluster:
    return RecordedCluster(directory, store=RecordingDirectory(directory, keeping), now=now)


def record_ticks(cluster: RecordedCluster, times: int, *, each_s: float = 1.0, partitions: int = 2) -> None:
    for _ in range(times):
        cluster.second(groups=groups(group("reports", cluster.now, partitions=partitions)))
        cluster.studio.now += each_s - 1


def names(directory: Path) -> list[str]:
    return [each.path.name for each in list_recordings(directory)]


def gaps(player: Player) -> list[str | None]:
    return [
        event_group.entry(0).detail
        for event_group in player.timeline()
        if event_group.entry(0).kind is EventKind.GAP
    ]


@pytest.mark.slow
def test_hourly_recording_files_replay_as_one_recording(tmp_path: Path) -> None:
    cluster = cluster_in(tmp_path, MIDNIGHT - 10)
    for has_failed in (False, True):
        cluster.second(connectors=connectors(has_failed=has_failed))
    record_ticks(cluster, 20)
    cluster.close()
    assert names(tmp_path) == ["20231114T235950Z.ktui", "20231115T000000Z.ktui"]
    player = Player(DirectoryTape(tmp_path))
    for at, lived in (*cluster.lived, *reversed(cluster.lived)):
        player.seek(at)
        assert comparable(player.shown.groups()) == comparable(lived.groups)
    player.seek(player.tape.ends_at)
    assert [event_group.entry(0).kind for event_group in player.timeline()] == [EventKind.CONNECTOR_FAILED]
    alone = Player(Recording(list_recordings(tmp_path)[1].path))
    assert comparable(alone.shown.groups()) == comparable(dict(cluster.lived)[MIDNIGHT].groups)


@pytest.mark.slow
def test_recording_files_are_deleted_after_two_weeks_by_default(tmp_path: Path) -> None:
    others = [
        tmp_path / name for name in ("incident.ktui", "20200101T000000Z.ktui.saved", "20209999T000000Z.ktui")
    ]
    for other in others:
        other.write_text("mine")
    cluster = cluster_in(tmp_path)
    record_ticks(cluster, 21 * 4 + 1, each_s=DAY_S / 4)
    cluster.close()
    tape = DirectoryTape(tmp_path)
    assert tape.ends_at - tape.begins_at == 14 * DAY_S
    assert cluster.studio.recorder.progress.dropped_bytes > 0
    assert all(other.read_text() == "mine" for other in others)


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True])
def test_recordings_do_not_expire_early_when_the_clock_jumps_weeks_ahead(
    tmp_path: Path, is_restarted: bool
) -> None:
    cluster = cluster_in(tmp_path)
    record_ticks(cluster, 5, each_s=DAY_S)
    before = names(tmp_path)
    cluster.studio.now += 40 * DAY_S
    record_ticks(cluster, 1, each_s=DAY_S)
    if is_restarted:
        cluster.close()
        cluster = cluster_in(tmp_path, cluster.now)
    record_ticks(cluster, 2, each_s=DAY_S)
    assert names(tmp_path)[:5] == before
    record_ticks(cluster, 12, each_s=DAY_S)
    cluster.close()
    assert not set(before) & set(names(tmp_path))


@pytest.mark.slow
def test_oldest_recordings_are_deleted_to_keep_the_directory_within_its_size_limit(tmp_path: Path) -> None:
    limit = 100_000
    cluster = cluster_in(tmp_path, keeping=RecordingRetention(bytes=limit))
    largest = 0
    for _ in range(250):
        record_ticks(cluster, 1, partitions=20)
        largest = max(largest, sum(each.path.stat().st_size for each in list_recordings(tmp_path)))
    cluster.close()
    assert 0.8 * limit < largest < 1.02 * limit
    tape = DirectoryTape(tmp_path)
    assert (tape.begins_at > MIDNIGHT, tape.ends_at, tape.damage) == (True, cluster.lived[-1][0], None)


@pytest.mark.slow
def test_replay_ends_at_the_last_complete_write_if_the_newest_recording_file_is_cut_short(
    tmp_path: Path,
) -> None:
    cluster = cluster_in(tmp_path, MIDNIGHT - 3)
    sizes = {}
    for _ in range(7):
        record_ticks(cluster, 1)
        sizes[cluster.lived[-1][0]] = list_recordings(tmp_path)[-1].path.stat().st_size
    cluster.close()
    newest = list_recordings(tmp_path)[-1].path
    whole = newest.read_bytes()
    for cut in (0, 7, 16, 30, *range(60, len(whole), 97)):
        newest.write_bytes(whole[:cut])
        player = Player(DirectoryTape(tmp_path))
        player.seek(player.tape.ends_at)
        last = max((at for at, size in sizes.items() if at >= MIDNIGHT and size <= cut), default=MIDNIGHT)
        assert (player.at, player.tape.damage) == (last, None)
        assert comparable(player.shown.groups()) == comparable(dict(cluster.lived)[last].groups)


def test_replay_reports_the_gap_between_two_runs_of_the_recorder(tmp_path: Path) -> None:
    for now in (MIDNIGHT, MIDNIGHT + 600):
        cluster = cluster_in(tmp_path, now)
        record_ticks(cluster, 3)
        cluster.close()
    player = Player(DirectoryTape(tmp_path))
    player.seek(player.tape.ends_at)
    assert gaps(player) == ["nothing was recorded between 2023-11-15T00:00:02Z and 2023-11-15T00:10:00Z"]


def test_recordings_replay_in_order_if_the_clock_is_set_back_between_recorder_runs(tmp_path: Path) -> None:
    for now in (MIDNIGHT, MIDNIGHT - DAY_S):
        cluster = cluster_in(tmp_path, now)
        record_ticks(cluster, 3)
        cluster.close()
    player = Player(DirectoryTape(tmp_path))
    player.seek(player.tape.ends_at)
    assert comparable(player.shown.groups()) == comparable(cluster.state.groups)


@pytest.mark.parametrize("harm", ["deleted", "overwritten"])
def test_replay_reports_and_skips_a_deleted_or_overwritten_recording_file(tmp_path: Path, harm: str) -> None:
    cluster = cluster_in(tmp_path)
    record_ticks(cluster, 3, each_s=FILE_DURATION_S)
    cluster.close()
    tape = DirectoryTape(tmp_path)
    middle = list_recordings(tmp_path)[1].path
    middle.unlink()
    if harm == "overwritten":
        middle.write_text("something else")
    player = Player(tape)
    player.play_until(tape.ends_at)
    assert comparable(player.shown.groups()) == comparable(cluster.state.groups)
    assert gaps(player) == [f"{middle.name} cannot be read"]
    assert middle.name in (tape.damage or "")


def test_recording_continues_when_the_directory_is_deleted(tmp_path: Path) -> None:
    cluster = cluster_in(tmp_path / "prod")
    record_ticks(cluster, 3)
    shutil.rmtree(tmp_path / "prod")
    record_ticks(cluster, 3)
    with pytest.raises(ConfigError, match="is being written by another recorder"):
        RecordingDirectory(tmp_path / "prod", DEFAULT_RETENTION)
    cluster.close()
    assert DirectoryTape(tmp_path / "prod").ends_at == MIDNIGHT + 5


def test_recording_resumes_once_a_full_disk_has_space_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    cluster = cluster_in(tmp_path, MIDNIGHT - 5)
    record_ticks(cluster, 3)
    with monkeypatch.context() as full:
        full.setattr(writer, "_write_all", refuse)
        record_ticks(cluster, 6)
        assert "No space left on device" in (cluster.studio.recorder.progress.failed or "")
        assert len(names(tmp_path)) == 1
    record_ticks(cluster, 2)
    assert cluster.studio.recorder.progress.failed is None
    cluster.close()
    player = Player(DirectoryTape(tmp_path))
    player.seek(player.tape.ends_at)
    assert (comparable(player.shown.groups()), len(gaps(player))) == (comparable(cluster.state.groups), 1)


def test_an_invalid_recording_directory_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(ConfigError, match="file is not a directory"):
        RecordingDirectory(tmp_path / "file", DEFAULT_RETENTION)
    with pytest.raises(ConfigError, match="with no recording"):
        open_directory_tape(tmp_path)


def test_opening_a_directory_with_recordings_of_several_clusters_fails_and_lists_the_clusters(
    tmp_path: Path,
) -> None:
    for number, name in enumerate(("prod", "staging")):
        cluster = cluster_in(cluster_directory(tmp_path, name))
        record_ticks(cluster, 2)
        cluster.close()
        assert number or open_directory_tape(tmp_path).ends_at == MIDNIGHT + 1
    with pytest.raises(ConfigError, match=r"several clusters \(prod, staging\)"):
        open_directory_tape(tmp_path)


@pytest.mark.parametrize("name", ["..", "../up", "a/b", ".", "zk:2181/kafka"])
def test_a_cluster_name_cannot_escape_the_recording_directory(tmp_path: Path, name: str) -> None:
    assert cluster_directory(tmp_path, name).resolve().parent == tmp_path.resolve()


def test_long_cluster_names_get_valid_distinct_recording_directories(tmp_path: Path) -> None:
    servers = ",".join(f"zookeeper-{number}.kafka.example.org:2181" for number in range(9))
    for name in (f"{servers}/prod", f"{servers}/staging", "x" * 255):
        cluster_directory(tmp_path, name).mkdir()
    assert len(list(tmp_path.iterdir())) == 3
    assert (tmp_path / ("x" * 255)).is_dir()


def test_recordings_are_looked_up_in_the_configured_or_last_used_directory(
    tmp_path: Path,
) -> None:
    name = f"found-{tmp_path.name}"
    directory = cluster_directory(tmp_path, name)
    cluster = cluster_in(directory)
    record_ticks(cluster, 2)
    assert (locate_recordings(name), locate_recordings(name, tmp_path)) == (None, directory)
    cluster.studio.file.announce(name)
    cluster.close()
    assert (locate_recordings(name), locate_recordings("another", tmp_path)) == (directory, None)


def test_retention_does_not_delete_files_that_merely_have_the_name_of_a_recording(tmp_path: Path) -> None:
    text, directory, link, cut = (tmp_path / f"2020010{day}T000000Z.ktui" for day in (1, 2, 3, 4))
    text.write_text("mine" * 50_000)
    directory.mkdir()
    link.symlink_to(text)
    cut.write_bytes(b"\x89KT")
    cluster = cluster_in(tmp_path, keeping=RecordingRetention(3 * FILE_DURATION_S, 100_000))
    record_ticks(cluster, 4, each_s=FILE_DURATION_S)
    assert cluster.studio.recorder.progress.failed is None
    cluster.close()
    assert [each.exists() for each in (text, directory, link, cut)] == [True, True, True, False]
    assert len([name for name in names(tmp_path) if name.startswith("2023")]) == 4
