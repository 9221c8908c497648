"""The metadata log over a link that cannot keep up with it, on the simulated clock."""

import asyncio
import time
from typing import Any

import pytest

from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.cluster.events import TopicsReplaced
from ktui.adapters.kraft.leader_client import QuorumLeaderClient
from ktui.adapters.polling.log_coverage import LogCoverage, LogState
from ktui.adapters.polling.topics import TopicsPoller
from tests.adapters.client.requests.metadata import responses
from tests.adapters.kraft.followers import Running, running
from tests.adapters.kraft.record_builders import topic
from tests.adapters.kraft.reference_log import batch_of
from tests.adapters.kraft.sample_log import sample_log_batches
from tests.adapters.polling.poll_states import state
from tests.support.virtual_time import run_virtual


@pytest.fixture
def downloads_s(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The times that the next responses take to arrive. Any later one takes half a second."""
    durations: list[float] = []
    send = QuorumLeaderClient.send

    async def send_slowly(*args: Any, **kwargs: Any) -> Any:
        response = await send(*args, **kwargs)
        await asyncio.sleep(durations.pop(0) if durations else 0.5)
        return response

    monkeypatch.setattr(QuorumLeaderClient, "send", send_slowly)
    return durations


async def sleep_until(at: float) -> None:
    await asyncio.sleep(at - time.monotonic())


def reported_names(made: Running) -> list[str]:
    return [each.name for event in made.events if isinstance(event, TopicsReplaced) for each in event.topics]


@pytest.mark.slow
def test_brokers_are_polled_until_a_backlog_has_arrived_and_a_prompt_response_follows(
    downloads_s: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def observe() -> None:
        async with running(sample_log_batches()) as made:
            for start in (10, 100):
                await sleep_until(start)
                assert (made.health_hint.is_live, made.fault()) == (True, None)
                downloads_s.extend([30, 30])
                for later_s in (7, 35, 59):
                    await sleep_until(start + later_s)
                    assert not made.health_hint.covers
                    assert "could not catch up" in (made.fault() or "")

    run_virtual(observe(), monkeypatch)


def test_log_stays_live_at_a_distance_that_it_can_keep_up_with(
    downloads_s: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def observe() -> None:
        downloads_s.extend([4] * 20)
        async with running(sample_log_batches()) as made:
            await sleep_until(60)
            assert (made.health_hint.is_live, made.events.reasons("metadata log")) == (True, [])

    run_virtual(observe(), monkeypatch)


def test_first_state_includes_what_was_committed_during_a_slow_load(
    downloads_s: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def observe() -> None:
        quorum = sample_log_batches()
        downloads_s.extend([30, 3])
        async with running(quorum) as made:
            await sleep_until(10)
            quorum.append(batch_of([topic("later", b"l" * 16)], 3), 1)
            await sleep_until(32)
            assert (made.health_hint.state, reported_names(made)) == (LogState.LOADING, [])
            await sleep_until(34)
            assert (made.health_hint.state, reported_names(made)) == (LogState.LIVE, ["orders", "later"])

    run_virtual(observe(), monkeypatch)


def test_brokers_are_polled_if_every_response_is_too_slow_from_the_start(
    downloads_s: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def observe() -> None:
        downloads_s.extend([6] * 20)
        async with running(sample_log_batches()) as made:
            await sleep_until(40)
            assert not made.health_hint.covers
            assert "could not catch up" in (made.fault() or "")

    run_virtual(observe(), monkeypatch)


@pytest.mark.parametrize("were_polled", [True, False])
async def test_topics_that_were_already_polled_are_polled_until_the_log_is_live(
    were_polled: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.polling.log_coverage.HEAD_START_S", 0)
    shared, _ = state()
    shared.log = LogCoverage(is_wanted=True)
    raw = RawMetadata(12, responses.metadata_response(12, [responses.topic("orders", 1)]))
    poller = TopicsPoller(shared, lambda *names: None, asyncio.create_task(asyncio.sleep(0, raw)))
    if were_polled:
        await poller.poll()
    shared.log.set_state(LogState.LOADING)
    assert poller.is_covered is not were_polled
    shared.log.set_state(LogState.LIVE)
    assert poller.is_covered
