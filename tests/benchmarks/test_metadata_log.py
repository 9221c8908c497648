"""The metadata log of a real controller with simulated brokers and a million partitions or more."""

from __future__ import annotations

import statistics
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.cluster.events import BrokersChanged, ClusterEvent
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.timeline.kinds import EventKind
from ktui.tui.text.events import summarize_event_group
from tests.benchmarks.cluster_sizes import sizes
from tests.benchmarks.machine_stalls import MachineStalls
from tests.benchmarks.process_costs import quantile, resident_mb
from tests.benchmarks.screen_phases import ScreenPhases, milliseconds
from tests.benchmarks.targets import NOT_REPEATABLE, assert_below, judge
from tests.support.clients.independent import becomes_true, time_listing, wait_until
from tests.support.clusters.big_cluster import BigCluster
from tests.support.figures import Report
from tests.support.live import Live, target
from tests.support.programs.line_reader import LineReader
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(2400)]

LISTING_RATIO: Final = 1.5
CONNECT_S: Final = 5.0
RESIDENT_MB: Final = 300.0
LAG_MOST_S: Final = 0.050
KEY_S: Final = 0.050
APPLIED_S: Final = 1.0
CHANGE_S: Final = 0.100
RUNS: Final = 3
CHANGES: Final = 15
SEEN_TO_DIE: Final = 1001
DEAD: Final = 1002
FENCED_FOR_EVENTS: Final = 1003
SHRANK: Final = EventKind.ISR_SHRANK
SESSION_S: Final = 20.0
"""A controller that is creating a million partitions handles heartbeats late."""
LOOP_LAG: Final = Path(__file__).with_name("loop_lag.py")
LIMITED: Final = (10_000, 100)
"""The topics and partitions per topic that the limits apply to. Other sizes are only reported."""
SIZES: Final = sizes(LIMITED, reported=[(50_000, 20), (333_333, 3), (20_000, 100)])


@dataclass(frozen=True)
class Big:
    """A cluster, and whether the limits apply to its size."""

    cluster: BigCluster
    name: str
    is_only_reported: bool

    @property
    def arguments(self) -> tuple[str, ...]:
        servers, controllers = self.cluster.bootstrap_servers, self.cluster.bootstrap_controllers
        return (
            "-b", servers, "--bootstrap-controller", controllers, "--live-log", "--screen", "partitions",
        )  # fmt: skip

    @property
    def whole_table(self) -> str:
        return f"{self.cluster.partitions:,} of {self.cluster.partitions:,}"

    def live(self) -> Live:
        of = target(self.cluster.bootstrap_servers, controllers=self.cluster.bootstrap_controllers)
        return Live(replace(of, live_log=True))

    def is_whole(self, snapshot: ClusterSnapshot) -> bool:
        return snapshot.topics.partition_count >= self.cluster.partitions and snapshot.brokers_loaded


@pytest.fixture(scope="module", params=SIZES)
def big(request: pytest.FixtureRequest, report: Report) -> Iterator[Big]:
    topics, partitions = request.param
    name = f"{topics:,} x {partitions}"
    started = time.monotonic()
    with BigCluster(topics, partitions, session_timeout_s=SESSION_S) as cluster:
        report(f"{name}: the cluster is made in", f"{time.monotonic() - started:.0f} s")
        yield Big(cluster, name, is_only_reported=(topics, partitions) != LIMITED)


def test_all_partitions_load_from_the_metadata_log_within_the_time_and_memory_limits(
    big: Big, report: Report
) -> None:
    listings, connected, whole, residents = [], [], [], []
    for _ in range(1 if big.is_only_reported else RUNS):
        listing = time_listing(big.cluster.bootstrap_servers)
        listings.append(listing.seconds)
        with Terminal(ktui(*big.arguments)) as terminal:
            painted = terminal.wait_for("Partitions", 60, since=terminal.started_at)
            came = terminal.wait_for(big.whole_table, 120, since=terminal.started_at)
            terminal.wait_for("live", 30)
            time.sleep(5)
            residents.append(resident_mb(terminal.pid))
        connected.append(came - painted)
        whole.append(came)
    took, listed, resident = (statistics.median(v) for v in (connected, listings, residents))
    report(f"{big.name}: {listing.tool}, whole process", f"{listed:.2f} s")
    report(f"{big.name}: the log, from connecting to all rows", f"{took:.2f} s", f"< {CONNECT_S:.0f} s")
    report(f"{big.name}: as a ratio of the listing", f"{took / listed:.2f}", f"< {LISTING_RATIO}")
    report(f"{big.name}: process start to all rows", f"{statistics.median(whole):.2f} s")
    report(f"{big.name}: resident", f"{resident:.0f} MB", f"< {RESIDENT_MB:.0f} MB")
    if big.is_only_reported:
        return
    assert resident < RESIDENT_MB
    assert_below(took, CONNECT_S)
    assert_below(took, LISTING_RATIO * listed)


@NOT_REPEATABLE
def test_console_stays_responsive_while_one_of_thirty_brokers_dies(
    big: Big, report: Report, tmp_path: Path
) -> None:
    """Neither loading nor the burst of changes blocks the UI event loop or delays keys beyond the limits."""
    notes = tmp_path / "lag.json"
    keys: list[tuple[float, float]] = []
    with (
        MachineStalls() as stalls,
        Terminal((sys.executable, str(LOOP_LAG), str(notes), *big.arguments)) as terminal,
    ):
        phases = ScreenPhases(notes, stalls)
        with phases.phase("loading"):
            terminal.wait_for(big.whole_table, 120)
            terminal.wait_for("live", 30)
        time.sleep(5)
        with phases.phase("a broker dies"), _silent(big.cluster, SEEN_TO_DIE):
            until = time.monotonic() + SESSION_S + 12
            while time.monotonic() < until:
                terminal.wait_quiet(0.05)
                pressed = terminal.press("down")
                keys.append((pressed, terminal.wait_bytes(pressed, 5)))
        terminal.press("q")
        terminal.wait_exit(20)
    p99 = worst = 0.0
    for name, (own, seen) in phases.late().items():
        p99, worst = max(p99, own[0]), max(worst, own[1])
        limit = f"target {1000 * LAG_MOST_S:.0f} ms"
        report(f"{big.name}: loop late, {name}, p99 / max", milliseconds(own), limit)
        report("    with what the whole machine was late", milliseconds(seen))
    answers = [took for pressed, took in keys if not stalls.overlaps(pressed, pressed + took)]
    spread = " / ".join(
        f"{1000 * v:.0f}" for v in (statistics.median(answers), quantile(answers, 0.99), max(answers))
    )
    report(
        f"{big.name}: keys while a broker dies, median / p99 / max",
        f"{spread} ms",
        f"target {1000 * KEY_S:.0f} ms",
    )
    if not big.is_only_reported:
        assert_below(p99, LAG_MOST_S, "the 99th percentile of the loop delay")
        # The maximums vary widely, because the controller competes for the CPU while it fences the broker.
        judge(report, "longest loop delay, beside its target", worst / LAG_MOST_S, target=1, limit=4.5)
        judge(report, "slowest key, beside its target", max(answers) / KEY_S, target=1, limit=5)


@NOT_REPEATABLE
def test_partition_changes_after_a_fencing_are_applied_in_half_the_time_of_a_listing(
    big: Big, report: Report
) -> None:
    """The time runs from the fencing record, which follows the partition changes, to the full snapshot."""
    listings = [time_listing(big.cluster.bootstrap_servers) for _ in range(RUNS)]
    with big.live() as live:
        live.wait(big.is_whole, 120)
        time.sleep(5)
        storm = Storm(live)
        with _silent(big.cluster, DEAD):
            wait_until(lambda: storm.fenced_at is not None, 90, "the broker is fenced")
            wait_until(lambda: storm.applied_at is not None, 30, "all of it is applied")
            wait_until(lambda: storm.line() is not None, 5, "the events form one group")
        wait_until(lambda: storm.is_back(), 60, "the broker is up again")
    assert storm.applied_at is not None
    assert storm.fenced_at is not None
    took = storm.applied_at - storm.fenced_at
    report(f"{big.name}: partitions that changed at once", f"{storm.partitions:,}")
    report(f"{big.name}: applied after the commit of the fence", f"{took:.2f} s", f"target {APPLIED_S:.0f} s")
    report(f"{big.name}: folded line", str(storm.line()))
    if not big.is_only_reported:
        listing_s = statistics.median(listing.seconds for listing in listings)
        judge(report, f"applied, beside {listings[0].tool}", took / listing_s, limit=0.5)


def test_new_topic_appears_in_the_console_within_seconds_of_its_creation(big: Big, report: Report) -> None:
    """The target is meant for an ordinary cluster, so the figure for a large one is only reported."""
    in_snapshot = []
    with big.live() as live:
        live.wait(big.is_whole, 120)
        time.sleep(3)
        for number in range(CHANGES):
            name = f"fresh-{time.monotonic_ns()}-{number}"
            big.cluster.create_topic(name, 3)
            acknowledged = time.monotonic()
            live.wait(lambda s, name=name: s.topics.get(name) is not None)  # type: ignore[misc]
            in_snapshot.append(time.monotonic() - acknowledged)
            time.sleep(0.2)
    drawn = []
    with Terminal(ktui(*big.arguments[:-1], "topics")) as terminal:
        terminal.wait_for("live", 60)
        terminal.wait_for("fresh-", 60)
        for _ in range(CHANGES):
            name = f"a-{time.monotonic_ns()}"
            big.cluster.create_topic(name, 3)
            acknowledged = time.monotonic()
            drawn.append(terminal.wait_for(name, 10, since=acknowledged))
            time.sleep(0.2)
    for what, seconds in (("in the snapshot", in_snapshot), ("drawn", drawn)):
        median = f"{1000 * statistics.median(seconds):.0f} ms"
        report(f"{big.name}: acknowledged to {what}, median", median, f"target {1000 * CHANGE_S:.0f} ms")


def test_broker_fenced_event_is_printed_before_the_resulting_leader_and_isr_changes(
    big: Big, report: Report
) -> None:
    """The controller writes the fencing record seconds after the changes to the broker's partitions."""
    with LineReader(ktui("events", "--json", *big.arguments[:-2])) as reader:

        def reports_events() -> bool:
            big.cluster.create_topic(f"probe-{time.monotonic_ns()}", 1)
            return becomes_true(lambda: reader.documents, 2.0)

        wait_until(reports_events, 120, "a topic event is printed")
        start = len(reader.documents)
        share = 0.9 * 3 * big.cluster.partitions / 30
        with _silent(big.cluster, FENCED_FOR_EVENTS):
            lines = reader.wait(lambda lines: sum(line["kind"] == SHRANK for line in lines) > share, 120)[
                start:
            ]
    # If the controller stalls for seconds, polling takes over and reports that the broker left.
    departures = (EventKind.BROKER_FENCED, EventKind.BROKER_LEFT)
    cause = next(number for number, line in enumerate(lines) if line["kind"] in departures)
    caused = [number for number, line in enumerate(lines) if line["kind"] in (SHRANK, EventKind.LEADER_MOVED)]
    report(f"{big.name}: changes printed after their cause", f"{len(caused):,}")
    assert lines[cause]["broker"] == FENCED_FOR_EVENTS
    assert cause < min(caused)
    assert {lines[number]["cause"]["seq"] for number in caused} == {lines[cause]["seq"]}


class Storm:
    """Watches a feed for the effects of one broker's death."""

    def __init__(self, live: Live) -> None:
        self.fenced_at: float | None = None
        """When the fencing batch was written, by the controller's clock, which is also ours."""
        self.applied_at: float | None = None
        self.partitions = live.snapshot.shares[DEAD].in_sync
        """The number of partitions that had the broker in their ISR."""
        self._live = live
        log = live.feed.cluster.sources[0]
        assert log is not None
        self._sink = log._sink
        log._sink = self._note
        threading.Thread(target=self._wait, daemon=True).start()

    def is_back(self) -> bool:
        broker = self._live.snapshot.broker(DEAD)
        return broker is not None and broker.state is BrokerState.UP

    def line(self) -> str | None:
        """Return the one-line summary of the broker's event group, once that is complete."""
        for story in self._live.timeline.stories:
            if story.broker == DEAD and story.counts.get(EventKind.ISR_SHRANK) == self.partitions:
                return summarize_event_group(story)
        return None

    def _note(self, events: Sequence[ClusterEvent]) -> None:
        for event in events:
            if isinstance(event, BrokersChanged) and self.fenced_at is None:
                dead = next((b for b in event.brokers if b.id == DEAD), None)
                self.fenced_at = event.stamp.happened_at if _is_fenced(dead) else None
        self._sink(events)

    def _wait(self) -> None:
        self._live.wait(lambda s: _is_fenced(s.broker(DEAD)) and s.shares[DEAD].in_sync == 0, 120)
        self.applied_at = time.time()


def _is_fenced(broker: Broker | None) -> bool:
    return broker is not None and broker.state in (BrokerState.FENCED, BrokerState.MISSING)


@contextmanager
def _silent(cluster: BigCluster, broker: int) -> Iterator[None]:
    """Stop the heartbeats of one simulated broker, so that the controller fences it."""
    assert cluster.made_up is not None
    cluster.made_up.silent.add(broker)
    try:
        yield
    finally:
        cluster.made_up.silent.discard(broker)
