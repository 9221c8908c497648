"""The console on 200,000 partitions: a real controller, one real broker and 30 simulated brokers."""

from __future__ import annotations

import re
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest

from tests.benchmarks.cluster_sizes import sizes
from tests.benchmarks.machine_stalls import MachineStalls
from tests.benchmarks.process_costs import quantile, reference_core_share, resident_mb
from tests.benchmarks.screen_phases import ScreenPhases, milliseconds
from tests.benchmarks.targets import NOT_REPEATABLE, assert_below, judge
from tests.support.clients.independent import Librdkafka, Listing, time_listing, wait_until
from tests.support.clusters.big_cluster import FIRST_SIMULATED_ID, BigCluster
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1200)]

LISTING_RATIO: Final = 2.0
LAG_P99_S: Final = 0.016
LAG_TARGET_S: Final = 0.050
LAG_MOST_S: Final = 0.075
KEY_P99_S: Final = 0.080
KEY_MOST_S: Final = 0.150
RESIDENT_MB: Final = 250.0
CORE_PERCENT: Final = 7.0
RUNS: Final = 5
KEYS: Final = 100
SLOWEST_POLL_S: Final = 30.0
"""The period of the slowest polls, such as that of log directories."""
LOOP_LAG: Final = Path(__file__).with_name("loop_lag.py")
SIZES: Final = sizes((10_000, 20), (2_000, 100), reported=[(66_667, 3)])


@dataclass(frozen=True)
class Big:
    """A cluster that librdkafka lists completely, and its name in the report."""

    cluster: BigCluster
    name: str
    is_only_reported: bool
    """The limits apply from 20 partitions per topic. Figures for smaller topics are only reported."""

    @property
    def arguments(self) -> tuple[str, ...]:
        return ("-b", self.cluster.bootstrap_servers, "--screen", "partitions")

    @property
    def whole_table(self) -> str:
        return f"{self.cluster.partitions:,} of {self.cluster.partitions:,}"

    @contextmanager
    def console(self, *command: str) -> Iterator[Terminal]:
        """Open the console, and wait until the table is complete and live."""
        with Terminal(command or ktui(*self.arguments)) as terminal:
            terminal.wait_for(self.whole_table, 60)
            terminal.wait_for("live", 30)
            yield terminal


@pytest.fixture(scope="module", params=SIZES)
def big(request: pytest.FixtureRequest) -> Iterator[Big]:
    topics, partitions = request.param
    with BigCluster(topics, partitions) as cluster:
        client = Librdkafka(cluster.bootstrap_servers)
        wait_until(
            lambda: len(client.metadata(60).partitions) == cluster.partitions,
            120,
            "all partitions are listed",
        )
        yield Big(cluster, f"{topics:,} x {partitions}", is_only_reported=partitions < 20)


def test_first_full_partition_table_appears_within_twice_the_time_of_a_metadata_listing(
    big: Big, report: Report
) -> None:
    listings: list[Listing] = []
    from_start, from_paint, to_paint = [], [], []
    for _ in range(RUNS):
        listings.append(time_listing(big.cluster.bootstrap_servers))
        with Terminal(ktui(*big.arguments)) as terminal:
            painted = terminal.wait_for("Partitions", 30, since=terminal.started_at)
            whole = terminal.wait_for(big.whole_table, 60, since=terminal.started_at)
        to_paint.append(painted)
        from_start.append(whole)
        from_paint.append(whole - painted)
    listing = statistics.median(listing.seconds for listing in listings)
    connected = statistics.median(from_paint)
    report(f"{big.name}: {listings[0].tool}, whole process", f"{listing:.2f} s")
    report(
        f"{big.name}: first full table, from connecting",
        f"{connected:.2f} s",
        f"< {LISTING_RATIO:.0f}x listing",
    )
    report(f"{big.name}: as a ratio of the listing", f"{connected / listing:.2f}", f"< {LISTING_RATIO:.0f}")
    report(f"{big.name}: process start to first paint", f"{statistics.median(to_paint):.2f} s")
    report(f"{big.name}: process start to full table", f"{statistics.median(from_start):.2f} s")
    if big.is_only_reported:
        return
    assert_below(connected, LISTING_RATIO * listing)


def test_console_stays_within_the_limits_for_keypress_latency_and_resource_usage(
    big: Big, report: Report
) -> None:
    with big.console() as terminal:
        _settle(terminal, big)
        share = reference_core_share(terminal.pid, 30.0)
        answers = [_key_latency(terminal, "down") for _ in range(KEYS)]
        pages = [_key_latency(terminal, key) for key in ("pagedown", "end", "pageup", "home") * 5]
        resident = resident_mb(terminal.pid)
    report(
        f"{big.name}: unchanged refreshes, default pace",
        f"{share:.1f} % of a reference core",
        f"< {CORE_PERCENT:g} %",
    )
    report(
        f"{big.name}: cursor key, median / p99 / max",
        " / ".join(f"{1000 * value:.0f}" for value in _spread(answers)) + " ms",
        f"p99 < {1000 * KEY_P99_S:.0f} ms",
    )
    report(
        f"{big.name}: page keys, median / p99 / max",
        " / ".join(f"{1000 * value:.0f}" for value in _spread(pages)) + " ms",
    )
    report(f"{big.name}: resident", f"{resident:.0f} MB", f"< {RESIDENT_MB:.0f} MB")
    if big.is_only_reported:
        return
    assert resident < RESIDENT_MB
    assert_below(share, CORE_PERCENT)
    assert_below(quantile(answers, 0.99), KEY_P99_S)
    assert_below(max(answers), KEY_MOST_S)


@NOT_REPEATABLE
def test_metadata_refreshes_do_not_block_the_ui_event_loop(big: Big, report: Report, tmp_path: Path) -> None:
    notes = tmp_path / "lag.json"
    command = (sys.executable, str(LOOP_LAG), str(notes), *big.arguments)
    with MachineStalls() as stalls, big.console(*command) as terminal:
        phases = ScreenPhases(notes, stalls)
        with phases.phase("first questions"):
            _settle(terminal, big)
        with phases.phase("default pace"):
            time.sleep(20)
        with phases.phase("refresh after refresh"):
            for _ in range(60):
                terminal.signal(signal.SIGUSR1)
                time.sleep(0.25)
        with phases.phase("topics come"):
            for number in range(20):
                big.cluster.create_topic(f"lag-{number}-{time.monotonic_ns()}", 3)
                big.cluster.partitions += 3
                terminal.signal(signal.SIGUSR1)
                time.sleep(0.5)
        with phases.phase("a broker of thirty is fenced"):
            assert big.cluster.made_up is not None
            big.cluster.made_up.silent.add(FIRST_SIMULATED_ID)
            terminal.wait_for("▲", 60)
            time.sleep(10)
            big.cluster.made_up.silent.discard(FIRST_SIMULATED_ID)
        terminal.press("q")
        terminal.wait_exit(10)
    worst = []
    for name, (own, seen) in phases.late().items():
        limit = f"< {1000 * LAG_P99_S:.0f} / {1000 * LAG_MOST_S:.0f} ms"
        report(f"{big.name}: loop late, {name}, p99 / max", milliseconds(own), limit)
        report("    with what the whole machine was late", milliseconds(seen))
        worst.append(own)
    if big.is_only_reported:
        return
    assert_below(max(p99 for p99, _ in worst), LAG_P99_S)
    ratio = max(most for _, most in worst) / LAG_TARGET_S
    judge(report, "longest loop delay, beside its target", ratio, target=1, limit=LAG_MOST_S / LAG_TARGET_S)


def _settle(terminal: Terminal, big: Big) -> None:
    """Wait until every poll has run once, including the last topic's configs and the slowest polls."""
    last = big.cluster.topic_names[-1]
    terminal.press("end")
    terminal.wait_for(lambda lines: any(last in line and re.search(r" 3/3 +1 ", line) for line in lines), 60)
    terminal.press("home")
    terminal.wait_for(big.cluster.topic_names[0], 10)
    time.sleep(SLOWEST_POLL_S)


def _key_latency(terminal: Terminal, key: str) -> float:
    """Return the seconds from a key press to the first byte of output, on an otherwise quiet terminal."""
    terminal.wait_quiet(0.05)
    return terminal.wait_bytes(terminal.press(key), 5)


def _spread(values: list[float]) -> tuple[float, float, float]:
    return statistics.median(values), quantile(values, 0.99), max(values)
