"""The time to read past traffic against a plain admin client, and its effect on the console's start."""

from __future__ import annotations

import json
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.targets import judge
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.big_cluster import BigCluster
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1_200)]

ROUNDS: Final = 5
PARTITIONS: Final = 100
RECORDS_EACH: Final = 1_400
PLAIN_CLIENT: Final = f"""
import sys, time
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, OffsetSpec
admin = AdminClient({{"bootstrap.servers": sys.argv[1]}})
admin.list_topics("day")
began, now = time.perf_counter(), round(time.time() * 1000)
for at in (*range((now - 86_400_000) // 900_000 * 900_000, now, 900_000), now):
    wanted = {{TopicPartition("day", index): OffsetSpec.for_timestamp(at) for index in range({PARTITIONS})}}
    for result in admin.list_offsets(wanted).values():
        result.result()
print(time.perf_counter() - began)
"""


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start a broker with 200 topics, of which `day` has a record per minute in each partition."""
    directory = tmp_path_factory.mktemp("kafka")
    with running_sandbox(SandboxSpec(SandboxMode.KRAFT, directory, 1, 1, is_combined=True)) as sandbox:
        settings = {"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0}
        admin, producer = AdminClient(settings), Producer({**settings, "enable.idempotence": True})
        topics = [NewTopic("day", PARTITIONS, 1), *(NewTopic(f"idle-{n:03}", 1, 1) for n in range(199))]
        for creation in admin.create_topics(topics).values():
            creation.result()
        now_ms = round(time.time() * 1000)
        for minutes in reversed(range(RECORDS_EACH)):
            for index in range(PARTITIONS):
                producer.produce("day", b"x" * 100, partition=index, timestamp=now_ms - 60_000 * minutes)
            if minutes % 50 == 0:
                assert producer.flush(120) == 0
        yield sandbox.bootstrap_servers


def timed(*command: str) -> tuple[float, str]:
    began = time.perf_counter()
    output = subprocess.run(command, capture_output=True, check=True, text=True).stdout
    return time.perf_counter() - began, output


def seconds_to_chart_a_day(servers: str) -> float:
    """Measure from the key that selects a day to the complete chart."""

    def is_loaded(span: str, lines: list[str]) -> bool:
        text = "\n".join(lines)
        return span in text and "by record timestamp" in text and "Reading the past" not in text

    with Terminal(ktui("-b", servers, "--topic", "day")) as terminal:
        terminal.wait_for(f"{PARTITIONS} partitions", 120)
        terminal.press("c", "]")
        terminal.wait_for(lambda lines: is_loaded("[1 h]", lines), 120)
        return terminal.wait_for(lambda lines: is_loaded("[1 day]", lines), 120, since=terminal.press("]"))


def test_reading_a_day_of_past_traffic_takes_at_most_three_times_as_long_as_with_librdkafka(
    servers: str, report: Report
) -> None:
    rounds = []
    for _ in range(ROUNDS):
        process_s, lookups_s = timed(sys.executable, "-c", PLAIN_CLIENT, servers)
        command_s, output = timed(*ktui("topic", "traffic", "day", "--since", "1d", "--json", "-b", servers))
        points = json.loads(output)["topics"][0]["points"]
        assert (len(points), sum(point["messages"] for point in points)) == (97, PARTITIONS * RECORDS_EACH)
        rounds.append((process_s, command_s, float(lookups_s), seconds_to_chart_a_day(servers)))
    process, command, lookups, chart = map(statistics.median, zip(*rounds, strict=True))
    report("librdkafka's process, topic traffic", f"{process:.2f} s, {command:.2f} s")
    report("librdkafka's lookups, the chart", f"{lookups:.2f} s, {chart:.2f} s")
    judge(report, "a day of 100 partitions, command", command / process, limit=3.0)
    judge(report, "a day of 100 partitions, chart", chart / lookups, limit=3.0)


def first_row_ratio(servers: str, row: str, directory: Path) -> float:
    """Return the time to the first topic row with the backfill, as a multiple of the time without it."""
    config = directory / "ktui" / "config.toml"
    config.parent.mkdir()

    def seconds(backfill: str) -> float:
        config.write_text(f'[profiles.it]\nbootstrap_servers = "{servers}"\nbackfill = {backfill}\n')
        with Terminal(
            ktui("-p", "it", "--screen", "topics"), env={"XDG_CONFIG_HOME": str(directory)}
        ) as terminal:
            return terminal.wait_for(row, 120, since=terminal.started_at)

    # The order is symmetric, because the broker gets faster as it warms up.
    rounds = [list(map(seconds, ("true", "false", "false", "true"))) for _ in range(ROUNDS)]
    return statistics.median((first + last) / sum(without) for first, *without, last in rounds)


def test_backfill_of_past_message_rates_barely_delays_console_startup_with_200_topics(
    servers: str, tmp_path: Path, report: Report
) -> None:
    judge(
        report,
        "first row of 200 topics",
        first_row_ratio(servers, "idle-000", tmp_path),
        target=1.1,
        limit=1.25,
    )


def test_backfill_of_past_message_rates_barely_delays_console_startup_with_200_000_partitions(
    tmp_path: Path, report: Report
) -> None:
    with BigCluster(2_000, 100, session_timeout_s=60) as cluster:
        client = Librdkafka(cluster.bootstrap_servers)
        wait_until(
            lambda: len(client.metadata(60).partitions) == cluster.partitions,
            300,
            "all partitions are listed",
        )
        ratio = first_row_ratio(cluster.bootstrap_servers, "topic-000000", tmp_path)
    judge(report, "first row of 200,000 partitions", ratio, target=1.1, limit=1.25)
