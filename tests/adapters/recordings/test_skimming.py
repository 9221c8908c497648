"""A jump skims what came before, and arrives where playing everything does."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from ktui.adapters import recordings
from ktui.adapters.recordings.documents import Batch, CaughtUp, HealthRecorded, Opening, RatesMoment, Step
from ktui.adapters.recordings.payload import split
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.skimming import skimmer
from tests.adapters.cluster.histories import picture
from tests.adapters.recordings.studio import Studio

DEMO = Path(recordings.__file__).with_name("demo.ktui")


def all_of(player: Player) -> dict[str, Any]:
    stories = [
        (story.is_open, [story.entry(number) for number in range(story.size)]) for story in player.timeline()
    ]
    return {**picture(player.snapshot), "stories": stories, "rates": player.rates().at, "pulse": player.pulse}


def assert_jumps_arrive(tape: Recording) -> None:
    played = Player(tape)
    for chapter in tape.index.chapters[1:]:
        played.play_until(chapter.at)
        jumped = Player(tape)
        jumped.at = tape.ends_at  # so that it goes back
        jumped.seek(chapter.at)
        assert all_of(jumped) == all_of(played)
    assert len(played.timeline().stories) > 2


def test_in_a_real_incident_as_it_was_recorded_before_and_as_it_is_now(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert_jumps_arrive(Recording(DEMO))
    studio = Studio(tmp_path / "r")
    for step in Recording(DEMO).steps(0):
        studio.now = step.at
        if isinstance(step, Opening | Batch):
            events = step.memory.events if isinstance(step, Opening) else step.events
            studio.reducer.apply(events)
            studio.recorder.events(events)
        elif isinstance(step, HealthRecorded):
            studio.recorder.beat(step.pulse)
    studio.recorder.close()
    tape, read = Recording(tmp_path / "r"), list[bytes]()
    assert_jumps_arrive(tape)
    monkeypatch.setattr(skimmer, "split", lambda payload: (read.append(payload), split(payload))[1])
    last = tape.index.chapters[-1].at
    list(tape.steps(0, last))
    assert 0 < len(read) < 0.7 * (last - tape.begins_at), "routine frames are not even parsed"


def test_in_a_history_of_all_kinds_of_events(tmp_path: Path) -> None:
    studio = Studio(tmp_path / "r")
    studio.seconds(62)
    studio.recorder.close()
    assert_jumps_arrive(Recording(tmp_path / "r"))


def test_what_sources_only_repeat_is_not_reduced_again() -> None:
    tape = Recording(DEMO)
    end = tape.index.chapters[-1].at
    whole, skimmed = ([step for step in tape.steps(0, at) if step.at <= end] for at in (0.0, end))
    assert isinstance(skimmed[-1], CaughtUp)
    assert not any(isinstance(step, RatesMoment) for step in skimmed)
    assert 3 * events_in(skimmed) < events_in(whole)


def events_in(steps: list[Step]) -> int:
    return sum(len(step.events) for step in steps if isinstance(step, Batch))
