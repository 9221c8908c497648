"""One-shot commands on 100 topics, compared with the least that any asyncio command line must import."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.spec import Mode
from tests.benchmarks.targets import judge
from tests.benchmarks.test_start import medians, seconds_of
from tests.integration.lone_node import lone_node
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.programs.terminal import ktui

pytestmark = pytest.mark.bench

TOPICS: Final = [f"topic-{number:03}" for number in range(100)]
PARTITIONS: Final = 3
BASELINE: Final = "import asyncio, ssl, click"
LIMIT: Final = 4.0


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start one broker with the topics and a consumer group."""
    with lone_node(Mode.KRAFT, tmp_path_factory.mktemp("one-shot")) as node:
        admin = AdminClient({"bootstrap.servers": node.inner, "log_level": 0})
        topics = [NewTopic(name, PARTITIONS, 1) for name in TOPICS]
        for created in admin.create_topics(topics, request_timeout=120).values():
            created.result()
        Librdkafka(node.inner).wait_for_leaders(TOPICS[-1], PARTITIONS)
        offsets = ConsumerGroupTopicPartitions("billing", [TopicPartition(TOPICS[0], 0, 0)])
        admin.alter_consumer_group_offsets([offsets], request_timeout=180)["billing"].result()
        yield node.inner


@pytest.mark.parametrize(
    ("command", "target"),
    [("topic list", 2.5), (f"topic describe {TOPICS[0]}", 2.5), ("group list", 2.5), ("status", 3.0)],
)
def test_a_command_costs_little_more_than_starting_python(
    servers: str, report: Report, command: str, target: float
) -> None:
    arguments = ktui(*command.split(), "-b", servers)[1:]
    seconds_of(*arguments)  # compiles the bytecode
    baseline, taken = medians(lambda: seconds_of("-c", BASELINE), lambda: seconds_of(*arguments))
    report(f"{command}, and `{BASELINE}`", f"{taken * 1000:.0f} ms, {baseline * 1000:.0f} ms")
    judge(report, command, taken / baseline, target=target, limit=LIMIT)
