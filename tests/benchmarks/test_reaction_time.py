"""How soon the screen shows a change after an independent client first sees it on any node."""

from __future__ import annotations

import re
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from itertools import pairwise
from uuid import uuid4

import pytest
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from ktui.adapters.cluster.events import BrokersChanged, ClusterEvent
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.connect.sample_connectors import SINK
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.benchmarks.targets import assert_below
from tests.integration.conftest import heal
from tests.integration.connect_worker import WithConnect
from tests.integration.live_console import SCREENS, live, wait_for_title
from tests.integration.metadata_log_helpers import collect_events, is_followed, log_target
from tests.integration.rate_watching import watch as watch_rates
from tests.support.clients import independent
from tests.support.clients.independent import (
    Librdkafka,
    PlainZooKeeper,
    quorum_leader,
    retry_on_controller,
    wait_until,
    watch_brokers,
    watch_quorum,
)
from tests.support.clients.steady_producer import SteadyProducers
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded
from tests.support.programs.terminal import Terminal, ktui
from tests.support.watch import ServerPoller

pytestmark = pytest.mark.bench
only_kraft = pytest.mark.parametrize("sandbox", [SandboxMode.KRAFT], indirect=True)
only_zookeeper = pytest.mark.parametrize("sandbox", [SandboxMode.ZOOKEEPER], indirect=True)

SOON_S = 1.5
NO_QUORUM_S = 5.0
FROZEN_S = 2.0
"""The timeout of a request. A screen that blocks on a request takes longer."""
VISITS = 8
GAP_S = 2.0
DRAWN_S = 0.25
LOG_DRAWN_S = 0.1
LOG_FENCED_S = 0.2
LOGGED = "Source  metadata log"
TOPICS = 15
ROUNDS = 3
CONNECTOR_SHOWN_S = 3.0


@pytest.fixture(scope="module", params=list(SandboxMode))
def sandbox(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    running = Sandbox(SandboxSpec(request.param, tmp_path_factory.mktemp("cluster")), is_guarded=True)
    try:
        running.up()
        yield running
    finally:
        running.down(deletes_data=True, at_once=True)


@pytest.fixture
def healed(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Sandbox:
    monkeypatch.setattr(independent, "is_on_zookeeper", sandbox.zookeeper is not None)
    heal(sandbox)
    return sandbox


@pytest.fixture
def connect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WithConnect]:
    yield from WithConnect.running(tmp_path_factory.mktemp("connect"), tmp_path_factory.mktemp("state"))


def report_median(report: Report, what: str, seconds: list[float], limit: float) -> None:
    report(f"{what}: median", f"{1000 * statistics.median(seconds):.0f} ms", f"under {1000 * limit:.0f} ms")


def report_times(report: Report, what: str, seconds: list[float], limit: float) -> None:
    report(what, ", ".join(f"{each:.2f} s" for each in seconds), f"under {limit} s")


def test_connector_state_change_is_shown_promptly(connect: WithConnect, report: Report) -> None:
    def shows(state: str) -> Callable[[list[str]], bool]:
        state_cell = re.compile(rf"{SINK}\s.*(?<!\d ){state}")  # Not the tasks' "0 of 1 running".
        return lambda lines: any(map(state_cell.search, lines))

    took: list[float] = []
    with Terminal(
        ktui("--screen", "connectors", "-b", connect.sandbox.bootstrap_servers, *connect.at)
    ) as terminal:
        terminal.wait_for(shows("running"))
        for action, state in (("pause", "paused"), ("resume", "running")) * ROUNDS:
            with ServerPoller({"worker": lambda: connect.states(SINK)}) as watch:
                connect.request(f"/connectors/{SINK}/{action}", method="PUT")
                seen = watch.first(lambda states, state=state: states[:1] == [state.upper()], 60)
                took.append(terminal.wait_for(shows(state), since=seen.at))
    report_times(
        report, "connector state on the screen, after the worker reports it", took, CONNECTOR_SHOWN_S
    )
    assert max(took) < CONNECTOR_SHOWN_S


@only_kraft
def test_new_quorum_leader_is_shown_promptly(healed: Sandbox, report: Report) -> None:
    addresses = f"{healed.bootstrap_servers},{healed.bootstrap_controllers}"
    took: list[float] = []
    with Terminal(ktui("-b", healed.bootstrap_servers, "--screen", "quorum")) as terminal:
        for _ in range(ROUNDS):
            before = quorum_leader(addresses)
            terminal.wait_for(f"◆ {before.id}   epoch {before.epoch}", 20)
            with watch_quorum(addresses) as watch:
                killed_at = time.monotonic()
                healed.inject_fault(FaultAction.KILL, f"controller-{before.id}")
                after = watch.first(lambda leader, old=before: leader.epoch > old.epoch, 20, since=killed_at)
                took.append(
                    terminal.wait_for(f"◆ {after.value.id}   epoch {after.value.epoch}", 20, since=after.at)
                )
            healed.inject_fault(FaultAction.RESTART, f"controller-{before.id}")
    report_times(report, "new quorum leader on the screen, after the first independent answer", took, SOON_S)
    assert max(took) < SOON_S


@only_zookeeper
def test_console_shows_the_new_controller_promptly_after_the_controller_znode_changes(
    healed: Sandbox, report: Report
) -> None:
    ensemble = healed.zookeeper
    assert ensemble is not None
    took: list[float] = []
    with (
        PlainZooKeeper(ensemble) as plain,
        Terminal(ktui("-b", healed.bootstrap_servers, "-z", ensemble, "--screen", "quorum")) as terminal,
    ):
        for _ in range(ROUNDS):
            before = plain.controller()
            assert before is not None
            terminal.wait_for(f"◆ {before[0]}   epoch {before[1]}", 20)
            with ServerPoller({"znode": plain.controller}) as watch:
                killed_at = time.monotonic()
                healed.inject_fault(FaultAction.KILL, f"broker-{before[0]}")
                after = watch.first(lambda held, old=before: held[1] > old[1], 30, since=killed_at)
                took.append(
                    terminal.wait_for(f"◆ {after.value[0]}   epoch {after.value[1]}", 20, since=after.at)
                )
            healed.inject_fault(FaultAction.RESTART, f"broker-{before[0]}")
            terminal.wait_for("3/3 brokers", 60)
    report_times(report, "new /controller on the screen, after the znode changed", took, SOON_S)
    assert max(took) < SOON_S


def test_message_rates_of_a_healthy_broker_keep_updating_while_other_brokers_are_dead_or_hung(
    healed: Sandbox, report: Report
) -> None:
    """One broker is dead and one hangs. Their samples become gaps at once, and the third's keep arriving."""
    client, suffix = Librdkafka(healed.bootstrap_servers), uuid4().hex[:8]
    names = {broker: f"on-{broker}-{suffix}" for broker in (1, 2, 3)}
    for broker, name in names.items():
        client.create(name, assignment=[[broker]])
    with watch_rates(healed) as live:
        live.wait(is_fully_loaded)
        live.wait_for_rates(list(names.values()))
        with SteadyProducers(healed.bootstrap_servers, 4, dict.fromkeys(names.values(), 100.0)):
            wait_until(lambda: live.rates.topics.slots.keys() >= set(names.values()), 30, "all move")
        broken_at = time.monotonic()
        healed.inject_fault(FaultAction.KILL, "broker-2")
        healed.inject_fault(FaultAction.HANG, "broker-3")
        rates = live.views(8)[-1].topics
    frames = [frame for frame in rates.tiers[0] if frame.clock > broken_at]
    values = {broker: [frame.value(rates.slots[name]) for frame in frames] for broker, name in names.items()}
    gaps = [frames[values[broker].index(None)].clock - broken_at for broker in (2, 3)]
    report_times(report, "gaps of a dead and of a hung broker's topic", gaps, GAP_S)
    assert None not in values[1]
    assert max(after.clock - before.clock for before, after in pairwise(frames)) < GAP_S
    assert max(gaps) < GAP_S


def created_and_drawn(terminal: Terminal, servers: str) -> Iterator[tuple[str, float, float]]:
    """Create topics, yielding each name, the time its row was drawn, and the delay since the response."""
    admin = AdminClient({"bootstrap.servers": servers, "log_level": 0})
    terminal.press("/")
    terminal.type("new-")
    terminal.press("enter")
    terminal.wait_for(lambda lines: "/new-" in lines[2])  # Others may be busier, and fill the screen.
    for number in range(TOPICS):
        name, acked = f"new-{number}-{uuid4().hex[:6]}", list[float]()

        def created(name: str = name, acked: list[float] = acked) -> Future[None]:
            future: Future[None] = admin.create_topics([NewTopic(name, 3, 2)])[name]
            future.add_done_callback(lambda _: acked.append(time.time()))
            return future

        retry_on_controller(created)
        terminal.wait_for(name, 20)
        drawn = time.time() - (time.monotonic() - terminal.last_byte_at)
        wait_until(lambda acked=acked: acked, 10, "the request is answered")
        yield name, drawn, max(0.0, drawn - acked[-1])
        terminal.wait_quiet(0.2)


@only_zookeeper
def test_console_shows_a_new_topic_promptly_when_watching_znodes(healed: Sandbox, report: Report) -> None:
    ensemble = healed.zookeeper
    assert ensemble is not None
    after_ack, after_write = list[float](), list[float]()
    with (
        PlainZooKeeper(ensemble) as plain,
        Terminal(ktui("-b", healed.bootstrap_servers, "-z", ensemble, "--screen", "topics")) as terminal,
    ):
        terminal.wait_for("live", 30)
        for name, drawn, took in created_and_drawn(terminal, healed.bootstrap_servers):
            after_ack.append(took)
            after_write.append(drawn - plain.written_at(f"/brokers/topics/{name}"))
    report_median(
        report, "a created topic on the screen (ZooKeeper), after the acknowledgement", after_ack, DRAWN_S
    )
    report("    after its znode was written: median", f"{1000 * statistics.median(after_write):.0f} ms")
    assert statistics.median(after_ack) < DRAWN_S


@only_kraft
def test_console_shows_a_new_topic_promptly_when_following_the_metadata_log(
    healed: Sandbox, report: Report
) -> None:
    with Terminal(ktui("-b", healed.bootstrap_servers, "--live-log")) as terminal:
        terminal.wait_for(LOGGED, 30)
        terminal.press("3")
        took = [took for _, _, took in created_and_drawn(terminal, healed.bootstrap_servers)]
    report_median(report, "a created topic on the screen (log), after the acknowledgement", took, LOG_DRAWN_S)
    assert statistics.median(took) < LOG_DRAWN_S


@only_kraft
def test_console_shows_a_broker_as_fenced_promptly_when_following_the_metadata_log(
    healed: Sandbox, report: Report
) -> None:
    """The delay counts from when the controller wrote the record, slightly before it was committed."""
    took: list[float] = []
    with (
        Live(log_target(healed)) as live,
        Terminal(ktui("-b", healed.bootstrap_servers, "--live-log"), columns=160) as terminal,
    ):
        live.wait(is_followed, 60)
        events = collect_events(live)
        for broker in (1, 2, 3):
            terminal.wait_for(LOGGED, 60)
            terminal.wait_for(shows_broker(broker, "●"), 60)
            events.clear()
            killed_at, killed = time.time(), time.monotonic()
            healed.inject_fault(FaultAction.KILL, f"broker-{broker}")
            drawn = killed_at + terminal.wait_for(shows_broker(broker, "▲✕", "fenced|down"), 40, since=killed)
            wait_until(lambda b=broker: fenced_at(events, b), 20, "the record is read")  # type: ignore[misc]
            took.append(drawn - (fenced_at(events, broker) or 0.0))
            heal(healed)
    report_times(
        report, "a fenced broker on the screen (log), after its record was written", took, LOG_FENCED_S
    )
    assert_below(statistics.median(took), LOG_FENCED_S)


def shows_broker(broker: int, signs: str, states: str = "") -> Callable[[list[str]], bool]:
    """Return a check that the Overview shows the broker with one of these symbols and states."""
    pattern = re.compile(rf"[{signs}] {broker} +r{broker} +(?:{states})")
    return lambda lines: any(map(pattern.search, lines))


def fenced_at(events: list[ClusterEvent], broker: int) -> float | None:
    """Return the time at which the controller recorded this broker as fenced."""
    emitted = (event for event in events if isinstance(event, BrokersChanged))
    away = (
        e.stamp for e in emitted if any(b.id == broker and b.state is not BrokerState.UP for b in e.brokers)
    )
    return next((stamp.happened_at for stamp in away), None)


def test_killed_broker_is_shown_as_missing_promptly(healed: Sandbox, report: Report) -> None:
    took: list[float] = []
    extra = ("-z", healed.zookeeper) if healed.zookeeper else ()
    with Terminal(ktui("-b", healed.bootstrap_servers, *extra), columns=160) as terminal:
        for broker in (1, 2, 3):
            terminal.wait_for("3/3 brokers", 60)
            with watch_brokers(healed.bootstrap_servers) as watch:
                killed_at = time.monotonic()
                healed.inject_fault(FaultAction.KILL, f"broker-{broker}")
                gone = watch.first(lambda seen, dead=broker: dead not in seen, 30, since=killed_at)
                took.append(terminal.wait_for(f"Broker {broker} down", 20, since=gone.at))
            healed.inject_fault(FaultAction.RESTART, f"broker-{broker}")
    report_times(
        report, "killed broker missing on the screen, after librdkafka first saw it gone", took, SOON_S
    )
    assert max(took) < SOON_S


def test_every_screen_stays_responsive_while_a_broker_hangs(healed: Sandbox, report: Report) -> None:
    client, took = Librdkafka(healed.bootstrap_servers), list[float]()
    for number in range(2):
        client.create(f"manners-{number}", 3, 3)
    with live(healed) as terminal:
        healed.inject_fault(FaultAction.HANG, "broker-1")
        for _ in range(VISITS):
            for key, title in SCREENS.items():
                took.append(wait_for_title(terminal, title, since=terminal.press(key)))
                if terminal.shows("sort:"):
                    # These two may draw nothing. Keys are handled in order, so the next one includes their time.
                    terminal.press("G", "g")
            time.sleep(1)
    report_times(report, "a screen by its key while a broker hangs, the longest", [max(took)], FROZEN_S)
    assert max(took) < FROZEN_S


@only_kraft
def test_quorum_loss_is_shown_promptly(healed: Sandbox, report: Report) -> None:
    addresses = f"{healed.bootstrap_servers},{healed.bootstrap_controllers}"
    leader = quorum_leader(addresses)
    with Terminal(ktui("-b", healed.bootstrap_servers)) as terminal:
        terminal.wait_for(f"◆ {leader.id} leader", 20)
        for node in (101, 102, 103):
            healed.inject_fault(FaultAction.KILL, f"controller-{node}")
        killed_at = time.monotonic()
        took = terminal.wait_for("no active controller", 20, since=killed_at)
        pressed = terminal.press("3")
        answered = terminal.wait_for("Topics ", 5, since=pressed)
    report_times(
        report,
        "no quorum leader on the screen after the last controller died; a key meanwhile",
        [took, answered],
        NO_QUORUM_S,
    )
    assert took < NO_QUORUM_S
