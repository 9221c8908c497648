"""Sandbox traffic continues through broker failures."""

import asyncio
import threading
from collections import Counter
from typing import Any

import pytest
from aiokafka.errors import KafkaError

from ktui.adapters.sandbox import traffic
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PATIENCE_S


def test_sandbox_traffic_continues_when_one_topic_cannot_be_written(monkeypatch: pytest.MonkeyPatch) -> None:
    tries: Counter[str] = Counter()
    went_on = threading.Event()
    held_up = traffic.ACTIVE_TOPICS[0].topic

    async def write(_: str, stream: traffic.SampleTopic, **options: Any) -> None:
        tries[stream.topic] += 1
        if stream.topic == held_up and tries[held_up] < 3:
            raise KafkaError("the broker is gone")
        if tries[held_up] == 3:
            went_on.set()
        await asyncio.Event().wait()

    async def wait(*_: Any) -> None:
        await asyncio.Event().wait()

    async def be_there(*_: Any) -> None:
        pass

    monkeypatch.setattr(traffic, "produce_samples", write)
    monkeypatch.setattr(traffic, "consume_forever", wait)
    monkeypatch.setattr(traffic, "_create_topics", be_there)
    monkeypatch.setattr(traffic, "_RETRY_S", 0.0)
    flow = traffic.Traffic(closed_port(), 3)
    flow.start()
    try:
        assert went_on.wait(PATIENCE_S)
        assert tries == {
            stream.topic: 3 if stream.topic == held_up else 1 for stream in traffic.ACTIVE_TOPICS
        }
    finally:
        flow.stop()


def test_stopping_sandbox_traffic_cancels_clients_that_hang_while_closing(monkeypatch):
    """A producer flushes before it closes, which never ends while its brokers are down."""
    tasks = []
    started = threading.Event()

    async def stuck_client(*_):
        sender = asyncio.create_task(asyncio.Event().wait())
        tasks.extend((sender, asyncio.current_task()))
        try:
            started.set()
            await asyncio.Event().wait()
        finally:
            try:
                await asyncio.Event().wait()  # The flush.
            finally:
                await asyncio.Event().wait()  # The next step of closing.

    monkeypatch.setattr(traffic, "_create_topics", stuck_client)
    monkeypatch.setattr(traffic, "_CLOSE_TIMEOUT_S", 0.01)
    flow = traffic.Traffic(closed_port(), 3)
    flow.start()
    assert started.wait(PATIENCE_S)
    flow.stop()
    assert [task.cancelled() for task in tasks] == [True, True]
