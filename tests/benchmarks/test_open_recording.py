"""The time to open an hour-long recording of a small, simulated cluster at any moment."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.recordings.directories.tape import open_directory_tape
from ktui.adapters.recordings.directories.writer import RecordingDirectory, RecordingRetention
from ktui.adapters.recordings.player import Player
from tests.adapters.recordings.derived.recorded_cluster import RecordedCluster, connectors, group, groups
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

SECONDS: Final = 3_600
GROUPS: Final = 3
MOMENTS: Final = 60
LIMIT_S: Final = 1.0


def record_an_hour(directory: Path) -> None:
    """Record rates and groups every second, and metadata events every other second."""
    cluster = RecordedCluster(directory, store=RecordingDirectory(directory, RecordingRetention()))
    studio = cluster.studio
    next(studio.batches)  # The cluster has applied the first batch.
    for second in range(SECONDS):
        if second % 2:
            batch = next(studio.batches)
            studio.reducer.apply(batch)
            studio.recorder.events(batch)
        studio.recorder.rates(studio.rates.tick({"topic-1": [7 * second, second], "topic-2": [second]}))
        view = groups(*(group(f"g{n}", cluster.now, is_stuck=n == 0) for n in range(GROUPS)))
        cluster.second(groups=view, connectors=connectors(has_failed=second % 120 < 60))
    cluster.close()


def seconds_to_open(directory: Path, at: float) -> float:
    began = time.thread_time()
    player = Player(open_directory_tape(directory))
    player.seek(at, with_past=False)
    player.rates()
    assert len(player.shown.groups().details) == GROUPS
    assert player.shown.connectors().connectors
    assert player.shown.problems() is not None
    return time.thread_time() - began


def test_hour_long_recording_opens_at_any_moment_within_a_second(tmp_path: Path, report: Report) -> None:
    record_an_hour(tmp_path)
    ends_at = open_directory_tape(tmp_path).ends_at
    # The odd step keeps the moments from lining up with the starts of chapters.
    step_s = SECONDS / MOMENTS - 1
    took_s = max(seconds_to_open(tmp_path, ends_at - number * step_s) for number in range(MOMENTS))
    ratio = took_s / LIMIT_S
    figure = f"{took_s:.2f} s, {ratio:.2f} x the limit"
    report(f"CPU time to open a recording, slowest of {MOMENTS} moments", figure, f"< {LIMIT_S:.0f} s")
    assert_below(ratio, 1)
