import asyncio
import logging
from collections.abc import Collection, Sequence
from functools import partial

import pytest

from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.supervision import supervise, supervise_watch
from tests.support.patience import PATIENCE_S


class FailingSource:
    name = SourceName.POLL

    def __init__(self, *failures: Exception) -> None:
        self.failures = list(failures)
        self.runs = 0
        self.recovered = asyncio.Event()

    async def run(self, sink: EventSink) -> None:
        self.runs += 1
        if self.failures:
            raise self.failures.pop(0)
        self.recovered.set()
        await asyncio.Event().wait()

    def set_visible_topics(self, topics: Collection[str]) -> None: ...

    def refresh(self) -> None: ...

    def report_all(self) -> None: ...

    def heard_at(self) -> float | None:
        return None


async def test_failing_metadata_source_is_reported_and_restarted(caplog: pytest.LogCaptureFixture) -> None:
    source = FailingSource(NoResponseError("nobody there"), ZeroDivisionError("a bug"))
    emitted: list[ClusterEvent] = []

    def sink(events: Sequence[ClusterEvent]) -> None:
        emitted.extend(events)

    with caplog.at_level(logging.CRITICAL, logger="ktui.adapters.live.supervision"):
        task = asyncio.create_task(supervise(source, sink, pause_s=0.01))
        async with asyncio.timeout(PATIENCE_S):
            await source.recovered.wait()
    task.cancel()
    reasons = [event.reason for event in emitted if isinstance(event, SourceState)]
    assert reasons == ["nobody there", None, "unexpected ZeroDivisionError; see the log", None]
    assert source.runs == 3


async def test_crashed_group_poller_is_restarted_and_reported_as_a_non_blocking_failure(
    caplog: pytest.LogCaptureFixture,
) -> None:
    source = FailingSource(ZeroDivisionError("a bug"))
    events: list[ClusterEvent] = []
    with caplog.at_level(logging.CRITICAL, logger="ktui.adapters.live.supervision"):
        run = partial(source.run, events.extend)
        task = asyncio.create_task(supervise_watch("groups", run, events.extend, pause_s=0.01))
        async with asyncio.timeout(PATIENCE_S):
            await source.recovered.wait()
    task.cancel()
    states = [event for event in events if isinstance(event, SourceState)]
    assert [(state.what, state.reason, state.blocks) for state in states] == [
        ("groups", "unexpected ZeroDivisionError; see the log", False),
        ("groups", None, False),
    ]
