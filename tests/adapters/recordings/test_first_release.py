"""Recordings of the first release still open, and show what they showed then."""

import json
from pathlib import Path

import pytest

from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from tests.adapters.recordings.described import described
from tests.adapters.recordings.first_release import FIRST_RELEASE

pytestmark = pytest.mark.slow


def test_every_event_recorded_by_the_first_release_is_decoded() -> None:
    player = Player(Recording(FIRST_RELEASE))
    player.play_until(player.tape.ends_at)
    assert (player.tape.damage, player.unknown, player.tape.name) == (None, 0, "demo")


def test_recording_from_the_first_ktui_release_replays_the_same_states_as_in_that_release() -> None:
    """The expected states were written by that release, because a recording stores its class and field names."""
    player = Player(Recording(FIRST_RELEASE))
    shown = json.loads(Path(__file__).with_name("first_release_states.json").read_text(encoding="utf-8"))
    for timestamp, state in shown.items():
        player.seek(float(timestamp))
        assert json.loads(json.dumps(described(player, partitions))) == state, timestamp
