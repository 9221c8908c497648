"""One-shot commands on 100 topics, compared with the least that any asyncio command line must import."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import pytest
from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.targets import judge
from tests.benchmarks.timing import medians, seconds_of
from tests.support.clients.independent import Librdkafka
from tests.support.figures import Report
from tests.support.programs.terminal import ktui

pytestmark = pytest.mark.bench

TOPICS: Final = [f"topic-{number:03}" for number in range(100)]
PARTITIONS: Final = 3
BASELINE: Final = "import asyncio, ssl, click"
LIMIT: Final = 4.8


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start one broker with the topics and a consumer group."""
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("one-shot"), brokers=1, controllers=1)
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        config = {"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0}
        admin = AdminClient(config)
        topics = [NewTopic(name, PARTITIONS, 1) for name in TOPICS]
        for created in admin.create_topics(topics, request_timeout=120).values():
            created.result()
        Librdkafka(sandbox.bootstrap_servers).wait_for_leaders(TOPICS[-1], PARTITIONS)
        consumer = Consumer({**config, "group.id": "billing"})
        consumer.commit(offsets=[TopicPartition(TOPICS[0], 0, 0)], asynchronous=False)
        consumer.close()
        yield sandbox.bootstrap_servers
    finally:
        sandbox.down(deletes_data=True, at_once=True)


@pytest.mark.parametrize(
    ("command", "target"),
    [("topic list", 2.5), (f"topic describe {TOPICS[0]}", 2.5), ("group list", 2.5), ("status", 3.0)],
)
def test_cli_command_takes_only_a_few_times_as_long_as_starting_python_with_asyncio(
    servers: str, report: Report, command: str, target: float
) -> None:
    arguments = ktui(*command.split(), "-b", servers)[1:]
    seconds_of(*arguments)  # compiles the bytecode
    baseline, taken = medians(lambda: seconds_of("-c", BASELINE), lambda: seconds_of(*arguments))
    report(f"{command}, and `{BASELINE}`", f"{taken * 1000:.0f} ms, {baseline * 1000:.0f} ms")
    judge(report, command, taken / baseline, target=target, limit=LIMIT)
