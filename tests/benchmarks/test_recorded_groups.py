"""The size and seek time of a recording of two thousand groups that are polled constantly."""

from __future__ import annotations

import time
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.recordings.documents import SourceHealth
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from tests.adapters.recordings.derived.recorded_cluster import RecordedCluster, group, groups
from tests.support.figures import Report

pytestmark = pytest.mark.bench

GROUPS: Final = 2_000
PARTITIONS: Final = 50
SECONDS: Final = 3_600
READ_S: Final = 10


def test_hour_long_recording_of_groups_that_consume_100_000_partitions_is_under_150_mb(
    tmp_path: Path, report: Report
) -> None:
    """The offsets are random and neighbouring groups differ, so real groups would compress better."""
    studio = RecordedCluster(tmp_path / "r").studio
    kinds = [group(f"kind-{number}", studio.now, partitions=PARTITIONS) for number in range(97)]
    view = groups(*(replace(kinds[n % 97], name=f"g{n:04}") for n in range(GROUPS)))
    details = dict(view.details)
    wrote_s = 0.0
    for second in range(SECONDS):
        for name in list(details)[second % READ_S :: READ_S]:
            details[name] = copy(details[name])
            object.__setattr__(details[name], "read_at", studio.now)  # `replace` would sum up its partitions
        state = ClusterState(groups=replace(view, details=dict(details)))
        began = time.process_time()
        studio.recorder.picture(state)
        studio.recorder.tick(SourceHealth(0.1))
        wrote_s += time.process_time() - began
        studio.now += 1
    studio.recorder.close()
    began = time.process_time()
    player = Player(Recording(tmp_path / "r"))
    player.seek(player.tape.ends_at - 1)
    assert (
        sum(len(detail.parts or ()) for detail in player.shown.groups().details.values())
        == GROUPS * PARTITIONS
    )
    opened_s, size = time.process_time() - began, (tmp_path / "r").stat().st_size
    report("an hour of 100,000 partitions of groups", f"{size / 1e6:.0f} MB", "150 MB")
    report("processor time to write it", f"{wrote_s:.0f} s")
    report("to open its end", f"{opened_s:.1f} s")
    assert size < 150e6
