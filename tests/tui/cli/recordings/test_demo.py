"""`ktui demo` shows its incident to whoever only watches."""

from __future__ import annotations

from pathlib import Path

from ktui.adapters import recordings
from ktui.adapters.recordings.player import Player, problem_keys
from ktui.adapters.recordings.recording import Recording
from ktui.tui.cli.recordings.replay import LEAD_S, seek_before_first_problem


def test_the_incident_begins_a_few_seconds_after_the_demo() -> None:
    player = Player(Recording(Path(recordings.__file__).with_name("demo.ktui")))
    seek_before_first_problem(player)
    assert not problem_keys(player.snapshot)
    player.play_until(player.at + LEAD_S + 1)
    assert any(trouble.startswith("broker 2") for trouble in problem_keys(player.snapshot))
