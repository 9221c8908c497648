"""The scrape time for the metrics of 2,000 groups with 100,000 partitions, while the watcher keeps polling."""

from __future__ import annotations

import http.client
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.log_offsets import LeaderRanges
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.metrics.exporter import build_metrics_page
from ktui.adapters.metrics.server import MetricsServer
from ktui.adapters.metrics.text import compress_page, remove_samples
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.tui.cli.watch.runner import GIL_SWITCH_INTERVAL_S
from tests.benchmarks.process_costs import core_share, resident_mb
from tests.benchmarks.targets import assert_below
from tests.integration.offset_commits import commit
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.writers import fill
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import HOST, WatchProcess, fetch
from tests.tui.builders import large
from tests.tui.group_builders import detail, listed, part, view

pytestmark = pytest.mark.bench

GROUPS: Final = 2_000
PARTITIONS: Final = 50
"""Per group."""
FIRST_S: Final = 0.2
ALL_S: Final = 2.0
SCRAPES: Final = 30
PAUSE_S: Final = 2.0
"""All pauses together outlast one poll of all groups."""
BOTH_WAYS: Final = pytest.mark.parametrize("each", [False, True], ids=["sums", "each partition"])


def timed(port: int) -> tuple[float, float, int]:
    """Scrape as Prometheus does, and return the seconds to the first and last byte, and the size."""
    with closing(http.client.HTTPConnection(HOST, port)) as connection:
        began = time.monotonic()
        connection.request("GET", "/metrics", headers={"Accept-Encoding": "gzip"})
        answer = connection.getresponse()
        size = len(answer.read(1))
        first_s = time.monotonic() - began
        size += len(answer.read())
        return first_s, time.monotonic() - began, size


def measure(port: int, what: str, report: Report, pause_s: float) -> None:
    times = []
    for _ in range(SCRAPES):
        times.append(timed(port))
        time.sleep(pause_s)
    first_s, all_s, size = (max(column) for column in zip(*times, strict=True))
    report(f"{what}: first byte, slowest of {SCRAPES}", f"{first_s:.3f} s", f"< {FIRST_S} s")
    report(f"{what}: all {size / 1e6:.1f} MB, slowest of {SCRAPES}", f"{all_s:.3f} s", f"< {ALL_S} s")
    assert_below(first_s, FIRST_S)
    assert_below(all_s, ALL_S)


@pytest.fixture(scope="module")
def crowded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    """Start one real broker, where each group has a lag of 3 on each partition of one topic."""
    sandbox = Sandbox(
        SandboxSpec(SandboxMode.KRAFT, tmp_path_factory.mktemp("crowded"), 1, 1), is_guarded=True
    )
    try:
        sandbox.up()
        Librdkafka(sandbox.bootstrap_servers).create("orders", PARTITIONS)
        fill(sandbox.bootstrap_servers, "orders", dict.fromkeys(range(PARTITIONS), 10), b"v")
        commit(sandbox, "group-0", "orders", {0: 7})
        admin = AdminClient({"bootstrap.servers": sandbox.bootstrap_servers, "log_level": 0})
        places = [TopicPartition("orders", index, 7) for index in range(PARTITIONS)]
        for first in range(0, GROUPS, 100):
            some = (
                [ConsumerGroupTopicPartitions(f"group-{first + number}", places)] for number in range(100)
            )
            for done in [done for one in some for done in admin.alter_consumer_group_offsets(one).values()]:
                done.result(SERVER_PATIENCE_S)
        yield sandbox
    finally:
        sandbox.down(deletes_data=True)


@BOTH_WAYS
def test_scraping_the_metrics_of_2000_consumer_groups_stays_within_the_time_limits(
    crowded: Sandbox, tmp_path: Path, report: Report, each: bool
) -> None:
    words = ["-b", crowded.bootstrap_servers, *(["--each-partition"] if each else [])]
    what = f"{GROUPS:,} real groups, {'each partition' if each else 'sums'}"
    with WatchProcess(tmp_path, *words) as watch:

        def are_all_there() -> bool:
            time.sleep(PAUSE_S)
            page = fetch(watch.port, "/metrics")
            counts = page.count(f'topic="orders"}} {3 * PARTITIONS}\n'), page.count("_max_lag_seconds{")
            return counts == ((2 if each else 4) * GROUPS, GROUPS)

        report(f"{what}: all are there", f"{wait_until(are_all_there, 5 * SERVER_PATIENCE_S, what):.0f} s")
        share = core_share(watch.pid, 2 * SCRAPES * PAUSE_S)
        report(f"{what}: the watcher", f"{share:.0f} % of a core, {resident_mb(watch.pid):.0f} MB")
        measure(watch.port, what, report, PAUSE_S)


@BOTH_WAYS
def test_metrics_scrape_is_within_the_time_limits_while_metrics_are_being_rebuilt(
    report: Report, each: bool
) -> None:
    """The cluster is simulated, and each group consumes its own topic."""
    snapshot = large(GROUPS, PARTITIONS)
    keys = [(topic.name, index) for topic in snapshot.topics for index in range(PARTITIONS)]
    ranges = LeaderRanges(
        {key: (10**6 + 7919 * n, 0.0) for n, key in enumerate(keys)}, dict.fromkeys(keys, 0)
    )
    ends = ranges.ends
    details = {
        name: detail(
            name,
            *(part(n, 10**6, ends[name, n][0], topic=name, behind_s=1.5 * n) for n in range(PARTITIONS)),
            members=(),
        )
        for name in (topic.name for topic in snapshot.topics)
    }
    state = ClusterState(snapshot, groups=view(*map(listed, details), details=details))
    what, began = f"{len(keys):,} simulated partitions, {'each' if each else 'sums'}", time.process_time()
    page, is_over = build_metrics_page(state, ranges, 0.0, each_partition=each), threading.Event()
    packed = compress_page(page, "large")
    lines = sum(text.count(b"\n") for samples in page.values() for _, text in samples)
    report(f"{what}: writing {lines:,} samples", f"{time.process_time() - began:.2f} s of a core")
    began = time.process_time()
    remove_samples(packed, {keys[0][0]}, {keys[-1][0]})
    report(f"{what}: taking out a deleted topic and group", f"{time.process_time() - began:.2f} s of a core")

    def write_on() -> None:
        while not is_over.is_set():
            compress_page(build_metrics_page(state, ranges, 0.0, each_partition=each), "large")

    writing, switch_s = threading.Thread(target=write_on), sys.getswitchinterval()
    sys.setswitchinterval(GIL_SWITCH_INTERVAL_S)  # as `ktui watch` does
    with MetricsServer(Address(HOST, 0), {"large": lambda: packed}) as server:
        server.start()
        writing.start()
        try:
            measure(server.server_address[1], what, report, 0.0)
        finally:
            is_over.set()
            writing.join()
            sys.setswitchinterval(switch_s)
            server.shutdown()
