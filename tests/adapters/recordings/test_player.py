from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.cluster.events import (
    BrokersChanged,
    Gap,
    PartitionsChanged,
    QuorumObserved,
    SourceName,
    Stamp,
)
from ktui.adapters.cluster.model import Quorum
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.recordings.documents import ChapterState, SourceHealth
from ktui.adapters.recordings.player import Player, problem_keys
from ktui.adapters.recordings.recording import Recording
from tests.adapters.cluster.clusters import broker, partition
from tests.adapters.cluster.histories import BEGAN, snapshot_content
from tests.adapters.recordings.sample_rates import comparable_rates
from tests.adapters.recordings.studio import Studio


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "made-up.ktui"


@pytest.fixture
def studio(path: Path) -> Iterator[Studio]:
    """Record two minutes of changes of all kinds."""
    made = Studio(path)
    made.seconds(120)
    made.recorder.close()
    yield made
    made.file.close()


@pytest.fixture
def player(studio: Studio, path: Path) -> Player:
    return Player(Recording(path))


@pytest.mark.slow
def test_seeking_forward_or_back_in_a_replay_restores_the_state_at_the_target_time(
    studio: Studio, player: Player
) -> None:
    for second in (5, 100, 30, 31, 119, 0, 64):
        at, lived = studio.lived[second]
        player.seek(at)
        assert player.at == at
        assert snapshot_content(player.snapshot) == lived


@pytest.mark.slow
def test_replay_seek_restores_the_recorded_rates(studio: Studio, player: Player) -> None:
    player.seek(studio.now)
    assert comparable_rates(player.rates()) == comparable_rates(studio.views[-1])
    assert player.rates() is player.rates()


@pytest.mark.slow
def test_seeking_outside_a_recording_stops_at_its_start_or_end(studio: Studio, player: Player) -> None:
    player.seek(0)
    assert player.at == player.tape.begins_at == studio.lived[0][0]
    player.seek(2 * BEGAN)
    assert (player.at, player.is_at_end) == (studio.now, True)
    assert not player.step()


@pytest.mark.slow
def test_player_shows_the_recorded_state_after_playing_up_to_a_given_time(
    studio: Studio, player: Player
) -> None:
    at, lived = studio.lived[10]
    player.play_until(at + 0.1)
    assert (player.at, snapshot_content(player.snapshot)) == (at + 0.1, lived)


class QuietCluster:
    """A quiet cluster whose changes are scripted by the test."""

    def __init__(self, path: Path) -> None:
        self.studio = Studio(path)
        self.studio.second()
        self.began = self.studio.now

    def wait(self, seconds: int) -> None:
        """Only the offsets of the quorum move."""
        for _ in range(seconds):
            self.studio.now += 1
            offset = int(self.studio.now)
            self.emit(QuorumObserved(self.stamp, Quorum(101, 1, offset, (), ())))
            self.studio.recorder.tick(SourceHealth(0.1))

    @property
    def stamp(self) -> Stamp:
        return Stamp(SourceName.POLL, self.studio.now)

    def emit(self, *events: object) -> float:
        self.studio.reducer.apply(events)  # type: ignore[arg-type]
        self.studio.recorder.events(events)  # type: ignore[arg-type]
        return self.studio.now

    def brokers(self, *ids: int) -> float:
        return self.emit(BrokersChanged(self.stamp, tuple(map(broker, ids))))

    def isr(self, *isr: int, epoch: int) -> float:
        name = self.studio.reducer.snapshot.topics.topic_at(0).name
        return self.emit(PartitionsChanged(self.stamp, name, (partition(0, isr=isr, epoch=epoch),)))


@pytest.fixture
def quiet_cluster(path: Path) -> Iterator[QuietCluster]:
    made = QuietCluster(path)
    yield made
    made.studio.file.close()


@pytest.mark.slow
def test_replay_steps_from_one_change_to_the_next(quiet_cluster: QuietCluster, path: Path) -> None:
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(30)
    left = quiet_cluster.brokers(1, 3)
    quiet_cluster.wait(200)
    back = quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(5)
    player = Player(Recording(path))
    player.seek(left - 5)
    timestamps = []
    while player.step():
        timestamps.append(player.at)
    assert timestamps == [left, back]
    assert player.at == player.tape.ends_at
    assert player.step_back()
    assert player.at == back
    assert player.step_back()
    assert player.at == left
    assert "broker 2 missing" in problem_keys(player.snapshot)
    player.seek(left - 1)
    assert "broker 2 missing" not in problem_keys(player.snapshot)


def test_stepping_back_in_a_replay_restores_the_earlier_rates(
    quiet_cluster: QuietCluster, path: Path
) -> None:
    left = quiet_cluster.brokers(1, 3)
    quiet_cluster.wait(5)
    quiet_cluster.studio.recorder.rates(quiet_cluster.studio.rates.tick({"topic-1": [7]}))
    quiet_cluster.wait(1)
    player = Player(Recording(path))
    player.seek(left)
    then = player.rates().at
    player.seek(player.tape.ends_at)
    assert player.rates().at > then
    assert player.step_back()
    assert (player.at, player.rates().at) == (left, then)


@pytest.mark.slow
def test_stepping_back_in_a_replay_finds_the_previous_change_across_a_long_idle_period(
    quiet_cluster: QuietCluster, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.recordings.player.HISTORY_S", 20.0)
    monkeypatch.setattr("ktui.adapters.recordings.recorder.MAX_CHAPTER_S", 10.0)
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(5)
    left = quiet_cluster.brokers(1, 3)
    quiet_cluster.wait(200)
    player = Player(Recording(path))
    player.seek(player.tape.ends_at)
    assert player.step_back()
    assert player.at == left


@pytest.mark.slow
def test_jumping_to_the_next_problem_in_a_replay_stops_only_where_a_new_problem_begins(
    quiet_cluster: QuietCluster, path: Path
) -> None:
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.isr(1, 2, 3, epoch=20)
    quiet_cluster.wait(100)
    left = quiet_cluster.brokers(1, 3)
    quiet_cluster.wait(10)
    quiet_cluster.isr(1, 3, epoch=21)
    quiet_cluster.wait(10)
    quiet_cluster.isr(1, 2, 3, epoch=22)
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(10)
    again = quiet_cluster.brokers(1, 2)
    quiet_cluster.wait(3)
    player = Player(Recording(path))
    player.seek(left - 50)

    def found() -> float | None:
        while (is_found := player.find_next_problem(most=3)) is None:
            pass
        return player.at if is_found else None

    assert [found(), found(), found()] == [left, again, None]
    assert player.is_at_end


@pytest.mark.slow
def test_replay_reports_and_crosses_the_gap_between_two_recording_sessions(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gaps: list[Gap] = []
    apply = TimelineReducer.apply

    def listening(self: TimelineReducer, events: object) -> object:
        gaps.extend(event for event in events if isinstance(event, Gap))  # type: ignore[attr-defined]
        return apply(self, events)  # type: ignore[arg-type]

    monkeypatch.setattr(TimelineReducer, "apply", listening)
    first = Studio(path)
    first.seconds(10)
    first.recorder.close()
    second = Studio(path, seed=2)
    second.now = first.now + 5_000
    second.seconds(10)
    second.recorder.close()
    player = Player(Recording(path))
    assert player.gap_ends_at is None
    player.play_until(first.now)
    assert player.gap_ends_at == second.lived[0][0]
    player.play_until(second.now)
    assert snapshot_content(player.snapshot) == second.lived[-1][1]
    openings = [step for step in Recording(path).steps(0) if isinstance(step, ChapterState)]
    assert len(openings) == 2
    assert [gap.reason for gap in gaps] == [
        "nothing was recorded between 2023-11-14T22:13:30Z and 2023-11-14T23:36:51Z"
    ]


@pytest.mark.slow
def test_age_of_the_replayed_data_grows_during_a_gap_in_the_recording(path: Path) -> None:
    for begins_s in (0, 5_000):
        studio = Studio(path)
        studio.now += begins_s
        studio.seconds(10)
        studio.recorder.close()
    player = Player(Recording(path))
    ages = []
    for second in (5, 3_010, 5_005):
        player.seek(BEGAN + second)
        ages.append(player.silent_s)
    assert ages == pytest.approx([0.2, 3_000.2, 0.2])


@pytest.mark.slow
def test_seeking_to_the_end_of_a_long_recording_reads_only_the_last_few_minutes(
    quiet_cluster: QuietCluster, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    warm_s = 120.0
    monkeypatch.setattr("ktui.adapters.recordings.player.HISTORY_S", warm_s)
    monkeypatch.setattr("ktui.adapters.recordings.recorder.MAX_CHAPTER_S", 60.0)
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(int(4 * warm_s))
    recording = Recording(path)
    player = Player(recording)
    begun = []
    steps = recording.steps
    recording.steps = lambda at, full: (begun.append(at), steps(at, full))[1]  # type: ignore[method-assign,assignment,misc]
    player.seek(recording.ends_at)
    player.seek(recording.ends_at - 5)
    assert len(begun) == 2
    assert all(recording.ends_at - 2 * warm_s < at < recording.ends_at - warm_s / 2 for at in begun)


def entries(view: TimelineSnapshot) -> list[tuple[object, ...]]:
    """Return all entries of a timeline, ignoring their order."""
    grouped = (group.entry(index) for group in view for index in range(group.size))
    return sorted((str(e.kind), e.at, e.broker, e.topic, str(e.before), str(e.after)) for e in grouped)


def test_the_replayed_timeline_matches_the_live_one(quiet_cluster: QuietCluster, path: Path) -> None:
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.wait(10)
    before = len(entries(quiet_cluster.studio.reducer.timeline.view))
    left = quiet_cluster.brokers(1, 3)
    quiet_cluster.isr(1, 3, epoch=21)
    quiet_cluster.wait(10)
    quiet_cluster.brokers(1, 2, 3)
    quiet_cluster.isr(1, 2, 3, epoch=22)
    quiet_cluster.wait(3)
    player = Player(Recording(path))
    assert entries(player.timeline()) == []
    player.seek(left)
    assert any(each[:3] == ("broker-left", left, 2) for each in entries(player.timeline()))
    player.seek(player.tape.ends_at)
    lived = entries(quiet_cluster.studio.reducer.timeline.view)
    assert len(lived) > before
    assert [each for each in lived if each[1] >= left] == [  # type: ignore[operator]
        each
        for each in entries(player.timeline())
        if each[1] >= left  # type: ignore[operator]
    ]
    assert player.timeline() is player.timeline()
