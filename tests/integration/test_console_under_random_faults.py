"""Inject faults into real clusters, compare the console, commands and exporter with the truth, and follow the advice.

Set KTUI_TEST_SEED to try another sequence. A run reports all its mismatches, each with the screen's text.
"""

import random
import re
import signal
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.rates.smoothing import WINDOW_S
from ktui.adapters.sandbox.spec import FaultAction, NodeStatus
from tests.integration.fault_topologies import TOPOLOGIES
from tests.integration.real import NO_LIMIT, Real
from tests.support.clients import independent
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.outages import checks, health_checks, workloads
from tests.support.outages.ground_truth import FLAPPING_DROPS, ClusterTruth
from tests.support.outages.health_checks import Check
from tests.support.outages.traffic import PartitionWriter
from tests.support.patience import PATIENCE_S, PROCESS_PATIENCE_S, SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess, fetch
from tests.support.seeds import chosen_seed

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(3_600)]

SEED: Final = chosen_seed()
MIN_STEPS: Final = 10
MAX_FAULTS: Final = 3
CATCH_UP_S: Final = max(30.0, PATIENCE_S)
"""How long a screen may differ from the truth after Kafka has settled."""
MIN_ATTEMPTS: Final = 2
"""One read can use up the time, and still catch a half-drawn screen or a broker that has just resumed."""
PAUSE_S: Final = 6.0
"""How long the console's process is suspended, which is longer than it takes to report a silent broker."""
FLAP_HOLD_S: Final = 4.0
"""How long a broker stays in each state while it flaps. ktui counts no drop within three seconds of a return."""
FAULTS: Final = (FaultAction.KILL, FaultAction.HANG)
TOPICS: Final = {"single": (1, 1), "lenient": (2, 1), "strict": (2, 2), "usual": (3, 2)}
"""The replication factor and min ISR of each topic."""
BACKLOG_TOPICS: Final = ("backlog", "archive")
THROTTLED_TOPICS: Final = ("moving", *BACKLOG_TOPICS)
PROPERTIES: Final = {
    "replica.fetch.max.bytes": "65536",  # A throttle lets one fetch through every ten seconds.
    # Shorter than Kafka's, because every step waits for them.
    "broker.heartbeat.interval.ms": "1000",
    "broker.session.timeout.ms": "6000",
    "zookeeper.session.timeout.ms": "6000",
    "replica.lag.time.max.ms": "10000",
    "auto.leader.rebalance.enable": "false",
}
SCREENS: Final = {
    "Overview": ("1", "^[╭─]", checks.overview, health_checks.overview),
    "Brokers": ("2", "^Brokers", checks.brokers, health_checks.brokers),
    "Topics": ("3", "^Topics", health_checks.topics),
    "Partitions": ("4", "^Partitions", checks.partitions, health_checks.partitions),
    "Problems": (
        "5",
        r"\[all.*by topic",
        checks.problems,
        checks.remembered_problems,
        health_checks.problems,
    ),
    "Problems by topic": ("5\t", r"\[by topic", health_checks.problems_by_topic),
    "Problems by partition": ("5\t\t", r"\[by partition", health_checks.problems_by_partition),
    "Events": ("7", "^Events", checks.events),
    "Quorum": ("9", "^(Quorum|Controller)", checks.quorum),
}
"""The keys of each screen, a pattern for its heading, and its checks."""
COMMANDS: Final[dict[str, tuple[Check, ...]]] = {
    "status": (checks.status, health_checks.status),
    "status --json": (health_checks.status_json,),
    "topic list": (health_checks.topic_list,),
    "topic list --json": (health_checks.topic_list_json,),
    "topic list --under-replicated-partitions": (health_checks.under_replicated_list,),
    "topic describe": (health_checks.topic_describe,),
    "topic describe --json": (health_checks.topic_describe_json,),
    "exporter": (checks.exported_problems, health_checks.exporter),
}


@pytest.mark.parametrize("topology", TOPOLOGIES)
def test_console_matches_the_real_cluster_state_under_random_faults(
    topology: str, tmp_path: Path, report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(independent, "is_on_zookeeper", topology == "zookeeper")
    chance = random.Random(f"{SEED} {topology}")
    spec = TOPOLOGIES[topology]
    spec = replace(
        spec, data_dir=tmp_path / "cluster", brokers=3, properties={**spec.properties, **PROPERTIES}
    )
    with ExitStack() as stack:
        sandbox = stack.enter_context(running_sandbox(spec, has_faults=True))
        real = Real.of(sandbox, tmp_path / "state")
        truth = ClusterTruth(sandbox)
        for writer in create_topics(real, truth, chance):
            truth.writers.append(writer)
            writer.start()
            stack.callback(writer.close)
        options = ("-z", sandbox.zookeeper) if sandbox.zookeeper else ()
        command = ktui("-b", sandbox.bootstrap_servers, *options)
        terminal = stack.enter_context(Terminal(command, columns=160, rows=50, keeps_bytes=True))
        words = ("-b", sandbox.bootstrap_servers, *options)
        exporter = stack.enter_context(WatchProcess(tmp_path / "watch", *words))
        drill = Drill(truth, terminal, partial(read_output, real, truth, options, exporter), chance)
        drill.pause_console()
        drill.lose_quorum_and_broker()
        drill.follow_advice()
        drill.random_steps()
        disturb_replication(drill, real)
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
        create_topic(real, truth, topic, assignment, min_isr)
        yield from (PartitionWriter(topic, index, truth.servers) for index in range(len(assignment)))


def create_topic(
    real: Real, truth: ClusterTruth, topic: str, assignment: list[list[int]], min_isr: int
) -> None:
    truth.min_isr[topic] = min_isr
    real.client.create(topic, assignment=assignment, settings={"min.insync.replicas": str(min_isr)})


def read_output(
    real: Real, truth: ClusterTruth, options: tuple[str, ...], exporter: WatchProcess, name: str
) -> str:
    if name == "exporter":
        return fetch(exporter.port, "/metrics")
    topics = sorted({each.topic for each in truth.partitions}) if "describe" in name else ()
    if name.startswith("status") and "-z" in options and not truth.running(truth.quorum):
        # A new process cannot tell a dead ensemble from an unreachable one, unless it may ask a broker.
        if name == "status" and truth.running(truth.brokers):
            ran = real.ktui("status", "--strict", *options)
            if ran.returncode == 0 or "ZooKeeper is down or unreachable" not in ran.stdout:
                return f"status --strict exited {ran.returncode}, or did not name both causes"
        options = (*options, "--configs-from-brokers")
    ran = real.ktui(*name.split(), *topics, *options)
    return ran.stdout + ran.stderr


def disturb_replication(drill: Drill, real: Real) -> None:
    """Inject the faults that leave every node running. They overlap and share a broker, to save restarts.

    They come last, because ktui keeps reporting an emptied disk and a flapping broker for minutes.
    """
    truth = drill.truth
    has_only_replica = {
        broker for each in truth.partitions if len(each.replicas) == 1 for broker in each.replicas
    }
    (victim,) = (node for node in truth.brokers if node.id not in has_only_replica)
    leader, target = drill.chance.sample(sorted(has_only_replica), 2)
    with drill.custom_step(f"reassign a partition from broker {victim.id} to {target}, throttled"):
        create_topic(real, truth, "moving", [[leader, victim.id]], 1)
        create_topic(real, truth, "backlog", [[target, victim.id, leader]], 2)
        create_topic(real, truth, "archive", [[leader, target, victim.id]], 1)
        create_topic(real, truth, "doomed", [[victim.id, leader]], 1)
        write_backlog(real, "moving")
        workloads.set_throttle(truth, THROTTLED_TOPICS, is_on=True)
        real.done(
            "partition",
            "reassign",
            "--assignment",
            f"moving:0={leader}:{target}",
            "--execute",
            "--no-wait",
            *NO_LIMIT,
        )
        real.wait_for_replicas("moving", {0: {leader, target, victim.id}})
        truth.adding = {"moving": {target}}
        truth.held_back = {"moving": {target}}
    with drill.custom_step(f"kill {victim.name}, and delete a topic that has a replica there"):
        truth.inject(FaultAction.KILL, victim.name)
        truth.settle()
        workloads.start_deletion(truth, "doomed")
    catch_up(drill, real, victim)
    with drill.custom_step(f"restart {victim.name} with an empty disk"):
        truth.inject(FaultAction.KILL, victim.name)
        truth.sandbox.replace_disk(victim.name)
        truth.emptied = victim.id
        truth.settle()
        truth.inject(FaultAction.RESTART, victim.name)
    with drill.custom_step(f"let {victim.name} flap"):
        # It has been killed twice.
        for action in (FaultAction.HANG, FaultAction.RESUME) * (FLAPPING_DROPS - 2):
            truth.inject(action, victim.name)
            truth.settle()
            wait_for_broker_count(drill, len(truth.running(truth.brokers)))
            time.sleep(FLAP_HOLD_S)
        truth.flapping = victim.id


def wait_for_broker_count(drill: Drill, running: int) -> None:
    """Wait for both the console and the exporter, which count a broker's drops separately."""
    drill.terminal.wait_for(f"{running}/3 brokers", CATCH_UP_S)
    sample = f"kafka_brokers {running}"
    wait_until(
        lambda: sample in drill.read("exporter").splitlines(), CATCH_UP_S, f"the exporter has {sample}"
    )


def catch_up(drill: Drill, real: Real, broker: NodeStatus) -> None:
    """Restart a broker that has a throttled backlog to fetch, and then lift the throttle."""
    truth = drill.truth
    with drill.custom_step(f"restart {broker.name} with a throttled backlog"):
        for topic in BACKLOG_TOPICS:
            write_backlog(real, topic)
            truth.held_back[topic] = {broker.id}
        truth.inject(FaultAction.RESTART, broker.name)
        truth.catching_up = broker.id
        wait_until(
            lambda: truth.refresh() and not any(each.is_deleting for each in truth.partitions),
            SERVER_PATIENCE_S,
            "the deletion has finished",
        )
    under_replicated = {each.name for each in truth.partitions if each.is_under_replicated}
    assert workloads.under_replicated_by_kafka_topics(truth) == under_replicated == {"backlog-0", "archive-0"}
    with drill.custom_step("lift the throttle"):
        workloads.set_throttle(truth, THROTTLED_TOPICS, is_on=False)
        wait_until(
            lambda: len(real.client.topic("moving")[0].replicas) == 2,
            SERVER_PATIENCE_S,
            "the reassignment has finished",
        )
        truth.adding = {}
        truth.held_back = {}
        truth.catching_up = None


def write_backlog(real: Real, topic: str) -> None:
    """Write more than a throttled replica can fetch in ten minutes."""
    real.produce(topic, records=500, size=10_000, batch_bytes=32_000)


def log(text: str) -> None:
    print(time.strftime("%X"), text, flush=True)  # noqa: T201


@dataclass
class Drill:
    """A console that stays open through a sequence of faults, and the mismatches that it has shown."""

    truth: ClusterTruth
    terminal: Terminal
    read: Callable[[str], str]
    """Returns the output of one of the `COMMANDS`."""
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
        if re.search(b"not responding|refuses connections", self.terminal.raw):
            self.record("a node was shown as not responding after ktui was paused", "")

    def lose_quorum_and_broker(self) -> None:
        """Take down a majority of the quorum and a broker in any order, which chance alone would seldom do."""
        quorum = self.truth.quorum
        brokers = self.truth.brokers
        nodes = self.chance.sample(quorum, len(quorum) // 2 + 1)
        if nodes[0] not in brokers:
            nodes += self.chance.sample(brokers, self.chance.randint(1, MAX_FAULTS - len(nodes)))
        for node in self.chance.sample(nodes, len(nodes)):
            self.step(self.chance.choice(FAULTS), node.name)

    def random_steps(self) -> None:
        while self.steps + len(self.truth.faults) < MIN_STEPS:
            self.random_step()
        self.follow_advice()
        while self.steps < MIN_STEPS:  # one piece of advice can end several faults
            self.random_step()
            self.follow_advice()

    def random_step(self) -> None:
        truth = self.truth
        chance = self.chance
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
        with self.custom_step("start all nodes"):
            self.truth.sandbox.up()
            self.truth.faults.clear()

    @contextmanager
    def custom_step(self, description: str) -> Iterator[None]:
        """Count the enclosed actions as one step, and compare every output afterwards."""
        self.steps += 1
        log(f"step {self.steps}: {description}")
        yield
        self.truth.settle()
        log("settled")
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
        keys, heading, *_ = SCREENS[name]

        def is_open(lines: list[str]) -> bool:
            return bool(re.search(heading, lines[2]))

        if not self.terminal.shows(is_open):
            self.terminal.type(keys)
            self.terminal.wait_for(is_open, CATCH_UP_S)
        return self.terminal.screen()

    def compare_all(self) -> None:
        deadline = time.monotonic() + CATCH_UP_S
        before = len(self.mismatches)
        order = self.chance.sample(list(SCREENS), len(SCREENS))
        for attempt in count(1):
            with ThreadPoolExecutor(len(COMMANDS)) as pool:  # A hung broker makes each command wait.
                commands = [pool.submit(self.compare, name, deadline, *COMMANDS[name]) for name in COMMANDS]
                for name in order:
                    self.compare(name, deadline, checks.title_bar, health_checks.header, *SCREENS[name][2:])
                for command in commands:
                    command.result()
            differences = list(checks.agreement(self.truth, self.screens))
            if not differences or len(self.mismatches) > before:
                return
            if attempt >= MIN_ATTEMPTS and time.monotonic() > deadline:
                self.record("; ".join(differences), "\n".join(self.screens.values()))
                return

    def compare(self, name: str, deadline: float, *wanted: Check) -> None:
        """Read a screen until it passes the checks, and record the mismatches that outlast the deadline."""
        deadline = max(deadline, time.monotonic() + CATCH_UP_S / 3)
        for attempt in count(1):
            screen = self.screens[name] = self.read(name) if name in COMMANDS else self.open(name)
            wait_until(self.has_written, PROCESS_PATIENCE_S, "every producer has tried to write")
            found = [mismatch for check in wanted for mismatch in check(self.truth, screen)]
            if not found:
                return
            # A rate is the mean of up to a minute, and the writers take a while to settle after a fault.
            extra_s = WINDOW_S if all(each.startswith("throughput: ") for each in found) else 0.0
            if attempt >= MIN_ATTEMPTS and time.monotonic() > deadline + extra_s:
                self.record(f"{name}: {'; '.join(found)}", screen)
                return
            if name in COMMANDS and name != "exporter":
                log(f"repeating {name}: {found[0]}")
            if self.truth.running(self.truth.brokers):
                self.truth.refresh()  # sessions can expire some time after ZooKeeper has resumed
            time.sleep(0.3)

    def has_written(self) -> bool:
        return self.truth.writers[0].is_paused or None not in self.truth.writable().values()

    def record(self, mismatch: str, screen: str) -> None:
        faults = ", ".join(f"{action} {name}" for name, action in self.truth.faults.items())
        self.mismatches.append(f"step {self.steps} ({faults}): {mismatch}")
        log(f"MISMATCH in {self.mismatches[-1]}\n{screen}")
