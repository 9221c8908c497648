"""Inject random faults into real clusters, compare the rendered console with the truth, and follow its advice.

Set KTUI_TEST_SEED to try another sequence. A run reports all its mismatches, each with the screen's text.
"""

from __future__ import annotations

import random
import re
import signal
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.real import Real
from tests.integration.test_may_stop_under_random_faults import SEED, TOPOLOGIES
from tests.support.clients import independent
from tests.support.clients.independent import wait_until
from tests.support.figures import Report
from tests.support.outages import checks
from tests.support.outages.traffic import PartitionWriter
from tests.support.outages.truth import ClusterTruth
from tests.support.patience import PATIENCE_S, PROCESS_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.matrix, pytest.mark.timeout(3_600)]

Check = Callable[[ClusterTruth, str], Iterable[str]]

MIN_STEPS: Final = 10
MAX_FAULTS: Final = 3
CATCH_UP_S: Final = max(30.0, PATIENCE_S)
"""How long a screen may differ from the truth after Kafka has settled."""
PAUSE_S: Final = 6.0
"""How long the console's process is suspended, which is longer than it takes to report a silent broker."""
FAULTS: Final = (FaultAction.KILL, FaultAction.HANG)
TOPICS: Final = {"single": (1, 1), "lenient": (2, 1), "strict": (2, 2), "usual": (3, 2)}
"""The replication factor and min ISR of each topic."""
PROPERTIES: Final = {
    "broker.heartbeat.interval.ms": "1000",
    "broker.session.timeout.ms": "6000",
    "zookeeper.session.timeout.ms": "6000",
    "controller.quorum.fetch.timeout.ms": "4000",
    "replica.lag.time.max.ms": "10000",
    "auto.leader.rebalance.enable": "false",
}
SCREENS: Final[dict[str, tuple[str, str, Check]]] = {
    "Overview": ("1", "^[╭─]", checks.overview),
    "Brokers": ("2", "^Brokers", checks.brokers),
    "Partitions": ("4", "^Partitions", checks.partitions),
    "Problems": ("5", r"\[all\b", checks.problems),
    "Events": ("7", "^Events", checks.events),
    "Quorum": ("9", "^(Quorum|Controller)", checks.quorum),
}
"""The key of each screen, a pattern for its heading, and its check."""


@pytest.mark.flaky(reruns=1, only_rerun=["NodeFailedError"])  # a mismatch must not be retried away
@pytest.mark.parametrize("topology", TOPOLOGIES)
def test_the_console_matches_the_truth(
    topology: str, tmp_path: Path, report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(independent, "is_on_zookeeper", topology == "zookeeper")
    chance, spec = random.Random(f"{SEED} {topology}"), TOPOLOGIES[topology]
    spec = replace(
        spec, data_dir=tmp_path / "cluster", brokers=3, properties={**spec.properties, **PROPERTIES}
    )
    sandbox = Sandbox(spec, is_guarded=True)
    with ExitStack() as stack:
        stack.callback(sandbox.down, deletes_data=True, at_once=True)
        sandbox.up()
        real, truth = Real.of(sandbox, tmp_path / "state"), ClusterTruth(sandbox)
        for writer in create_topics(real, truth, chance):
            truth.writers.append(writer)
            writer.start()
            stack.callback(writer.close)
        options = ("-z", sandbox.zookeeper) if sandbox.zookeeper else ()
        command = ktui("-b", sandbox.bootstrap_servers, *options)
        terminal = stack.enter_context(Terminal(command, columns=160, rows=50, keeps_bytes=True))
        drill = Drill(truth, terminal, partial(read_status, real, options), chance)
        drill.pause_console()
        drill.lose_quorum_and_broker()
        drill.follow_advice()
        while drill.steps + len(truth.faults) < MIN_STEPS:
            drill.random_step()
        drill.follow_advice()
        while drill.steps < MIN_STEPS:  # one piece of advice can end several faults
            drill.random_step()
            drill.follow_advice()
        with ThreadPoolExecutor(len(truth.writers)) as pool:
            lost = sum(pool.map(PartitionWriter.count_lost, truth.writers))
    report(f"console under random faults, {topology}, seed {SEED}", f"{drill.steps} steps")
    assert not drill.mismatches, "\n".join(drill.mismatches)
    assert lost == 0


def create_topics(real: Real, truth: ClusterTruth, chance: random.Random) -> Iterator[PartitionWriter]:
    ids = chance.sample([node.id for node in truth.brokers], len(truth.brokers))
    for topic, (factor, min_isr) in TOPICS.items():
        ids = [*ids[1:], ids[0]]
        assignment = [ids[:factor], ids[::-1][:factor]]
        real.client.create(topic, assignment=assignment, settings={"min.insync.replicas": str(min_isr)})
        yield from (PartitionWriter(topic, index, truth.servers) for index in range(len(assignment)))


def read_status(real: Real, options: tuple[str, ...]) -> str:
    ran = real.ktui("status", *options)
    return ran.stdout + ran.stderr


def log(text: str) -> None:
    print(time.strftime("%X"), text, flush=True)  # noqa: T201


@dataclass
class Drill:
    """A console that stays open through a sequence of faults, and the mismatches that it has shown."""

    truth: ClusterTruth
    terminal: Terminal
    status: Callable[[], str]
    chance: random.Random
    steps: int = 0
    mismatches: list[str] = field(default_factory=list)
    screens: dict[str, str] = field(default_factory=dict)

    def pause_console(self) -> None:
        """Suspend ktui on the healthy cluster, and check that it blames no broker for the silence."""
        self.terminal.wait_for("● OK")
        self.terminal.signal(signal.SIGSTOP)
        time.sleep(PAUSE_S)
        self.terminal.raw.clear()
        self.terminal.signal(signal.SIGCONT)
        self.truth.settle()
        self.compare_all()
        if b"not responding" in self.terminal.raw:
            self.record("a node was shown as not responding after ktui was paused", "")

    def lose_quorum_and_broker(self) -> None:
        """Take down a majority of the quorum and a broker in any order, which chance alone would seldom do."""
        quorum, brokers = self.truth.quorum, self.truth.brokers
        nodes = self.chance.sample(quorum, len(quorum) // 2 + 1)
        if nodes[0] not in brokers:
            nodes += self.chance.sample(brokers, self.chance.randint(1, MAX_FAULTS - len(nodes)))
        for node in self.chance.sample(nodes, len(nodes)):
            self.step(self.chance.choice(FAULTS), node.name)

    def random_step(self) -> None:
        truth, chance = self.truth, self.chance
        recoverable = [name for name in truth.faults if truth.can_recover([name])]
        if len(truth.faults) < MAX_FAULTS and (not recoverable or chance.random() < 0.7):
            self.step(chance.choice(FAULTS), chance.choice(sorted(truth.nodes.keys() - truth.faults.keys())))
        elif recoverable:
            self.recover([chance.choice(recoverable)])
        else:
            self.follow_advice()

    def follow_advice(self) -> None:
        """Do what the Overview's Next line says until no fault is left."""
        while self.truth.faults:
            advice = checks.first_step(self.screens["Overview"])
            log(f"Next: {advice}")
            names = self.nodes_named_by(advice)
            if not names or not self.truth.can_recover(names):
                self.record(f"the next step cannot work: {advice!r}", self.screens["Overview"])
                names = list(self.truth.faults)
            self.recover(names)
        wait_until(lambda: all(self.truth.writable().values()), PROCESS_PATIENCE_S, "all writes succeed")

    def nodes_named_by(self, advice: str) -> list[str]:
        truth = self.truth
        if not advice.startswith(("start ", "check ")):
            return []
        nodes = truth.brokers if "broker" in advice else truth.quorum
        ids = set(map(int, re.findall(r"\d+", advice)))
        names = [node.name for node in nodes if node.name in truth.faults and (not ids or node.id in ids)]
        return [self.chance.choice(names)] if names and " or " in advice else names

    def recover(self, names: list[str]) -> None:
        """Bring the nodes back one by one, or together if none can rejoin alone."""
        if all(self.truth.can_recover([name]) for name in names):
            for name in names:
                is_hung = self.truth.faults[name] is FaultAction.HANG
                self.step(FaultAction.RESUME if is_hung else FaultAction.RESTART, name)
            return
        self.steps += 1
        log(f"step {self.steps}: start all nodes")
        self.truth.sandbox.up()
        self.truth.faults.clear()
        self.truth.settle()
        self.compare_all()

    def step(self, action: FaultAction, name: str) -> None:
        """Apply one action while any screen is open, sometimes without traffic, and compare every screen."""
        self.steps += 1
        is_idle = self.chance.random() < 0.25
        log(f"step {self.steps}: {action} {name}{' without traffic' * is_idle}")
        self.open(self.chance.choice(list(SCREENS)))
        self.pause_traffic(is_paused=is_idle)
        self.truth.inject(action, name)
        self.truth.settle()
        log("settled")
        if is_idle:
            self.compare("Overview", time.monotonic() + CATCH_UP_S, checks.idle_overview)
            self.pause_traffic(is_paused=False)
        self.compare_all()

    def pause_traffic(self, *, is_paused: bool) -> None:
        for writer in self.truth.writers:
            writer.is_paused = is_paused

    def open(self, name: str) -> str:
        """Switch to a screen unless it is open, and return its text."""
        key, heading, _ = SCREENS[name]

        def is_open(lines: list[str]) -> bool:
            return bool(re.search(heading, lines[2]))

        if not self.terminal.shows(is_open):
            self.terminal.answer(key, is_open)
        return self.terminal.screen()

    def compare_all(self) -> None:
        deadline, before = time.monotonic() + CATCH_UP_S, len(self.mismatches)
        order = self.chance.sample(list(SCREENS), len(SCREENS))
        while True:
            with ThreadPoolExecutor(1) as pool:
                status = pool.submit(self.compare, "status", deadline, checks.status)
                for name in order:
                    self.compare(name, deadline, checks.title_bar, SCREENS[name][2])
                status.result()
            differences = list(checks.agreement(self.truth, self.screens))
            if not differences or len(self.mismatches) > before:
                return
            if time.monotonic() > deadline:
                self.record("; ".join(differences), "\n".join(self.screens.values()))
                return

    def compare(self, name: str, deadline: float, *wanted: Check) -> None:
        """Read a screen until it passes the checks, and record the mismatches that outlast the deadline."""
        deadline = max(deadline, time.monotonic() + CATCH_UP_S / 10)
        while True:
            screen = self.screens[name] = self.status() if name == "status" else self.open(name)
            wait_until(self.has_written, PROCESS_PATIENCE_S, "every producer has tried to write")
            found = [mismatch for check in wanted for mismatch in check(self.truth, screen)]
            if not found:
                return
            if time.monotonic() > deadline:
                self.record(f"{name}: {'; '.join(found)}", screen)
                return
            if name == "Partitions":
                self.truth.refresh()  # sessions can expire some time after ZooKeeper has resumed
            time.sleep(0.3)

    def has_written(self) -> bool:
        return self.truth.writers[0].is_paused or None not in self.truth.writable().values()

    def record(self, mismatch: str, screen: str) -> None:
        faults = ", ".join(f"{action} {name}" for name, action in self.truth.faults.items())
        self.mismatches.append(f"step {self.steps} ({faults}): {mismatch}")
        log(f"MISMATCH in {self.mismatches[-1]}\n{screen}")
