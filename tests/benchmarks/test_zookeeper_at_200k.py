"""200,000 partitions in a real ZooKeeper: loading, a storm of changes, and a reconnect in its middle."""

from __future__ import annotations

import asyncio
import gc
import json
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from itertools import count
from typing import Final

import pytest
from kazoo.client import KazooClient

from ktui.adapters.zookeeper.connection.session import KazooSession
from ktui.tui.tty.terminal import tune_for_responsiveness
from tests.benchmarks.observed_source import ObservedSource, loaded_source
from tests.benchmarks.process_costs import quantile, resident_mb
from tests.benchmarks.targets import assert_below
from tests.support.clients.raw_zookeeper import RawZooKeeper, replicas_of, state_path, topic_name
from tests.support.clusters.big_zookeeper import OLD_EPOCHS, BigZooKeeper
from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

TOPICS: Final = 10_000
ROWS: Final = 20
WRITES: Final = 20_000
STORM_S: Final = 2
LOAD_S: Final = 2.5
RATIO: Final = 20
RUNS: Final = 3
PLAIN_GETS: Final = 20_000
WINDOW: Final = 1_000
KEY_S: Final = 0.050
PING_S: Final = 0.250
epochs = count(OLD_EPOCHS)


@pytest.fixture(scope="module", autouse=True)
def as_in_the_console() -> Iterator[None]:
    """Use the console's thread switch interval and garbage collection thresholds."""
    interval_s, collect_at = sys.getswitchinterval(), gc.get_threshold()
    tune_for_responsiveness()
    yield
    sys.setswitchinterval(interval_s)
    gc.set_threshold(*collect_at)


@pytest.fixture(scope="module")
def big() -> Iterator[BigZooKeeper]:
    with BigZooKeeper(TOPICS, ROWS) as big:
        yield big


def plain_gets(address: str, gets: int) -> float:
    """Return the seconds that kazoo takes to get this many states, with a thousand in flight."""
    client = KazooClient(address)
    client.start()
    paths = [state_path(number % TOPICS, number // TOPICS) for number in range(gets)]
    room, done = threading.Semaphore(WINDOW), threading.Semaphore(0)

    def arrived(_: object) -> None:
        room.release()
        done.release()

    began = time.monotonic()
    for path in paths:
        room.acquire()
        client.get_async(path).rawlink(arrived)
    for _ in paths:
        done.acquire()
    seconds = time.monotonic() - began
    client.stop()
    client.close()
    return seconds


@asynccontextmanager
async def storm(big: BigZooKeeper, epoch: int) -> AsyncIterator[asyncio.subprocess.Process]:
    """Start a process that writes 20,000 states within two seconds."""
    words = map(str, (big.port, STORM_S, epoch, TOPICS, ROWS, WRITES))
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "tests.support.clients.raw_zookeeper", *words,
        cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
    )  # fmt: skip
    assert process.stdin is not None
    assert process.stdout is not None
    try:
        assert await process.stdout.readline() == b"ready\n"
        process.stdin.write(b"\n")
        await process.stdin.drain()
        yield process
        assert await process.wait() == 0
    finally:
        if process.returncode is None:
            process.kill()


async def seconds_of(process: asyncio.subprocess.Process) -> float:
    """Wait until the last write is acknowledged, and return how long the writes took."""
    assert process.stdout is not None
    return float(json.loads(await process.stdout.read())["seconds"])


def expected_rows(epoch: int) -> dict[tuple[str, int], tuple[int, int]]:
    return {
        (topic_name(number % TOPICS), number // TOPICS): (
            replicas_of(number % TOPICS, number // TOPICS)[1],
            epoch,
        )
        for number in range(WRITES)
    }


async def test_200_000_partition_states_load_much_faster_than_with_one_zookeeper_request_per_znode(
    big: BigZooKeeper, report: Report
) -> None:
    loads: list[float] = []
    for _ in range(RUNS):
        async with loaded_source(big.address) as (observed, seconds):
            assert sum(len(table) for table in observed.tables.values()) == big.total * 24
            loads.append(seconds)
    plain = await asyncio.to_thread(plain_gets, big.address, PLAIN_GETS) * big.total / PLAIN_GETS
    load = statistics.median(loads)
    report("200,000 states from ZooKeeper, from connecting", f"{load:.2f} s", f"< {LOAD_S} s")
    report(f"the same by plain gets of kazoo (from {PLAIN_GETS:,})", f"{plain:.1f} s")
    report("    as a ratio", f"{plain / load:.0f}", f"> {RATIO}")
    assert plain / load > RATIO
    assert_below(load, LOAD_S)


async def test_burst_of_znode_changes_is_fully_reported_without_slowing_other_zookeeper_clients(
    big: BigZooKeeper, report: Report
) -> None:
    epoch = next(epochs)
    threads = threading.active_count()
    async with loaded_source(big.address) as (observed, _):
        running = threading.active_count()
        with pings(big) as waits:
            async with storm(big, epoch) as process:
                took = await seconds_of(process)
                after = await observed.until(lambda: observed.of_epoch(epoch) == WRITES, 30)
        assert threading.active_count() <= running
        assert_exact(observed, epoch)
    assert threading.active_count() <= threads + 1
    report(f"{WRITES:,} changes, written within", f"{took:.2f} s", f"{STORM_S} s")
    report("    the last one is reported after it was written", f"{1000 * after:.0f} ms")
    report("    a get of somebody else meanwhile, median / p99 / max", spread(waits))
    assert took < 1.1 * STORM_S
    assert_below(quantile(waits, 0.99), PING_S)


async def test_zookeeper_reconnect_during_a_burst_of_changes_loses_no_change(
    big: BigZooKeeper, report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    sessions: list[KazooSession] = []
    start = KazooSession.start

    def noted(session: KazooSession) -> None:
        sessions.append(session)
        start(session)

    monkeypatch.setattr(KazooSession, "start", noted)
    epoch = next(epochs)
    async with loaded_source(big.address) as (observed, _), storm(big, epoch) as process:
        await asyncio.sleep(STORM_S / 2)
        sessions[-1]._client._connection._socket._sock.shutdown(2)
        began = time.monotonic()
        await observed.until(lambda: "connection" in observed.faults, 10)
        await observed.until(lambda: not observed.faults, 30)
        back = time.monotonic() - began
        await seconds_of(process)
        await observed.until(lambda: observed.of_epoch(epoch) == WRITES, 30)
        assert_exact(observed, epoch)
    report("connection cut amid the storm: whole again after", f"{back:.2f} s", f"< {LOAD_S} s")
    assert_below(back, LOAD_S)


async def test_console_key_presses_stay_responsive_during_a_burst_of_znode_changes(
    big: BigZooKeeper, report: Report
) -> None:
    epoch = next(epochs)
    whole = f"{big.total:,} of {big.total:,}"
    with Terminal(ktui("-z", big.address, "--screen", "partitions")) as terminal:
        await asyncio.to_thread(terminal.wait_for, whole, 60)
        await asyncio.sleep(5)
        answers: list[float] = []
        async with storm(big, epoch) as process:
            until = time.monotonic() + STORM_S
            while time.monotonic() < until:
                answers.append(await asyncio.to_thread(key_latency, terminal))
            await seconds_of(process)
        resident = resident_mb(terminal.pid)
    report(
        "    the console meanwhile: a key, median / p99 / max", spread(answers), f"< {1000 * KEY_S:.0f} ms"
    )
    report("    the console, resident", f"{resident:.0f} MB")
    assert_below(statistics.median(answers), KEY_S)


def assert_exact(observed: ObservedSource, epoch: int) -> None:
    """Check that every write was reported exactly once, and that the tables hold the written values."""
    from ktui.adapters.cluster.partitions import partition_at

    wanted = expected_rows(epoch)
    changed = {key: times for key, times in observed.changes.items() if key in wanted}
    assert len(changed) == WRITES
    assert set(changed.values()) == {1}
    assert len(observed.changes) == WRITES
    for (name, row), expected in wanted.items():
        held = partition_at(observed.tables[name], row)
        assert (held.leader, held.leader_epoch) == expected


@contextmanager
def pings(big: BigZooKeeper) -> Iterator[list[float]]:
    """Measure another client's request latency repeatedly."""
    waits: list[float] = []
    over = threading.Event()

    def ask() -> None:
        with RawZooKeeper(big.port) as client:
            while not over.wait(0.01):
                waits.append(client.ping_time())

    asking = threading.Thread(target=ask)
    asking.start()
    try:
        yield waits
    finally:
        over.set()
        asking.join()


def key_latency(terminal: Terminal) -> float:
    """Return the seconds from a key to the next output, which may come from changing rows instead."""
    return terminal.wait_bytes(terminal.press("down"), 5)


def spread(values: list[float]) -> str:
    found = (statistics.median(values), quantile(values, 0.99), max(values))
    return " / ".join(f"{1000 * value:.0f}" for value in found) + " ms"
