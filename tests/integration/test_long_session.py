"""A console and a watcher stay open for two hours on the production-like workload, and their usage levels off."""

import os
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from statistics import median
from threading import Event
from typing import Final, NamedTuple
from urllib.request import urlopen

import psutil
import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.figures import Report
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.catalogue import ORDERS
from tests.support.production.cluster import production_cluster
from tests.support.production.workload import Workload
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import free_port

MINUTES: Final = int(os.environ.get("KTUI_TEST_SESSION_MINUTES", "120"))
TIMEOUT_S: Final = 60 * MINUTES + 1_800
SCREENS: Final = "123678"
"""The console visits each of these once a minute."""
LIFETIME_S: Final = 40.0
"""How long each temporary topic and its group exist."""

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.kraft,
    pytest.mark.timeout(TIMEOUT_S),
]


class Usage(NamedTuple):
    memory_mb: float
    threads: float
    sockets: float
    state_kb: float
    requests_per_s: float


MAX_GROWTH: Final = Usage(memory_mb=3, threads=1, sockets=2, state_kb=100, requests_per_s=2)
"""From the third quarter of the run to the fourth. The saved events are far below their size limit, and still grow."""


class Session:
    """A ktui process with its own state directory, behind a proxy that counts its requests."""

    def __init__(self, stack: ExitStack, sandbox: Sandbox, state: Path, *arguments: str) -> None:
        self._state = state
        self._link = stack.enter_context(SlowLink())
        self._link.route(sandbox.bootstrap_controllers)
        command = ktui(*arguments, "-b", self._link.route(sandbox.bootstrap_servers))
        self.terminal = stack.enter_context(Terminal(command, env={"XDG_STATE_HOME": str(state)}))
        self.samples: list[Usage] = []
        self._sampled_at = time.monotonic()

    def sample(self) -> Usage:
        assert self.terminal.poll() is None, self.terminal.screen()
        process = psutil.Process(self.terminal.pid)
        now = time.monotonic()
        usage = Usage(
            round(process.memory_info().rss / 1e6, 1),
            process.num_threads(),
            len(process.net_connections()),
            directory_bytes(self._state) // 1_000,
            round(len(self._link.exchanges) / (now - self._sampled_at), 1),
        )
        self._link.exchanges.clear()
        self._sampled_at = now
        self.samples.append(usage)
        return usage


def directory_bytes(directory: Path) -> int:
    total = 0
    for path in directory.rglob("*"):
        with suppress(FileNotFoundError):  # A temporary file has just been renamed.
            total += path.stat().st_size
    return total


def quarter_medians(values: Sequence[float]) -> list[float]:
    return [median(values[len(values) * index // 4 : len(values) * (index + 1) // 4]) for index in range(4)]


def create_and_delete(servers: str, name: str, is_over: Event) -> None:
    """Keep a topic and a group for a while. Kafka removes the group within ten minutes of its last offset."""
    client = Librdkafka(servers)
    client.create(name, 3, 3)
    with closing(Consumer({"bootstrap.servers": servers, "group.id": name, "log_level": 0})) as consumer:
        with suppress(KafkaException):  # The coordinator may not know the topic yet.
            consumer.commit(offsets=[TopicPartition(name, 0, 0)], asynchronous=False)
        consumer.subscribe([name])
        consumer.poll(5)
        is_over.wait(LIFETIME_S - 5)
    client.delete(name)


def restart_brokers(sandbox: Sandbox) -> None:
    def is_in_sync() -> bool:
        partitions = Librdkafka(sandbox.bootstrap_servers).metadata().partitions.values()
        return all(len(each.isr) == len(each.replicas) for each in partitions)

    for node in sandbox.status().nodes:
        sandbox.inject_fault(FaultAction.RESTART, node.name)
        wait_until(is_in_sync, SERVER_PATIENCE_S, "all replicas are in sync")


def churn(sandbox: Sandbox, is_over: Event) -> None:
    rounds = round(60 * MINUTES / LIFETIME_S)
    for number in range(rounds):
        if is_over.is_set():
            return
        if number == rounds // 4:
            restart_brokers(sandbox)
        create_and_delete(sandbox.bootstrap_servers, f"ci.preview-environment-{number}.orders", is_over)


def pin_tail(console: Terminal) -> None:
    console.wait_for("3/3 brokers", SERVER_PATIENCE_S)
    console.press_and_wait(":", lambda lines: lines[-2].startswith(":"))
    console.paste(f"tail {ORDERS.name}")
    console.wait_for(":tail prod")
    console.press_and_wait("enter", "customer-1")
    console.press("_")


def use_for_a_minute(console: Terminal, metrics_address: str) -> None:
    for screen in SCREENS:
        console.press(screen)
        time.sleep(60 / len(SCREENS))
        with urlopen(f"http://{metrics_address}/metrics", timeout=SERVER_PATIENCE_S) as response:
            assert ORDERS.name in response.read().decode()
    console.wait_for("customer-1")  # The tail is still pinned.


def test_resource_usage_of_a_console_and_a_watcher_levels_off(tmp_path: Path, report: Report) -> None:
    is_over = Event()
    address = f"127.0.0.1:{free_port()}"
    with ExitStack() as stack:
        sandbox = stack.enter_context(production_cluster(SandboxMode.KRAFT, tmp_path / "cluster"))
        stack.enter_context(Workload(sandbox, TIMEOUT_S))
        watcher = Session(stack, sandbox, tmp_path / "watcher", "watch", "--listen", address)
        console = Session(stack, sandbox, tmp_path / "console")
        pin_tail(console.terminal)
        churning = stack.enter_context(ThreadPoolExecutor(1)).submit(churn, sandbox, is_over)
        stack.callback(is_over.set)
        for minute in range(MINUTES):
            use_for_a_minute(console.terminal, address)
            print(minute, *console.sample(), "|", *watcher.sample(), flush=True)  # noqa: T201
            if churning.done():
                churning.result()
    growing = []
    for name, session in (("console", console), ("watcher", watcher)):
        for resource, limit in MAX_GROWTH._asdict().items():
            quarters = quarter_medians([getattr(each, resource) for each in session.samples])
            report(f"{name}, {resource} by quarter", " / ".join(f"{each:g}" for each in quarters))
            if quarters[3] - quarters[2] > limit:
                growing.append((name, resource))
    assert not growing
