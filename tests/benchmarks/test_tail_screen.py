"""The cost of following 50,000 records per second on screen, also with a slow or stalled terminal."""

from __future__ import annotations

import re
import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.benchmarks.machine_stalls import MachineStalls
from tests.benchmarks.process_costs import quantile, reference_core_share, resident_mb
from tests.benchmarks.targets import assert_below
from tests.support.clients.independent import Librdkafka
from tests.support.clients.steady_producer import SteadyProducers
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(600)]

RATE: Final = 50_000
COLUMNS: Final = 160
MEASURED_S: Final = 10.0
STALLED_S: Final = 10.0
SLOW_BYTES_PER_S: Final = 5_000
KEYS: Final = 40
CORE_PERCENT: Final = 25.0
KEY_S: Final = 0.075
TERMINAL_BYTES_PER_S: Final = 100_000
RESIDENT_MB: Final = 200.0
CAUGHT_UP_S: Final = 5.0
"""The time for a resumed terminal to receive the queued frames and then the latest counts."""
COUNTS: Final = re.compile(r"([\d,]+) records: .*? live(?:.*?  ([\d,]+) to read)?")
KINDS: Final = [
    pytest.param(SandboxMode.KRAFT, marks=pytest.mark.kraft, id="kraft"),
    pytest.param(SandboxMode.ZOOKEEPER, marks=pytest.mark.zookeeper, id="zookeeper"),
]


@pytest.fixture(scope="module", params=KINDS)
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    """Start only one broker, so that brokers do not take the CPU time that is being measured."""
    spec = SandboxSpec(request.param, tmp_path_factory.mktemp("screen"), brokers=1, controllers=1)
    sandbox = Sandbox(spec, is_guarded=True)
    try:
        sandbox.up()
        yield sandbox
    finally:
        sandbox.down(deletes_data=True)


@contextmanager
def following(cluster: Sandbox, topic: str) -> Iterator[Terminal]:
    """Open the console on a tail of an empty topic."""
    Librdkafka(cluster.bootstrap_servers).create(topic, 3, 1)
    arguments = ("-b", cluster.bootstrap_servers, "--screen", "tail", "--topic", topic)
    with Terminal(ktui(*arguments), columns=COLUMNS) as terminal:
        terminal.wait_for("New records will appear here.", 30)
        yield terminal


def counts_on(terminal: Terminal) -> tuple[int, ...]:
    """Return the records seen and still to read, or nothing if the counts are not shown."""
    found = COUNTS.search(terminal.screen())
    return tuple(int(text.replace(",", "")) for text in found.groups("0")) if found else ()


def settled(terminal: Terminal, total: int, within_s: float) -> float:
    """Return the seconds until the counts include every record."""
    began = time.monotonic()
    terminal.wait_for(lambda _: counts_on(terminal) == (total, 0), within_s)
    return time.monotonic() - began


def total_of(producers: SteadyProducers, topic: str) -> int:
    """Return the number of acknowledged records, including the initial one."""
    return producers.acknowledged[topic].counts[-1]


def key_latencies(terminal: Terminal) -> list[tuple[float, float]]:
    """Return the time of each key press, and how long the screen took to respond."""
    took = []
    for number in range(KEYS):
        words = "Paused" if number % 2 == 0 else "following"
        took.append(terminal.press_and_wait("f", words, 5))
        time.sleep(0.13)
    return took


def test_tail_screen_stays_responsive_while_following_fifty_thousand_records_per_second(
    cluster: Sandbox, report: Report
) -> None:
    topic = f"followed-{uuid4().hex[:8]}"
    with following(cluster, topic) as terminal, MachineStalls() as stalls:
        with SteadyProducers(cluster.bootstrap_servers, MEASURED_S + 20, {topic: RATE}) as producers:
            terminal.wait_for("following", 30)
            time.sleep(3)
            before, began, seen = terminal.bytes_received, time.monotonic(), counts_on(terminal)[0]
            share = reference_core_share(terminal.pid, MEASURED_S)
            written = (terminal.bytes_received - before) / (time.monotonic() - began)
            pace = (counts_on(terminal)[0] - seen) / (time.monotonic() - began)
            took = key_latencies(terminal)
            resident = resident_mb(terminal.pid)
        total = total_of(producers, topic)
        settled(terminal, total, 30)
    own = [seconds for at, seconds in took if not stalls.overlaps(at, at + seconds)]
    report("followed on the screen", f"{pace:,.0f} records/s, {total:,} in all, none lost")
    report("the console", f"{share:.1f} % of a reference core", f"< {CORE_PERCENT:.0f} %")
    report("to the terminal", f"{written / 1000:.1f} kB/s", f"< {TERMINAL_BYTES_PER_S / 1000:.0f} kB/s")
    report(
        "keys answered, median / p95",
        f"{1000 * statistics.median(own):.0f} / {1000 * quantile(own, 0.95):.0f} ms ({len(own)} of {len(took)} keys)",
        f"< {1000 * KEY_S:.0f} ms",
    )
    report("resident", f"{resident:.0f} MB", f"< {RESIDENT_MB:.0f} MB")
    assert pace > 0.9 * RATE
    assert written < TERMINAL_BYTES_PER_S
    assert resident < RESIDENT_MB
    assert_below(share, CORE_PERCENT)
    assert_below(quantile(own, 0.95), KEY_S)


@pytest.mark.parametrize("kind", ["slow", "stalled"])
def test_tail_loses_no_record_on_a_slow_or_stalled_terminal(
    cluster: Sandbox, report: Report, kind: str
) -> None:
    with following(cluster, kind) as terminal:
        with SteadyProducers(cluster.bootstrap_servers, STALLED_S + 4, {kind: RATE}) as producers:
            terminal.wait_for("following", 30)
            time.sleep(3)
            before = resident_mb(terminal.pid)
            if kind == "stalled":
                terminal.stall()
            else:
                terminal.slow_down(SLOW_BYTES_PER_S)
            time.sleep(STALLED_S)
        resident = resident_mb(terminal.pid)
        total = total_of(producers, kind)
        terminal.resume()
        caught_up = settled(terminal, total, 60)
        terminal.wait_for("following", 10)
        answered = terminal.wait_for("Paused", 5, since=terminal.press("f"))
        final = resident_mb(terminal.pid)
    report(f"{kind} terminal", f"{total:,} records, none lost")
    report("    counts right after it reads again", f"{caught_up:.1f} s", f"< {CAUGHT_UP_S:.0f} s")
    report("    a key answered afterwards", f"{1000 * answered:.0f} ms")
    report(
        "    resident before, then, afterwards", f"{before:.0f}, {resident:.0f}, {final:.0f} MB",
        f"< {RESIDENT_MB:.0f} MB",
    )  # fmt: skip
    assert caught_up < CAUGHT_UP_S
    assert max(resident, final) < RESIDENT_MB
