"""A seek skims earlier frames and reaches the same state as a full replay."""

from pathlib import Path
from queue import SimpleQueue
from typing import Any

import pytest

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.recordings.documents import (
    CatchUpStep,
    ChapterState,
    EventsStep,
    HealthStep,
    RatesStep,
    Step,
)
from ktui.adapters.recordings.payload import unpack_payload
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.replay_feed import ReplayFeed
from ktui.adapters.recordings.skimming import skimmer
from tests.adapters.cluster.histories import snapshot_content
from tests.adapters.recordings.first_release import FIRST_RELEASE
from tests.adapters.recordings.studio import Studio
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.slow


def player_state(player: Player) -> dict[str, Any]:
    event_groups = [
        (event_group.is_open, [event_group.entry(number) for number in range(event_group.size)])
        for event_group in player.timeline()
    ]
    return {
        **snapshot_content(player.snapshot),
        "stories": event_groups,
        "rates": player.rates().at,
        "pulse": player.source_health,
    }


def assert_jumps_arrive(tape: Recording) -> None:
    played = Player(tape)
    for chapter in tape.index.chapters[1:]:
        played.play_until(chapter.at)
        jumped = Player(tape)
        jumped.at = tape.ends_at  # so that it goes back
        jumped.seek(chapter.at)
        assert player_state(jumped) == player_state(played)
    assert len(played.timeline().groups) > 2


def test_seeking_gives_the_same_state_as_playback_in_both_the_old_and_new_recording_format(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert_jumps_arrive(Recording(FIRST_RELEASE))
    studio = Studio(tmp_path / "r")
    for step in Recording(FIRST_RELEASE).steps(0):
        studio.now = step.at
        if isinstance(step, ChapterState | EventsStep):
            events = step.memory.events if isinstance(step, ChapterState) else step.events
            studio.reducer.apply(events)
            studio.recorder.events(events)
        elif isinstance(step, HealthStep):
            studio.recorder.tick(step.source_health)
    studio.recorder.close()
    tape = Recording(tmp_path / "r")
    read = list[bytes]()
    assert_jumps_arrive(tape)
    monkeypatch.setattr(
        skimmer, "unpack_payload", lambda payload: (read.append(payload), unpack_payload(payload))[1]
    )
    last = tape.index.chapters[-1].at
    list(tape.steps(0, last))
    assert 0 < len(read) < 0.7 * (last - tape.begins_at), "routine frames are not even parsed"


def test_seeking_gives_the_same_state_as_playing_through_for_every_kind_of_event(tmp_path: Path) -> None:
    studio = Studio(tmp_path / "r")
    studio.seconds(62)
    studio.recorder.close()
    assert_jumps_arrive(Recording(tmp_path / "r"))


def test_seeking_applies_far_fewer_events_than_playing_through() -> None:
    tape = Recording(FIRST_RELEASE)
    end = tape.index.chapters[-1].at
    whole, skimmed = ([step for step in tape.steps(0, at) if step.at <= end] for at in (0.0, end))
    assert isinstance(skimmed[-1], CatchUpStep)
    assert not any(isinstance(step, RatesStep) for step in skimmed)
    assert 3 * events_in(skimmed) < events_in(whole)


def test_seeking_in_a_replay_shows_the_cluster_state_before_the_full_timeline_is_rebuilt() -> None:
    tape = Recording(FIRST_RELEASE)
    states = SimpleQueue[ClusterState]()
    played = Player(tape)
    feed = ReplayFeed(Player(tape), is_running=False)
    played.play_until(tape.ends_at)
    feed.seek(tape.ends_at)
    feed.start(states.put)
    try:
        _, first, second = (states.get(timeout=PATIENCE_S) for _ in range(3))
    finally:
        feed.stop()
    assert (
        snapshot_content(first.snapshot)
        == snapshot_content(second.snapshot)
        == snapshot_content(played.snapshot)
    )
    assert len(first.timeline.groups) < len(second.timeline.groups) == len(played.timeline().groups)


def test_seeking_into_a_corrupt_section_succeeds_and_marks_the_recording_as_damaged(
    tmp_path: Path,
) -> None:
    data = bytearray(FIRST_RELEASE.read_bytes())
    chapter = Recording(FIRST_RELEASE).index.chapters[1]
    data[chapter.offset + 100] ^= 0xFF
    (tmp_path / "r").write_bytes(data)
    player = Player(Recording(tmp_path / "r"))
    player.at = player.tape.ends_at  # so that it goes back
    player.seek(chapter.at + 5, with_past=False)
    assert (player.at, player.lacks_past, player.tape.is_damaged) == (chapter.at + 5, False, True)


def events_in(steps: list[Step]) -> int:
    return sum(len(step.events) for step in steps if isinstance(step, EventsStep))
