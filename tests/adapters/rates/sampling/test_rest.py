"""Work that is skipped while topics are idle or leaders are unreachable."""

from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from functools import partial

import pytest

from ktui.adapters.common.steps import Steps
from ktui.adapters.rates import smoothing
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.sampling import idle_poller as quiet
from ktui.adapters.rates.sampling import offsets_channel
from ktui.adapters.rates.sampling import poller as module
from ktui.adapters.rates.sampling.busy_topics import SMALL_CLUSTER_PARTITIONS
from ktui.adapters.rates.sampling.offsets_channel import (
    BACKOFF_AFTER_FAILURES,
    LeaderOffsetsRequest,
    RawOffsetsResponse,
)
from ktui.adapters.rates.sampling.poller import SETTLED_TICKS
from ktui.adapters.rates.store import Tick
from ktui.adapters.rates.totals import MAX_MISSED_SAMPLES
from ktui.adapters.rates.tracker import TopicRateTracker
from tests.adapters.rates.sampling.leaders import topic, watched
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.slow

MANY = SMALL_CLUSTER_PARTITIONS + 50


@pytest.fixture(autouse=True)
def patience(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make every tick wait for its responses."""
    monkeypatch.setattr(module, "RESPONSE_WAIT_S", PATIENCE_S)


async def test_rate_calculation_pauses_on_an_idle_cluster_until_new_records_arrive(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with watched(topic("a", (1, 2)), topic("b", (1, 3, -1))) as cluster:
        cluster.state.watched = frozenset({"a"})
        cluster.leaders.offsets = {("a", 0): 7, ("b", 1): 9}
        store = cluster.rates.store
        line = cluster.rates.lines.for_broker(1)
        reported = list[float]()
        finish = store.record_tick
        send = line.send
        ticks = list[Tick]()

        def finish_noted(tick: Tick, tracks: Mapping[str, TopicRateTracker]) -> Steps[None]:
            ticks.append(tick)
            return finish(tick, tracks)

        async def send_and_record(request: LeaderOffsetsRequest) -> RawOffsetsResponse:
            response = await send(request)
            reported.append(response.at)
            return response

        monkeypatch.setattr(store, "record_tick", finish_noted)
        monkeypatch.setattr(line, "send", send_and_record)
        for _ in range(3 * SETTLED_TICKS):
            view = await cluster.tick()
        assert SETTLED_TICKS <= len(ticks) < 2 * SETTLED_TICKS
        assert [view.per_s(key) for key in ("a", "b", ("a", 1), 1, CLUSTER)] == [0] * 5
        assert view.spark("b", SETTLED_TICKS) == view.spark(("a", 0), SETTLED_TICKS) == (0,) * SETTLED_TICKS
        seen = len(ticks)
        cluster.leaders.offsets["a", 0] += 10
        view = await cluster.tick()
        assert len(ticks) == seen + 1
        assert view.spark("a", 2) == (0, pytest.approx(10 / (reported[-1] - reported[-2]), rel=1e-3))
        assert view.spark("b", 2) == (0, 0)
        assert [change.topic for change in view.began] == []
        assert view.per_s("a") > 0
        monkeypatch.setattr(smoothing, "WINDOW_S", 0.0)  # These ticks take far less than a second.
        monkeypatch.setattr(smoothing, "_SLACK_S", 0.0)
        for _ in range(20 * SETTLED_TICKS):
            await cluster.tick()
            if cluster.rates._repeated_ticks:
                break
        await cluster.leaders.stubs[3].stop()
        for _ in range(MAX_MISSED_SAMPLES):
            view = await cluster.tick()
        assert (view.per_s("a"), view.per_s("b")) == (0, None)


async def test_rate_calculation_continues_until_the_last_record_has_left_the_mean() -> None:
    async with watched(topic("a", (1,))) as cluster:
        for tick in range(5 * SETTLED_TICKS):
            cluster.leaders.offsets = {("a", 0): int(tick > 2)}
            view = await cluster.tick()
        assert (await cluster.tick()).per_s("a") < view.per_s("a")


async def test_rate_sampling_backs_off_after_repeated_failures_to_reach_a_leader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(offsets_channel, "BACKOFF_S", 3600.0)
    topics = [topic(f"t{n:05}", (1 + n % 3,)) for n in range(MANY)]
    async with watched(*topics) as cluster:
        cluster.state.watched = frozenset({"t00000", "t00001", "t00002"})
        for _ in range(3):
            await cluster.tick()
            await cluster.quiet.poll()
        assert (await cluster.tick()).per_s("t00500") == 0
        for stub in cluster.leaders.stubs.values():
            await stub.stop()
        tried = Counter[int]()
        for line in cluster.rates.lines.known.values():
            monkeypatch.setattr(line, "send", partial(_count_request, tried, line.broker, line.send))
        for _ in range(BACKOFF_AFTER_FAILURES + 3):
            view = await cluster.tick()
        assert set(tried.values()) == {BACKOFF_AFTER_FAILURES}
        with monkeypatch.context() as unprepared:
            unprepared.setattr(quiet, "build_offset_requests", None)
            await cluster.quiet.poll()
        view = await cluster.tick()
        assert view.per_s("t00000") is view.per_s("t00500") is None
        for broker, stub in cluster.leaders.stubs.items():
            await stub.restart()
            cluster.state.pool.retry_now(broker)
            cluster.rates.lines.for_broker(broker).reset_failures()
        for _ in range(4):
            view = await cluster.tick()
            await cluster.quiet.poll()
        assert (view.per_s("t00000"), view.per_s("t00500")) == (0, 0)


def _count_request(
    tried: Counter[int],
    broker: int,
    send: Callable[[LeaderOffsetsRequest], Awaitable[RawOffsetsResponse]],
    request: LeaderOffsetsRequest,
) -> Awaitable[RawOffsetsResponse]:
    tried[broker] += 1
    return send(request)
