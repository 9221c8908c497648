"""The size of a recording of two thousand groups that are polled constantly."""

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

pytestmark = pytest.mark.extended

GROUPS: Final = 2_000
PARTITIONS: Final = 50
SECONDS: Final = 600
READ_S: Final = 10


def test_recording_groups_with_100_000_partitions_takes_under_150_mb_per_hour(tmp_path: Path) -> None:
    """The offsets are random and neighbouring groups differ, so real groups would compress better."""
    studio = RecordedCluster(tmp_path / "r").studio
    kinds = [group(f"kind-{number}", studio.now, partitions=PARTITIONS) for number in range(97)]
    view = groups(*(replace(kinds[n % 97], name=f"g{n:04}") for n in range(GROUPS)))
    details = dict(view.details)
    for second in range(SECONDS):
        for name in list(details)[second % READ_S :: READ_S]:
            details[name] = copy(details[name])
            object.__setattr__(details[name], "read_at", studio.now)  # `replace` would sum up its partitions
        state = ClusterState(groups=replace(view, details=dict(details)))
        studio.recorder.on_state(state)
        studio.recorder.tick(SourceHealth(0.1))
        studio.now += 1
    studio.recorder.close()
    player = Player(Recording(tmp_path / "r"))
    player.seek(player.tape.ends_at - 1)
    assert (
        sum(len(detail.partitions or ()) for detail in player.shown.groups().details.values())
        == GROUPS * PARTITIONS
    )
    assert (tmp_path / "r").stat().st_size * 3_600 / SECONDS < 150e6
