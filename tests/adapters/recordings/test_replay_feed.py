import queue
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import NoResponseError, ProtocolError
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.replay_feed import MAX_SPEED, ReplayFeed
from tests.adapters.cluster.histories import snapshot_content
from tests.adapters.recordings.studio import Studio
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.slow


class Watched:
    """A running replay feed, with what it has published."""

    def __init__(self, path: Path, *, begins_at: float = 0.0, **options: Any) -> None:
        player = Player(Recording(path))
        if begins_at:
            player.seek(begins_at)
        self.feed = ReplayFeed(player, **options)
        self.snapshots: queue.SimpleQueue[ClusterSnapshot] = queue.SimpleQueue()
        self.messages: list[str] = []
        self.rates = EMPTY_RATES
        self.feed.start(self._take, self.messages.append)

    def _take(self, snapshot_content: ClusterState) -> None:
        self.rates = snapshot_content.rates
        self.snapshots.put(snapshot_content.snapshot)

    @property
    def last(self) -> ClusterSnapshot:
        shown = ClusterSnapshot()
        while not self.snapshots.empty():
            shown = self.snapshots.get()
        return shown

    def until(self, fact: Callable[[], bool]) -> None:
        limit = time.monotonic() + PATIENCE_S
        while not fact():
            assert time.monotonic() < limit, self.feed.playing
            time.sleep(0.005)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "made-up.ktui"


@pytest.fixture
def studio(path: Path) -> Studio:
    made = Studio(path)
    made.seconds(60)
    made.recorder.close()
    return made


@pytest.fixture
def watch(path: Path, studio: Studio) -> Iterator[Callable[..., Watched]]:
    made: list[Watched] = []

    def one(**options: Any) -> Watched:
        made.append(Watched(path, **options))
        return made[-1]

    yield one
    for each in made:
        each.feed.stop()


def test_replay_plays_to_the_end_and_stops(watch: Callable[..., Watched], studio: Studio) -> None:
    watched = watch(speed=MAX_SPEED)
    watched.until(lambda: snapshot_content(watched.last) == studio.lived[-1][1])
    watched.until(lambda: watched.feed.playing.is_at_end)
    assert not watched.feed.playing.is_running
    assert watched.feed.clock() == watched.feed.playing.ends_at == studio.now
    assert watched.rates.at == studio.views[-1].at
    watched.feed.toggle()
    watched.until(lambda: watched.feed.playing.is_running or watched.feed.playing.at < studio.now)


def test_a_paused_replay_can_seek_and_step(watch: Callable[..., Watched], studio: Studio) -> None:
    watched = watch(is_running=False)
    watched.until(lambda: not watched.snapshots.empty())
    assert snapshot_content(watched.last) == studio.lived[0][1]
    assert watched.feed.clock() == watched.feed.clock() == studio.lived[0][0]
    watched.feed.seek(studio.lived[30][0])
    watched.until(lambda: snapshot_content(watched.last) == studio.lived[30][1])
    assert watched.feed.playing.at == studio.lived[30][0]
    watched.feed.step()
    watched.until(lambda: watched.feed.playing.at > studio.lived[30][0])
    watched.feed.step_back()
    watched.until(lambda: watched.feed.playing.at <= studio.lived[30][0])
    watched.feed.seek(studio.now)
    watched.feed.step()
    watched.until(lambda: bool(watched.messages))
    assert watched.messages == ["There are no later changes."]


def test_consecutive_relative_seeks_in_a_replay_are_cumulative(
    watch: Callable[..., Watched], studio: Studio
) -> None:
    watched = watch(is_running=False)
    begins_at = studio.lived[0][0]
    for seconds in (3.0, 3.0, -2.0):
        watched.feed.seek_by(seconds)
    watched.until(lambda: watched.feed.playing.at == begins_at + 4.0)


def test_jumping_past_the_last_problem_in_a_replay_says_there_are_no_more_problems(
    watch: Callable[..., Watched], studio: Studio
) -> None:
    watched = watch(is_running=False)
    for _ in range(500):
        before = watched.feed.playing.at
        watched.feed.next_problem()
        watched.until(lambda before=before: watched.feed.playing.at != before or bool(watched.messages))  # type: ignore[misc]
        watched.until(lambda: not watched.feed.playing.is_searching)
        if watched.messages:
            break
    assert set(watched.messages) == {"There are no more problems."}  # The last jump may be sent twice.
    assert watched.feed.playing.is_at_end


def test_failed_replay_seek_is_reported_and_keeps_the_position(
    watch: Callable[..., Watched], studio: Studio, monkeypatch: pytest.MonkeyPatch
) -> None:
    def seek(_: Player, at: float, *, with_past: bool) -> None:
        raise ProtocolError("the recording is corrupt")

    monkeypatch.setattr(Player, "seek", seek)
    watched = watch(is_running=False)
    watched.feed.seek(studio.now)
    watched.until(lambda: bool(watched.messages))
    watched.feed.scale_speed(2)
    watched.until(lambda: watched.feed.playing.speed == 2)
    assert watched.messages == ["the recording is corrupt"]
    assert watched.feed.playing.at == studio.lived[0][0]


def test_a_looping_replay_restarts_at_its_start_position(
    watch: Callable[..., Watched], studio: Studio
) -> None:
    watched = watch(speed=64, loops=True, begins_at=studio.lived[30][0])
    seen: list[float] = []

    def has_begun_again() -> bool:
        seen.append(watched.feed.playing.at)
        return seen[-1] < max(seen) - 10

    watched.until(has_begun_again)
    assert min(seen) >= studio.lived[30][0]
    assert watched.feed.playing.is_running


def test_replay_speed_is_clamped_to_its_minimum_and_maximum(watch: Callable[..., Watched]) -> None:
    watched = watch(is_running=False)
    assert watched.feed.scale_speed(1e9) == MAX_SPEED
    watched.until(lambda: watched.feed.playing.speed == MAX_SPEED)
    assert watched.feed.scale_speed(1e-9) == 0.25


def test_requests_to_the_cluster_fail_while_a_recording_is_being_replayed(
    watch: Callable[..., Watched],
) -> None:
    async def work(cluster: object) -> None:
        raise AssertionError("asked")

    with pytest.raises(NoResponseError, match="not available in a replay"):
        watch(is_running=False).feed.submit(work).result(1)


def test_age_of_the_last_cluster_response_in_a_replay_comes_from_the_recording(
    watch: Callable[..., Watched],
) -> None:
    watched = watch(is_running=False)
    before = time.monotonic()
    heard_at = watched.feed.heard_at()
    after = time.monotonic()
    assert heard_at is not None
    assert before - 0.2 <= heard_at <= after - 0.2
    assert (watched.feed.last_error(), watched.feed.period_s()) == (None, 1.0)
