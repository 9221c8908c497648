"""The messages and exit codes of `ktui record` and `ktui replay`, without a cluster or a terminal."""

from pathlib import Path

import pytest

from ktui.adapters.cluster.events import BrokersChanged, ControllerChanged, SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot, Controller
from ktui.adapters.recordings.documents import SourceHealth
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.writer import RecordingFile
from ktui.tui.cli.recordings.record import _start_message
from tests.adapters.cluster.clusters import broker
from tests.adapters.recordings.studio import Studio
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.cli.ktui_runner import ktui
from tests.tui.cli.shell_runner import shell


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> bytes:
    """Two hundred seconds, the last hundred of them without broker 2."""
    path = tmp_path_factory.mktemp("recorded") / "made-up.ktui"
    studio = Studio(path)
    studio.reducer.apply(
        [
            *studio.first_batch,
            ControllerChanged(Stamp(SourceName.POLL, studio.now), Controller(101, 1, "quorum")),
        ]
    )
    for second in range(200):
        ids = (1, 3) if second >= 100 else (1, 2, 3)
        studio.now += 1
        event = BrokersChanged(Stamp(SourceName.POLL, studio.now), tuple(map(broker, ids)))
        studio.reducer.apply([event])
        studio.recorder.events([event])
        studio.recorder.tick(SourceHealth(0.1))
    studio.recorder.close()
    return path.read_bytes()


@pytest.fixture
def path(tmp_path: Path, recorded: bytes) -> Path:
    made = tmp_path / "made-up.ktui"
    made.write_bytes(recorded)
    return made


@pytest.mark.slow
def test_replay_without_a_terminal_prints_the_last_recorded_status_with_utc_times(path: Path) -> None:
    done = ktui("replay", str(path), TZ="Asia/Kolkata")
    assert (done.returncode, done.stderr) == (1, "")
    assert done.stdout.startswith(
        "Recording   2023-11-14T22:13:21+00:00 to 2023-11-14T22:16:40+00:00, showing 2023-11-14T22:16:40+00:00\n"
    )
    assert "\n\n1 problem\n" in done.stdout
    assert "  broker 2 is down  1m   " in done.stdout
    assert "2 of 3 up" in done.stdout
    assert "Controller  101" in done.stdout


@pytest.mark.extended
def test_replay_warns_if_no_data_was_recorded_at_the_requested_time(tmp_path: Path) -> None:
    path = tmp_path / "interrupted.ktui"
    for begins_s in (0, 10_000):
        studio = Studio(path)
        studio.now += begins_s
        elected = ControllerChanged(Stamp(SourceName.POLL, studio.now), Controller(101, 1, "quorum"))
        studio.reducer.apply([*studio.first_batch, elected])
        studio.recorder.tick(SourceHealth(0.1))
        studio.recorder.close()
    known, unknown = (ktui("replay", str(path), "--from", start) for start in ("start", "+2h"))
    assert (known.returncode, unknown.returncode) == (0, 1)
    assert "No data was received at that time. The state below is from 2h earlier." in unknown.stdout


@pytest.mark.extended
def test_replay_interprets_the_start_time_as_utc(path: Path) -> None:
    done = ktui("replay", str(path), "--from", "22:14", TZ="America/New_York")
    assert ", showing 2023-11-14T22:14:00+00:00\n" in done.stdout


@pytest.mark.slow
def test_replay_warns_and_shows_the_start_if_the_given_time_precedes_the_recording(path: Path) -> None:
    done = ktui("replay", str(path), "--from", "-1h", TZ="UTC")
    assert (
        "2023-11-14 21:16:40 UTC is before the start of the recording (2023-11-14 22:13:21 UTC)."
        in done.stderr
    )
    assert ", showing 2023-11-14T22:13:21+00:00\n" in done.stdout


@pytest.mark.slow
def test_replay_of_a_metadata_log_directory_suggests_the_metadata_log_option(tmp_path: Path) -> None:
    for directory in (tmp_path, tmp_path / "__cluster_metadata-0"):
        directory.mkdir(exist_ok=True)
    for directory in (tmp_path, tmp_path / "__cluster_metadata-0"):
        done = ktui("replay", str(directory))
        assert (done.returncode, done.stdout) == (2, "")
        assert (
            f"is a directory with no recording; to replay a metadata log, run ktui replay --metadata-log {directory}"
            in done.stderr
        )


@pytest.mark.slow
def test_replay_prints_the_state_at_a_given_time(path: Path) -> None:
    done = ktui("replay", str(path), "--from", "+30s")
    assert (done.returncode, done.stderr) == (0, "")
    assert "3 of 3 up" in done.stdout


@pytest.mark.slow
def test_replay_of_a_truncated_recording_prints_a_warning_and_exits_0(path: Path, recorded: bytes) -> None:
    path.write_bytes(recorded[:-10])
    done = ktui("replay", str(path), "--from", "start")
    assert done.returncode == 0
    assert "truncated or invalid" in done.stderr
    assert "3 of 3 up" in done.stdout


@pytest.mark.slow
def test_replay_of_a_corrupt_recording_prints_the_byte_position_and_exits_1(
    path: Path, recorded: bytes
) -> None:
    chapters = Recording(path).index.chapters
    damaged = bytearray(recorded)
    damaged[chapters[1].offset + 1_500] ^= 0xFF
    path.write_bytes(damaged)
    done = ktui("replay", str(path), "--from", "95%")
    assert done.returncode == 1
    assert "corrupt at byte" in done.stderr
    assert done.stdout.startswith("Recording")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("content", "message"),
    [(b"", "is empty"), (b"#!/bin/sh", "is not a ktui recording"), (None, "No such file")],
)
def test_empty_invalid_or_missing_recording_is_a_one_line_error(
    path: Path, content: bytes | None, message: str
) -> None:
    if content is None:
        path.unlink()
    else:
        path.write_bytes(content)
    done = ktui("replay", str(path))
    assert (done.returncode, done.stdout) == (2, "")
    assert message in done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["replay"], "specify either a recording"),
        (["replay", "PATH", "--metadata-log", "PATH"], "specify either a recording"),
        (["replay", "PATH", "--from", "noon"], "--from: 'noon' is not a valid time. Use a value such as"),
        (["replay", "PATH", "--speed", "0"], "--speed"),
        (["record", "PATH"], "no cluster specified"),
        (["record", "PATH", "-b", "h:1", "--max-size", "1K"], "must be at least 1M"),
        (["record", "PATH", "-b", "h:1", "--max-size", "much"], "not a valid size. Use a value such as 500M"),
        (["record", "-b", "h:1"], "FILE"),
    ],
)
def test_record_and_replay_usage_errors_exit_2(path: Path, arguments: list[str], message: str) -> None:
    done = ktui(*(str(path) if each == "PATH" else each for each in arguments))
    assert (done.returncode, done.stdout) == (2, "")
    assert message in done.stderr


@pytest.mark.slow
def test_record_command_does_not_overwrite_a_file_that_is_not_a_recording(tmp_path: Path) -> None:
    thesis = tmp_path / "thesis.txt"
    thesis.write_text("my thesis")
    done = ktui("record", str(thesis), "-b", closed_port())
    assert done.returncode == 2
    assert "was not modified" in done.stderr
    assert thesis.read_text() == "my thesis"


@pytest.mark.extended
def test_recording_an_unreachable_cluster_leaves_no_file(tmp_path: Path) -> None:
    done = ktui("record", str(tmp_path / "new.ktui"), "-b", closed_port(), "--timeout", "1")
    assert done.returncode == 2
    assert f"{closed_port()}: connect: connection refused" in done.stderr
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_demo_prints_text_when_there_is_no_terminal() -> None:
    done = ktui("demo")
    assert (done.returncode, done.stderr) == (0, "")
    assert "3 of 3 up" in done.stdout


@pytest.mark.extended
def test_closed_pipe_does_not_change_the_replay_exit_code(path: Path) -> None:
    assert ktui("replay", str(path)).returncode == 1
    assert shell(f"ktui replay '{path}' | true").returncode == 1


@pytest.mark.parametrize(("for_s", "until"), [(None, "until interrupted"), (90.0, "for 90s")])
def test_record_command_announces_its_size_limit_and_duration_at_startup(
    tmp_path: Path, for_s: float | None, until: str
) -> None:
    file = RecordingFile(tmp_path / "new.ktui", limit_bytes=1_000_000_000)
    try:
        assert _start_message(ClusterSnapshot(), file, for_s).endswith(f"at most 1 GB, {until}")
    finally:
        file.close()
