"""A sandbox in a private network, in which the links among its nodes and ktui can be cut."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.errors import NodeFailedError
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.releases import resolve_version
from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import ProcessIdentity, load_state
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.factory import new_sandbox
from tests.support.network.firewall import GROUPS, Firewall, in_group, private_network, skip_reason
from tests.support.partitions import probes
from tests.support.partitions.faults import KTUI, Faults, broker_name
from tests.support.partitions.observer import Observer
from tests.support.partitions.truth import Placement, Truth
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.fork_server import Command, ForkServer

MODES: Final = [
    pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
]
POLL_S: Final = 0.7
_PROPERTIES: Final = {
    # Shorter than Kafka's, because a shard waits for them dozens of times.
    "broker.heartbeat.interval.ms": "1000",
    "broker.session.timeout.ms": "5000",
    "zookeeper.session.timeout.ms": "6000",
    "replica.lag.time.max.ms": "4000",
    # Shorter than Kafka's, which waits for 30 seconds on a link that drops packets.
    "request.timeout.ms": "5000",
    "controller.socket.timeout.ms": "5000",
    "replica.socket.timeout.ms": "5000",
    "socket.connection.setup.timeout.ms": "2000",
    "socket.connection.setup.timeout.max.ms": "2000",
    "initial.broker.registration.timeout.ms": "120000",
    "auto.leader.rebalance.enable": "false",
    # Kafka's default. A request that waits for ZooKeeper holds a thread, and many copies of ktui run at once.
    "num.io.threads": "8",
}


class Lab:
    """The cluster, its current faults, and the independent client that observes it."""

    def __init__(
        self, sandbox: Sandbox, firewall: Firewall, groups: Mapping[str, int], forks: ForkServer
    ) -> None:
        self.sandbox = sandbox
        self._firewall = firewall
        self._groups = groups
        self._forks = forks
        self.nodes = {node.name: node for node in load_state(sandbox.status().data_dir).nodes}
        self.observer = Observer(self.nodes)
        self.faults = Faults()

    def address(self, broker: int) -> str:
        return f"{HOST}:{self.nodes[broker_name(broker)].port}"

    def ktui(self, bootstrap: int, *words: str) -> Command:
        """Start a command behind the firewall."""
        return self._forks.start(*words, "-b", self.address(bootstrap))

    def create(self, topic: str, assignment: list[list[int]], min_isr: int = 1) -> None:
        """Create a topic while the cluster is healthy."""
        settings = {"min.insync.replicas": str(min_isr)}
        Librdkafka(self.sandbox.bootstrap_servers).create(topic, assignment=assignment, settings=settings)
        for index, replicas in enumerate(assignment):
            self.observer.placements[topic, index] = Placement(tuple(replicas), min_isr)

    def inject(self, faults: Faults) -> None:
        self.faults = faults
        self._firewall.cut(
            (self._groups[caller], port, block)
            for (caller, target), block in faults.links.items()
            if target != KTUI
            for port in (self.nodes[target].port, *self.nodes[target].peer_ports)
        )
        for name in faults.killed:
            self.sandbox.inject_fault(FaultAction.KILL, name)

    def observe(self) -> Truth:
        return self.observer.observe(self.faults)

    def settle(self, quiet_s: float = 0.0) -> Truth:
        """Wait until Kafka has reacted to the faults, and has then not changed for `quiet_s`."""
        return self.wait_for("Kafka has reacted", lambda truth: not any(truth.pending_reactions()), quiet_s)

    def heal(self, quiet_s: float = 0.0) -> Truth:
        """Undo all faults, and wait until the cluster is in sync and led by the preferred replicas."""
        self.faults = Faults()
        self._firewall.heal()
        try:
            self.sandbox.up()
        except NodeFailedError:  # Kafka 3.9 crashes if a broker's old session expires just as it registers.
            self.sandbox.up()
        try:
            return self.wait_for("Kafka has recovered", self._restore_leaders, quiet_s)
        except AssertionError:
            self.sandbox.down(
                at_once=True
            )  # The next call restarts it, so a stuck server fails only one test.
            raise

    def wait_for(self, what: str, condition: Callable[[Truth], bool], quiet_s: float = 0.0) -> Truth:
        previous = None
        since = 0.0
        deadline = time.monotonic() + SERVER_PATIENCE_S
        while (began := time.monotonic()) < deadline:
            if (truth := self.observe()) != previous:
                previous = truth
                since = began
            if condition(truth) and began - since >= quiet_s:
                return truth
            time.sleep(max(0.0, began + POLL_S - time.monotonic()))
        pending = list(truth.pending_reactions())
        raise AssertionError(f"not within {SERVER_PATIENCE_S} s: {what}\n{truth}\npending: {pending}")

    def _restore_leaders(self, truth: Truth) -> bool:
        """Elect the preferred leaders once the cluster is healthy, and return whether nothing was left to do."""
        if not truth.is_healthy():
            return False
        moved = [
            partition
            for partition, placement in truth.placements.items()
            if truth.current.partitions[partition].leader != placement.replicas[0]
        ]
        probes.elect_preferred_leaders(self.nodes[truth.controller].port, moved)
        return not moved


@contextmanager
def running_lab(mode: SandboxMode, directory: Path, quorum_size: int) -> Iterator[Lab]:
    """Run three brokers and their controllers or ZooKeeper servers, or skip the test if there is no firewall."""
    if reason := skip_reason():
        pytest.skip(reason)
    spec = SandboxSpec(mode, directory / "cluster", controllers=quorum_size, properties=_PROPERTIES)
    class_path(
        release_name(resolve_version(spec)), lambda _: None
    )  # The private network allows no downloads.
    groups = {KTUI: GROUPS[0]}
    spawn = processes.spawn

    def spawn_in_group(command: Sequence[str], log: Path, environment: Mapping[str, str]) -> ProcessIdentity:
        return spawn(in_group(groups.setdefault(log.stem, GROUPS[len(groups)]), command), log, environment)

    with ExitStack() as stack:
        firewall = stack.enter_context(private_network())
        stack.enter_context(pytest.MonkeyPatch.context()).setattr(processes, "spawn", spawn_in_group)
        forks = stack.enter_context(closing(ForkServer(directory, groups[KTUI])))
        sandbox = new_sandbox(spec, has_faults=True)
        stack.callback(sandbox.down, at_once=True)
        sandbox.up()
        yield Lab(sandbox, firewall, groups, forks)
