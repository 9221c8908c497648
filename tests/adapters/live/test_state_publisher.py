import asyncio
import gc
import logging
import threading
from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.brokers.latency.model import BrokerLatency, LatencySnapshot
from ktui.adapters.cluster.events import BrokersChanged, ClusterEvent, TopicsReplaced
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.gc_tuning import MIN_OBJECTS_TO_FREEZE
from ktui.adapters.live import state_publisher
from ktui.adapters.live.state_publisher import BATCH_S, ClusterState, StatePublisher, precompute_totals
from ktui.adapters.problems.tracker import LATEST_CHANGES, ProblemsSnapshot
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from tests.adapters.cluster.clusters import broker, stamp, state, table
from tests.support.patience import PATIENCE_S
from tests.support.virtual_time import run_virtual
from tests.tui.builders import kraft, small


async def until(fact: asyncio.Event) -> None:
    async with asyncio.timeout(PATIENCE_S):
        await fact.wait()


async def test_burst_of_events_is_published_as_one_cluster_state_update() -> None:
    states: list[ClusterState] = []
    reported = asyncio.Event()

    def on_state(cluster_state: ClusterState) -> None:
        states.append(cluster_state)
        reported.set()

    sink = StatePublisher(on_state)
    for count in range(1, 4):
        sink([BrokersChanged(stamp(), [broker(i) for i in range(count)])])
    await until(reported)
    assert [len(cluster_state.snapshot.brokers) for cluster_state in states] == [3]


async def test_first_cluster_event_is_published_at_once_and_later_ones_are_batched() -> None:
    loop = asyncio.get_running_loop()
    published: asyncio.Queue[tuple[int, float]] = asyncio.Queue()
    sink = StatePublisher(
        lambda cluster_state: published.put_nowait((len(cluster_state.snapshot.brokers), loop.time()))
    )
    sink([BrokersChanged(stamp(), [broker(1)])])
    first, at = await published.get()
    for count in range(2, 5):
        sink([BrokersChanged(stamp(), [broker(i) for i in range(count)])])
        await asyncio.sleep(0)
    last, later = await published.get()
    assert (first, last) == (1, 4)
    assert later - at >= BATCH_S / 2


async def test_cluster_state_is_not_published_while_publishing_is_paused() -> None:
    states: asyncio.Queue[ClusterState] = asyncio.Queue()
    sink = StatePublisher(states.put_nowait)
    held = iter([True, True, False])
    sink.is_held = lambda: next(held)
    sink([BrokersChanged(stamp(), [broker(1)])])
    async with asyncio.timeout(PATIENCE_S):
        await states.get()
    assert next(held, None) is None


class BlockingReducer:
    """A reducer that blocks until the test releases it."""

    def __init__(self, sink: StatePublisher) -> None:
        self.begun = threading.Event()
        self.may_end = threading.Event()
        self.threads: list[str] = []
        self._apply = sink.reducer.apply
        sink.reducer.apply = self.apply  # type: ignore[method-assign]

    def apply(self, events: Sequence[ClusterEvent]) -> ClusterSnapshot:
        self.threads.append(threading.current_thread().name)
        self.begun.set()
        assert self.may_end.wait(PATIENCE_S)
        return self._apply(events)


@pytest.fixture
async def busy_publisher() -> AsyncIterator[
    tuple[StatePublisher, asyncio.Queue[ClusterState], BlockingReducer]
]:
    """A publisher that builds states off the loop, with the first build in progress."""
    states: asyncio.Queue[ClusterState] = asyncio.Queue()
    sink = StatePublisher(states.put_nowait, is_beside=True)
    slow = BlockingReducer(sink)
    sink([BrokersChanged(stamp(), [broker(1), broker(2)])])
    assert await asyncio.to_thread(slow.begun.wait, PATIENCE_S)
    yield sink, states, slow
    slow.may_end.set()


async def test_cluster_state_is_built_in_a_background_thread_without_blocking_the_event_loop(
    busy_publisher: tuple[StatePublisher, asyncio.Queue[ClusterState], BlockingReducer],
) -> None:
    """Events that arrive meanwhile all go into the next state, so no state is inconsistent."""
    sink, states, slow = busy_publisher
    for ids in ((1,), (1, 2, 3), (1, 2, 3, 4)):
        sink([BrokersChanged(stamp(), [broker(each) for each in ids])])
        await asyncio.sleep(0)
    assert (states.empty(), sink.snapshot().brokers) == (True, ())
    slow.may_end.set()
    async with asyncio.timeout(PATIENCE_S):
        broker_counts = [len((await states.get()).snapshot.brokers) for _ in range(2)]
    assert broker_counts == [2, 4]
    assert threading.current_thread().name not in slow.threads


async def test_callback_that_reads_the_cluster_state_is_deferred_until_a_running_update_finishes(
    busy_publisher: tuple[StatePublisher, asyncio.Queue[ClusterState], BlockingReducer],
) -> None:
    sink, states, slow = busy_publisher
    seen: list[int] = []
    sink.run_with_reducer(lambda: seen.append(len(sink.snapshot().brokers)))
    assert seen == []
    slow.may_end.set()
    async with asyncio.timeout(PATIENCE_S):
        await states.get()
    sink.run_with_reducer(lambda: seen.append(0))
    assert seen == [2, 0]


async def test_cluster_state_is_still_published_if_problem_detection_crashes(
    busy_publisher: tuple[StatePublisher, asyncio.Queue[ClusterState], BlockingReducer],
    caplog: pytest.LogCaptureFixture,
) -> None:
    sink, states, slow = busy_publisher
    original_check = sink.problems.check

    def fail_once(*seen: object, now: float) -> ProblemsSnapshot:
        sink.problems.check = original_check  # type: ignore[method-assign]
        raise ZeroDivisionError("a bug")

    sink.problems.check = fail_once  # type: ignore[method-assign]
    with caplog.at_level(logging.CRITICAL):
        slow.may_end.set()
        async with asyncio.timeout(PATIENCE_S):
            first = await states.get()
            sink([BrokersChanged(stamp(), [broker(3)])])
            then = await states.get()
    assert [len(cluster_state.snapshot.brokers) for cluster_state in (first, then)] == [2, 3]
    assert [LATEST_CHANGES in cluster_state.problems.not_known for cluster_state in (first, then)] == [
        True,
        False,
    ]


async def test_cluster_state_is_rebuilt_later_if_no_thread_can_start(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """A container can run out of threads. The lost events are then requested again."""
    states: asyncio.Queue[ClusterState] = asyncio.Queue()
    sink = StatePublisher(states.put_nowait, is_beside=True)
    brokers = BrokersChanged(stamp(), [broker(1)])
    sink.on_lost = lambda: sink([brokers])
    monkeypatch.setattr(state_publisher, "RESYNC_DELAY_S", 0.0)

    def refuse(thread: threading.Thread) -> None:
        patch.undo()
        raise RuntimeError("can't start new thread")

    with caplog.at_level(logging.CRITICAL), pytest.MonkeyPatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse)
        sink([brokers])
        async with asyncio.timeout(PATIENCE_S):
            assert len((await states.get()).snapshot.brokers) == 1


def test_failed_resync_of_the_cluster_state_is_retried_with_backoff(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """A full resync of a large cluster transfers many megabytes."""

    async def an_hour() -> int:
        sink = StatePublisher(is_beside=True)
        calls = list[float]()

        def fail(events: Sequence[ClusterEvent]) -> ClusterSnapshot:
            raise ZeroDivisionError("a bug")

        def report_all() -> None:
            calls.append(asyncio.get_running_loop().time())
            sink([BrokersChanged(stamp(), [broker(1)])])

        sink.reducer.apply, sink.on_lost = fail, report_all  # type: ignore[method-assign]
        sink([BrokersChanged(stamp(), [broker(1)])])
        await asyncio.sleep(3600)
        return len(calls)

    with caplog.at_level(logging.CRITICAL):
        assert 60 <= run_virtual(an_hour(), monkeypatch) <= 70


@pytest.mark.slow
async def test_repeated_large_updates_do_not_exempt_more_objects_from_garbage_collection() -> None:
    """Frozen objects are never collected, whichever thread created them."""
    states: asyncio.Queue[ClusterState] = asyncio.Queue()
    sink = StatePublisher(states.put_nowait, is_beside=True)
    left_out = []
    for epoch in range(3):
        some = table(isr=(1, 2, 3)[: 3 - epoch], epoch=epoch)
        topics = [state(f"topic-{number}", some) for number in range(2 * MIN_OBJECTS_TO_FREEZE)]
        sink([TopicsReplaced(stamp(), topics, is_complete=True)])
        await states.get()
        left_out.append(gc.get_freeze_count())
    assert left_out[2] <= left_out[1] <= left_out[0]


async def test_failing_listener_does_not_stop_cluster_state_publishing(
    busy_publisher: tuple[StatePublisher, asyncio.Queue[ClusterState], BlockingReducer],
    loop_errors: list[dict[str, Any]],
) -> None:
    sink, states, slow = busy_publisher

    def fail_once(cluster_state: ClusterState) -> None:
        sink._on_state = states.put_nowait
        raise ZeroDivisionError("a bug")

    sink._on_state = fail_once
    sink([BrokersChanged(stamp(), [broker(3)])])
    slow.may_end.set()
    async with asyncio.timeout(PATIENCE_S):
        assert len((await states.get()).snapshot.brokers) == 3
    assert len(loop_errors) == 1
    loop_errors.clear()


async def test_event_batch_without_changes_is_not_published() -> None:
    states: list[ClusterState] = []
    sink = StatePublisher(states.append)
    for _ in range(2):
        sink([BrokersChanged(stamp(), [broker(1)])])
        sink.flush()
    assert len(states) == 1


class Notes:
    """A listener that records every call."""

    def __init__(self) -> None:
        self.received: list[object] = []

    def events(self, events: Sequence[ClusterEvent]) -> None:
        self.received.append(len(events))

    def rates(self, view: RatesSnapshot) -> None:
        self.received.append(view)

    def on_state(self, cluster_state: ClusterState) -> None:
        self.received.append(cluster_state)


async def test_listeners_get_every_rate_update_even_if_the_updates_are_published_as_one_state() -> None:
    states: list[ClusterState] = []
    reported = asyncio.Event()
    notes = Notes()
    sink = StatePublisher(lambda cluster_state: (states.append(cluster_state), reported.set())[0])
    sink.listen(notes)
    older = replace(EMPTY_RATES, revision=1)
    newer = replace(EMPTY_RATES, revision=2)
    sink.take_rates(older)
    sink([BrokersChanged(stamp(), [broker(1)])])
    sink.take_rates(newer)
    await until(reported)
    assert [(len(cluster_state.snapshot.brokers), cluster_state.rates) for cluster_state in states] == [
        (1, newer)
    ]
    assert notes.received == [older, newer, 1, states[0]]


def test_cluster_totals_are_precomputed_before_the_state_is_published() -> None:
    cluster_state = ClusterState(kraft(small().topics))
    assert precompute_totals(cluster_state) is cluster_state
    assert {"health", "shares", "_partition_ends", "_topic_ends"} <= vars(
        cluster_state.snapshot.topics
    ).keys()


@pytest.mark.parametrize(("is_console", "expected"), [(True, [2, 4]), (False, [1, 2, 3, 4])])
def test_console_skips_every_other_rate_update_if_the_rates_are_unchanged(
    monkeypatch: pytest.MonkeyPatch, is_console: bool, expected: list[int]
) -> None:
    revisions: list[int] = []

    async def publish() -> None:
        sink = StatePublisher(lambda state: revisions.append(state.rates.revision), is_beside=is_console)
        for revision in range(1, 5):
            sink.take_rates(replace(EMPTY_RATES, revision=revision))
            await asyncio.sleep(1)

    run_virtual(publish(), monkeypatch)
    assert revisions == expected


def test_console_state_is_not_republished_if_broker_latency_is_unchanged(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    errors: list[str | None] = []

    async def publish() -> None:
        sink = StatePublisher(
            lambda state: errors.append(state.latency.brokers[1].response_error), is_beside=True
        )
        for error in (None, None, "timed out", "timed out"):
            sink.take_latency(LatencySnapshot({1: BrokerLatency(1, response_error=error)}))
            await asyncio.sleep(1)

    run_virtual(publish(), monkeypatch)
    assert errors == [None, "timed out"]
