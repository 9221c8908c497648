"""Every phase of a real migration and of its rollback, compared with ZooKeeper and the quorum.

Server starts are costly, so the test collects the mismatches of all phases.
"""

import json
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.spec import FaultAction, NodeState, Role, SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import Upgrading, running
from tests.support.clients.independent import becomes_true, wait_until
from tests.support.clients.raw_quorum import RawQuorum
from tests.support.clusters.migration import finalize_migration, migrate, migrate_broker
from tests.support.clusters.reconfiguration import roll_back_migration, zookeeper_client
from tests.support.live import Live, target
from tests.support.patience import SERVER_PATIENCE_S, patient
from tests.support.programs.fork_server import Command, ForkServer
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.zookeeper,
    pytest.mark.timeout(1_800),
]

TOPIC = "orders"
SETTLE_S = 15.0


class Facts(NamedTuple):
    mode: str
    controller: int | None
    brokers: set[int]
    isrs: list[set[int]]

    @property
    def problems(self) -> set[str]:
        return {f"broker-missing:{broker}" for broker in {1, 2} - self.brokers}


def read_truth(cluster: Upgrading) -> Facts:
    """Read ZooKeeper while it has brokers, and otherwise the quorum and a KRaft broker."""
    sandbox = cluster.sandbox
    leader = None
    nodes = sandbox.status().nodes
    brokers = {node.id for node in nodes if node.role is Role.BROKER and node.state is NodeState.RUNNING}
    for node in (node for node in nodes if node.role is Role.CONTROLLER):
        leader = (found := RawQuorum(node.host, node.port, timeout_s=10).query_leader()) and found.id
    if sandbox.zookeeper:
        with zookeeper_client(sandbox) as client:
            if client.get_children("/brokers/ids"):
                paths = (f"/brokers/topics/{TOPIC}/partitions/{index}/state" for index in (0, 1))
                isrs = [set(json.loads(client.get(path)[0])["isr"]) for path in paths]
                holder = client.exists("/controller") and json.loads(client.get("/controller")[0])["brokerid"]
                return Facts("migrating" if holder == leader else "zookeeper", holder, brokers, isrs)
    return Facts(
        "kraft", leader, brokers, [set(row.isr) for _, row in sorted(cluster.client.topic(TOPIC).items())]
    )


def differences(**pairs: tuple[object, object]) -> Iterator[str]:
    return (f"{what}: shown {shown}, really {real}" for what, (shown, real) in pairs.items() if shown != real)


def check_feed(live: Live, truth: Facts, retention_ms: int) -> Iterator[str]:
    """Check the state that an open console displays."""
    snapshot = live.snapshot
    problems = live.feed.cluster_state.problems
    if (topic := snapshot.topics.get(TOPIC)) is None:
        yield "the topic is missing"
        return
    up = {broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP}
    isrs = [set(row.isr) for row in partitions(topic.table)]
    yield from differences(
        facts=(Facts(snapshot.mode, snapshot.controller and snapshot.controller.id, up, isrs), truth),
        problems=(
            {each.key for each in problems.counted_problems if "flapping" not in each.key},
            truth.problems,
        ),
        retention=(topic.settings.retention_ms, retention_ms),
        faults=(() if truth.problems else snapshot.faults, ()),
        error=(live.feed.last_error(), None),
    )


def check_console(terminal: Terminal, truth: Facts) -> Iterator[str]:
    header = terminal.screen_text()[0]
    words = (f"{len(truth.brokers)}/2 brokers", f"controller {truth.controller} ")
    if not all(each in f"{header} " for each in words) or "authority" in terminal.screen():
        yield header


def recorded_controller(watcher: WatchProcess) -> tuple[str, int | None] | None:
    """Return the watcher's mode and controller from its recording, because no metric exports them."""
    if (path := max(watcher.home.glob("recordings/*/*.ktui"), default=None)) is None:
        return None
    try:
        player = Player(tape := Recording(path))
    except AdapterError:  # The first frame has not been written yet.
        return None
    player.seek(tape.ends_at, with_past=False)
    return player.snapshot.mode, player.snapshot.controller and player.snapshot.controller.id


def check_watcher(watcher: WatchProcess, truth: Facts) -> Iterator[str]:
    found = watcher.samples()
    sizes = [value for name, value in sorted(found.items()) if "in_sync_replica" in name and TOPIC in name]
    keys = re.findall(
        r'ktui_problem\{key="(?!broker-flapping)([^"]+)".*severity="(?:red|amber)"', "\n".join(found)
    )
    yield from differences(
        controller=(recorded_controller(watcher), (truth.mode, truth.controller)),
        up=(found.get("ktui_up"), 1),
        brokers=(found.get("kafka_brokers"), len(truth.brokers)),
        isrs=(sizes, [len(isr) for isr in truth.isrs]),
        problems=(set(keys), truth.problems),
    )


def status_facts(document: Mapping[str, Any]) -> Facts:
    short = {row["partition"]: set(row["isr"]) for row in document["problems"] if row["topic"] == TOPIC}
    up = {broker["id"] for broker in document["brokers"] if broker["state"] == "up"}
    isrs = [short.get(index, {1, 2}) for index in range(document["counts"]["partitions"] or 0)]
    return Facts(document["mode"], (document["controller"] or {}).get("id"), up, isrs)


class Observers:
    """The consoles and watchers that stay open, and the commands that run anew in each phase."""

    def __init__(self, cluster: Upgrading, home: Path, stack: ExitStack) -> None:
        self.cluster = cluster
        self.mismatches = list[str]()
        self._retention_ms = 10**9
        servers = cluster.sandbox.bootstrap_servers
        ensemble = str(cluster.sandbox.zookeeper)
        self._options = {
            "-b": ("-b", servers),
            "-z": ("-z", ensemble),
            "both": ("-b", servers, "-z", ensemble),
        }
        self._commands = stack.enter_context(closing(ForkServer(home, os.getgid())))
        self._terminal = stack.enter_context(
            Terminal(ktui("-z", ensemble, "--screen", "brokers"), columns=200)
        )
        self._feeds = {}
        self._watchers = {}
        for way, options in self._options.items():
            config = target(
                servers if "-b" in options else None, zookeeper=ensemble if "-z" in options else None
            )
            self._feeds[way] = stack.enter_context(Live(config))
            directory = home / f"watch{way}"
            watcher = WatchProcess(directory, *options, "--record", str(directory / "recordings"))
            # The many client connections could take an ephemeral port before the watcher binds it.
            (watcher.port,) = claim_ports(cluster.sandbox.status().data_dir, 1, keeps=True)
            self._watchers[way] = stack.enter_context(watcher)

    def compare(self, phase: str, mode: str, *, is_hidden: bool = False) -> None:
        """Wait until Kafka has settled in a mode, and note what ktui keeps getting wrong.

        `is_hidden` means that the brokers alone cannot reveal the controller.
        """

        def has_settled() -> bool:
            now = read_truth(self.cluster)
            return now.mode == mode and now.controller is not None and now.isrs == [now.brokers] * 2

        wait_until(has_settled, SERVER_PATIENCE_S, f"Kafka reaches the phase {phase}")
        self._change_config(phase, needs_refresh=mode == "kraft")
        truth = read_truth(self.cluster)
        checks: dict[str, Callable[[], Iterator[str]]] = {
            "terminal": partial(check_console, self._terminal, truth)
        }
        for way, options in self._options.items():
            checks[f"commands {way}"] = partial(self._check_commands, options, truth)
            checks[f"console {way}"] = partial(check_feed, self._feeds[way], truth, self._retention_ms)
            checks[f"watcher {way}"] = partial(check_watcher, self._watchers[way], truth)
        limited = truth._replace(mode="migrating", controller=None) if is_hidden else truth
        checks["no discovery"] = partial(
            self._check_commands, (*self._options["-b"], "--configs-from-brokers"), limited
        )
        if controllers := self.cluster.sandbox.bootstrap_controllers:
            named = (*self._options["-b"], "--bootstrap-controller", controllers)
            checks["named controller"] = partial(self._check_commands, named, truth)
        failing: dict[str, list[str]] = {name: [] for name in checks}

        def retry() -> bool:
            nonlocal failing
            failing = {name: found for name in failing if (found := list(checks[name]()))}
            return not failing

        becomes_true(retry, patient(SETTLE_S))
        self.mismatches += [f"{phase}, {name}: {found}" for name, found in failing.items()]
        print(phase, truth, failing, flush=True)  # noqa: T201

    def _change_config(self, phase: str, *, needs_refresh: bool) -> None:
        """Give the topic a new retention. Only ZooKeeper announces that to the consoles."""
        self._retention_ms += 1
        setting = f"retention.ms={self._retention_ms}"
        if (ran := self._run("config", "set", "--topic", TOPIC, setting, *self._options["-b"])).code:
            self.mismatches.append(f"{phase}: {ran}")
        for live in self._feeds.values() if needs_refresh else ():
            live.feed.refresh()

    def _check_commands(self, options: Sequence[str], truth: Facts) -> Iterator[str]:
        if truth.mode == "kraft" and "-b" not in options:
            for words in ("status", "topic create x", f"tail {TOPIC}", "group list", "doctor"):
                if self.cluster.sandbox.zookeeper:
                    ran = self._run(*words.split(), *options, "--timeout", "600")
                    if ran.code != 2 or "-b HOST:PORT" not in ran.stdout + ran.stderr:
                        yield repr(ran)
            return
        status = self._run("status", "--json", *options)
        if status.code != len(truth.problems) or (
            truth.controller is None and "pass -z" not in status.stdout
        ):
            yield repr(status)
        if status.document:
            yield from differences(facts=(status_facts(status.document), truth))

    def _run(self, *words: str) -> Command:
        command = self._commands.start(*words)
        wait_until(command.has_exited, SERVER_PATIENCE_S, f"{words} exits")
        return command


def test_commands_consoles_and_watchers_follow_a_migration_and_its_rollback(
    sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "cluster", brokers=2)
    with running(spec) as cluster, ExitStack() as stack:
        cluster.client.create(TOPIC, assignment=[[1, 2], [2, 1]])
        sandbox = cluster.sandbox
        seen = Observers(cluster, tmp_path, stack)
        seen.compare("before", "zookeeper")
        migrate(sandbox, skipping=["broker-2"])
        seen.compare("one broker prepared", "zookeeper")
        sandbox.inject_fault(FaultAction.RESTART, "broker-2")
        cluster.wait_for_log("controller-101", "to DUAL_WRITE")
        seen.compare("dual write", "migrating", is_hidden=True)
        roll_back_migration(sandbox)
        seen.compare("rolled back", "zookeeper", is_hidden=True)
        sandbox.inject_fault(FaultAction.RESTART, "broker-1")
        seen.compare("migration disabled", "zookeeper")
        migrate(sandbox)
        seen.compare("dual write again", "migrating", is_hidden=True)
        sandbox.inject_fault(FaultAction.STOP, "broker-2")
        seen.compare("broker stopped", "migrating", is_hidden=True)
        migrate_broker(sandbox, "broker-2")
        seen.compare("mixed", "migrating")
        migrate_broker(sandbox, "broker-1")
        seen.compare("all brokers moved", "kraft")
        finalize_migration(sandbox)
        seen.compare("finalized", "kraft")
    assert not seen.mismatches, "\n".join(seen.mismatches)
