import contextlib
import random
import shutil
from collections.abc import Callable, Iterator
from itertools import pairwise
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.cluster.events import ClusterIdentified
from ktui.adapters.common.errors import ConfigError, WrongClusterError
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.recordings.documents import (
    ChapterState,
    DataLossStep,
    EventsStep,
    HealthStep,
    RatesStep,
    SourceHealth,
    Step,
)
from ktui.adapters.recordings.frames import FILE_HEADER_BYTES, MARKER, VERSION
from ktui.adapters.recordings.index import build_index
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.writer import RecordingFile
from tests.adapters.cluster.clusters import stamp
from tests.adapters.cluster.histories import snapshot_content
from tests.adapters.recordings.sample_rates import comparable_rates
from tests.adapters.recordings.studio import PLENTY, Studio

MAPS = Path("/proc/self/maps")


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "made-up.ktui"


@pytest.fixture
def studio_of() -> Iterator[Callable[..., Studio]]:
    """Return a factory of studios whose files are closed after the test."""
    with contextlib.ExitStack() as stack:

        def make_one(path: Path, **options: Any) -> Studio:
            studio = Studio(path, **options)
            stack.callback(studio.file.close)
            return studio

        yield make_one


def play(steps: list[Step]) -> tuple[TimelineReducer, dict[float, dict[str, object]]]:
    """Replay the steps, and return the reducer and the displayed state by time."""
    reducer = TimelineReducer()
    shown = dict[float, dict[str, object]]()
    for step in steps:
        if isinstance(step, ChapterState):
            reducer = TimelineReducer.from_checkpoint(step.memory)
            shown[step.at] = snapshot_content(reducer.snapshot)
        elif isinstance(step, EventsStep):
            reducer.apply(step.events)
        elif isinstance(step, HealthStep):
            shown[step.at] = snapshot_content(reducer.snapshot)
    return reducer, shown


@pytest.mark.slow
def test_a_replay_matches_the_live_session(path: Path, studio_of: Callable[..., Studio]) -> None:
    studio = studio_of(path)
    studio.seconds(150)
    studio.recorder.close()
    recording = Recording(path)
    reducer, shown = play(list(recording.steps(recording.begins_at)))
    assert shown == dict(studio.lived)
    assert snapshot_content(reducer.snapshot) == studio.lived[-1][1]
    assert (recording.name, recording.damage, recording.cluster_id()) == ("made-up", None, "made-up")
    assert (recording.begins_at, recording.ends_at) == (studio.lived[0][0], studio.now)


@pytest.mark.extended
def test_replay_matches_the_live_session_when_started_from_any_full_snapshot(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    studio = studio_of(path)
    studio.seconds(400)
    studio.recorder.close()
    recording = Recording(path)
    chapters = recording.index.chapters
    assert len(chapters) >= 3
    for chapter in chapters:
        assert recording.chapter_at(chapter.at + 0.1) == chapter.at
        steps = list(recording.steps(chapter.at))
        _, shown = play(steps)
        lived = {at: seen for at, seen in studio.lived if at >= chapter.at}
        assert shown == lived
        opening = steps[0]
        assert isinstance(opening, ChapterState)
        for step in steps:
            if isinstance(step, RatesStep):
                step.apply(opening.rates)
        assert comparable_rates(opening.rates.view()) == comparable_rates(studio.views[-1])


@pytest.mark.extended
@pytest.mark.parametrize(
    ("limits", "length_s"),
    [
        pytest.param({"CHAPTER_STATES": 0}, 60, id="the changes outweigh the state"),
        pytest.param({"CHAPTER_STATES": 10**6}, 240, id="few changes to a small state"),
        pytest.param(
            {"CHAPTER_STATES": 10**6, "SMALL_STATE_BYTES": 0}, 900, id="few changes to a large state"
        ),
    ],
)
def test_recorder_writes_full_snapshots_less_often_if_the_cluster_is_large_or_rarely_changes(
    path, studio_of, monkeypatch, limits, length_s
):
    for name, value in limits.items():
        monkeypatch.setattr(f"ktui.adapters.recordings.recorder.{name}", value)
    studio_of(path).seconds(length_s + 10)
    starts = [chapter.at for chapter in Recording(path).index.chapters]
    assert [end - start for start, end in pairwise(starts)] == [pytest.approx(length_s, abs=2)]


@pytest.mark.slow
def test_truncated_recording_loses_only_its_last_write(path: Path, studio_of: Callable[..., Studio]) -> None:
    studio = studio_of(path)
    studio.seconds(100)
    whole = path.read_bytes()
    last = whole.rfind(MARKER)
    for cut in (last + 1, last + 20, last + 50, len(whole) - 1):
        path.write_bytes(whole[:cut])
        recording = Recording(path)
        assert recording.is_truncated
        assert not recording.is_damaged
        assert recording.ends_at == studio.lived[-2][0]
        assert play(list(recording.steps(0)))[1] == dict(studio.lived[:-1])
        assert "truncated or invalid" in (recording.damage or "")


@pytest.mark.skipif(not MAPS.exists(), reason="only Linux tells what is mapped")
def test_recording_file_is_not_left_memory_mapped_after_reopening_for_append(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    studio = studio_of(path)
    studio.seconds(3)
    studio.recorder.close()
    again = studio_of(path)
    assert again.file.earlier is not None
    assert str(path) not in MAPS.read_text()


@pytest.mark.extended
def test_replay_resumes_at_the_next_full_snapshot_after_a_corrupt_section(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    studio = studio_of(path)
    studio.seconds(400)
    whole = bytearray(path.read_bytes())
    chapters = Recording(path).index.chapters
    whole[chapters[1].offset + 5_000] ^= 0xFF
    path.write_bytes(whole)
    recording = Recording(path)
    assert recording.damage is None
    steps = list(recording.steps(0))
    broken = [step for step in steps if isinstance(step, DataLossStep)]
    assert len(broken) == 1
    assert "corrupt at byte" in (recording.damage or "")
    assert recording.is_damaged
    _, shown = play(steps)
    assert shown.items() <= dict(studio.lived).items()
    assert chapters[2].at in shown
    assert len(shown) > len(studio.lived) - 200


@pytest.mark.extended
def test_replay_of_a_corrupt_recording_never_shows_a_state_that_was_not_recorded(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    studio = studio_of(path)
    studio.seconds(130)
    whole = path.read_bytes()
    lived = dict(studio.lived)
    rng = random.Random(5)
    for _ in range(20):
        damaged = bytearray(whole)
        start = rng.randrange(len(whole))
        for place in range(start, min(len(whole), start + rng.choice([1, 4, 3_000]))):
            damaged[place] = rng.randrange(256)
        path.write_bytes(damaged[: rng.randint(start, len(whole))] if rng.random() < 0.3 else damaged)
        try:
            recording = Recording(path)
            _, shown = play(list(recording.steps(0)))
        except ConfigError:
            continue
        assert shown.items() <= lived.items()
        # A file that is cut between two frames is a valid, shorter recording.
        ends_at = recording.ends_at if whole.startswith(MARKER, path.stat().st_size) else studio.now
        assert shown.keys() == {at for at in lived if at <= ends_at} or recording.damage


def test_files_that_are_not_recordings_are_rejected_with_a_reason(path: Path) -> None:
    whole = write_recording(path)
    cases = {
        b"": "is empty",
        b"#!/bin/sh\necho": "is not a ktui recording",
        whole[:6]: "has an incomplete header",
        whole[:FILE_HEADER_BYTES]: "contains no readable data",
        whole[:9] + b"x" + whole[10:]: "header is corrupt",
        b"\0" * 1_000: "is not a ktui recording",
    }
    for content, message in cases.items():
        path.write_bytes(content)
        with pytest.raises(ConfigError, match=message):
            Recording(path)
    with pytest.raises(ConfigError, match="No such file"):
        Recording(path.with_name("none"))
    with pytest.raises(ConfigError, match="is a directory"):
        Recording(path.parent)


def write_recording(path: Path, seconds: int = 5) -> bytes:
    studio = Studio(path)
    studio.seconds(seconds)
    studio.recorder.close()
    return path.read_bytes()


def test_recording_with_a_newer_format_version_is_rejected(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.recordings.frames.VERSION", VERSION + 1)
    write_recording(path)
    monkeypatch.undo()
    with pytest.raises(ConfigError, match="uses format 2, but this version of ktui reads format 1"):
        Recording(path)


def test_recorder_does_not_overwrite_a_file_that_is_not_a_recording(path: Path) -> None:
    path.write_text("my thesis")
    with pytest.raises(ConfigError, match="was not modified"):
        RecordingFile(path, limit_bytes=PLENTY)
    assert path.read_text() == "my thesis"


def test_second_recorder_is_refused_while_the_recording_file_is_in_use(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    with pytest.raises(ConfigError, match="another recorder"):
        _ = studio_of(path), studio_of(path)


@pytest.mark.slow
def test_restarted_recorder_appends_to_the_existing_recording(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    first = studio_of(path)
    first.seconds(70)
    first.recorder.close()
    with path.open("ab") as file:
        file.write(b"KtFr cut short")
    second = studio_of(path, seed=2)
    second.now += 1_000
    second.seconds(30)
    second.recorder.close()
    recording = Recording(path)
    assert not recording.is_truncated
    _, shown = play(list(recording.steps(0)))
    assert shown == dict(first.lived) | dict(second.lived)
    assert [c.follows_gap for c in recording.index.chapters] == [True, False, True]


@pytest.mark.extended
def test_recording_stays_in_chronological_order_when_the_clock_is_set_back(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    first = studio_of(path)
    first.seconds(70)
    first.set_back_s = 7_200.0
    first.seconds(150)
    first.recorder.close()
    recording = Recording(path)
    assert play(list(recording.steps(0)))[1] == dict(first.lived)
    assert len(recording.index.chapters) >= 3
    second = studio_of(path, seed=2)
    second.seconds(5)
    second.recorder.close()
    timestamps = [step.at for step in Recording(path).steps(0) if isinstance(step, ChapterState | HealthStep)]
    assert timestamps == sorted(timestamps)


def test_recorder_refuses_to_append_to_a_recording_of_another_cluster(
    path: Path, studio_of: Callable[..., Studio]
) -> None:
    before = write_recording(path)
    studio = studio_of(path)
    studio.reducer.apply(studio.first_batch)
    studio.reducer.apply([ClusterIdentified(stamp(), "another", None)])
    with pytest.raises(WrongClusterError, match="use another file"):
        studio.recorder.tick(SourceHealth())
    assert path.read_bytes() == before


@pytest.mark.slow
def test_size_limited_recording_drops_its_oldest_data(path: Path, studio_of: Callable[..., Studio]) -> None:
    limit = 100_000
    studio = studio_of(path, limit_bytes=limit)
    largest = 0
    for _ in range(600):
        studio.second()
        largest = max(largest, path.stat().st_size)
    assert studio.recorder.progress.dropped_bytes > 0
    assert largest < 1.5 * limit
    recording = Recording(path)
    _, shown = play(list(recording.steps(0)))
    kept = {at: seen for at, seen in studio.lived if at >= recording.begins_at}
    assert shown == kept
    assert len(kept) > 100
    assert build_index(path.read_bytes(), "again").chapters == recording.index.chapters
    assert [p.name for p in path.parent.iterdir()] == [path.name]


@pytest.mark.slow
def test_recording_pauses_while_the_disk_is_too_full_to_trim_the_file(
    path: Path, studio_of: Callable[..., Studio], monkeypatch: pytest.MonkeyPatch
) -> None:
    limit = 50_000
    studio = studio_of(path, limit_bytes=limit)
    monkeypatch.setattr(shutil, "disk_usage", lambda directory: SimpleNamespace(free=limit // 4))
    while studio.recorder.progress.failed is None:
        studio.second()
    size = path.stat().st_size
    assert size < 1.5 * limit
    studio.seconds(10)
    assert (path.stat().st_size, studio.recorder.progress.failed) == (size, "No space left on device")
    monkeypatch.undo()
    studio.seconds(10)
    assert studio.recorder.progress.failed is None
    assert path.stat().st_size < size


@pytest.mark.slow
def test_recorder_resumes_writing_a_valid_file_once_a_full_disk_has_space_again(
    path: Path, studio_of: Callable[..., Studio], monkeypatch: pytest.MonkeyPatch
) -> None:
    studio = studio_of(path)
    studio.seconds(10)

    def full(data: bytes) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(studio.file, "_append", full)
    studio.seconds(5)
    assert studio.recorder.progress.failed == "No space left on device"
    monkeypatch.undo()
    studio.seconds(10)
    assert studio.recorder.progress.failed is None
    recording = Recording(path)
    _, shown = play(list(recording.steps(0)))
    assert shown == dict(studio.lived[:10]) | dict(studio.lived[15:])
    assert not recording.is_damaged


def test_recorder_leaves_no_file_if_nothing_was_recorded(path: Path) -> None:
    file = RecordingFile(path, limit_bytes=PLENTY)
    file.close()
    assert (path.exists(), file.size) == (False, 0)
