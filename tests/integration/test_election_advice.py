"""Follows the advice of an unclean election plan on real brokers, and checks which records remain."""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Producer, TopicPartition

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.real import Real
from tests.integration.upgrading import running
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft, pytest.mark.timeout(900)]

ELECT = ("partition", "elect", "--unclean")
STOP = FaultAction.STOP
KILL = FaultAction.KILL
START = FaultAction.RESTART


@contextmanager
def three_brokers(sandboxes: SharedSandboxes, mode: SandboxMode, directory: Path) -> Iterator[Real]:
    sandboxes.stop()
    with running(SandboxSpec(mode, directory / "kafka", 3, 1)) as cluster:
        yield cluster.real


def inject(real: Real, action: FaultAction, *brokers: int) -> None:
    for broker in brokers:
        real.cluster.inject_fault(action, f"broker-{broker}")


def wait_for_isr(real: Real, topic: str, isr: set[int]) -> None:
    client = Librdkafka(real.cluster.bootstrap_servers)
    wait_until(lambda: client.topic(topic)[0].isr == isr, SERVER_PATIENCE_S, f"the ISR of {topic} is {isr}")


def write(real: Real, topics: tuple[str, ...], isr: set[int], values: list[bytes]) -> None:
    """Write the values to exactly these replicas of each topic."""
    errors: list[object] = []
    producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0})
    for topic in topics:
        wait_for_isr(real, topic, isr)
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(SERVER_PATIENCE_S)
    assert errors == [None] * len(topics) * len(values)


def assert_holds(real: Real, topic: str, values: list[bytes]) -> None:
    with real.consumer() as consumer:
        consumer.assign([TopicPartition(topic, 0, 0)])
        assert [record.value() for record in consumer.consume(len(values), SERVER_PATIENCE_S)] == values
    assert real.bounds(topic) == (0, len(values))


def plan(real: Real, topic: str, ends: dict[int, int]) -> tuple[dict[str, Any], str]:
    """Return the plan's JSON and text, once the live replicas report these end offsets."""
    forecast: dict[str, Any] = {}

    def is_ready() -> bool:
        forecast.update(*json.loads(real.ktui(*ELECT, topic, "--json").stdout or "{}").get("partitions", ()))
        return {one["broker"]: one["end_offset"] for one in forecast.get("candidates", ())} == ends

    wait_until(is_ready, SERVER_PATIENCE_S, f"the replicas of {topic} end at {ends}")
    ran = real.ktui(*ELECT, topic)
    return forecast, " ".join((ran.stdout + ran.stderr).split())


@pytest.mark.parametrize("mode", SandboxMode)
def test_unclean_election_plan_prefers_the_most_recent_log_to_the_longest_log(
    sandboxes: SharedSandboxes, tmp_path: Path, mode: SandboxMode
) -> None:
    """Broker 2 keeps a tail that the next leader never had. An earlier election stages that without a race."""
    topics = newer_first, longer_first = ("newer-first", "longer-first")
    common = [b"common"] * 10
    newer = [b"newer"] * 5
    with three_brokers(sandboxes, mode, tmp_path) as real:
        real.client.create(newer_first, assignment=[[3, 1, 2]])
        real.client.create(longer_first, assignment=[[3, 2, 1]])
        write(real, topics, {1, 2, 3}, common)
        inject(real, STOP, 1, 3)
        write(real, topics, {2}, [b"replaced"] * 10)
        inject(real, STOP, 2)
        inject(real, START, 3, 1)
        for topic in topics:
            real.done(*ELECT, topic, "--execute", "--confirm", topic)
        write(real, topics, {1, 3}, newer)
        inject(real, STOP, 1)
        write(real, topics, {3}, [b"lost"] * 3)
        inject(real, STOP, 3)
        inject(real, START, 1, 2)

        for topic, to_stop in ((newer_first, []), (longer_first, ["2"])):
            forecast, text = plan(real, topic, {1: 15, 2: 20})
            assert re.findall(r"first stop broker (\d)", text) == to_stop, text
            assert forecast["best_candidate"] == 1, text
            inject(real, STOP, *map(int, to_stop))
            assert "from offset 15 on" in (plan(real, topic, {1: 15})[1] if to_stop else text)
            real.done(*ELECT, f"{topic}:0", "--execute", "--confirm", topic)
            assert_holds(real, topic, common + newer)


def test_unclean_election_plan_names_the_crashed_brokers_needed_for_a_lossless_recovery(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    topic = "orders"
    values = [b"%d" % number for number in range(20)]
    with three_brokers(sandboxes, SandboxMode.KRAFT, tmp_path) as real:
        real.client.create(topic, assignment=[[3, 1, 2]], settings={"min.insync.replicas": "2"})
        write(real, (topic,), {1, 2, 3}, values[:10])
        inject(real, STOP, 3)
        write(real, (topic,), {1, 2}, values[10:])
        inject(real, KILL, 2)
        wait_for_isr(real, topic, {1})
        inject(real, KILL, 1)
        inject(real, START, 3)
        assert "brokers 1 and 2 must return" in plan(real, topic, {3: 10})[1]

        inject(real, START, 1)
        forecast, _ = plan(real, topic, {3: 10, 1: 20})
        assert (forecast["leader"], forecast["best_candidate"], forecast["needed_after_crash"]) == (
            3,
            1,
            [1, 2],
        )
        inject(real, START, 2)
        wait_for_isr(real, topic, {1, 2, 3})
        assert_holds(real, topic, values)
