"""A cluster of any size on one machine: a real controller, one real broker, and simulated brokers.

The simulated brokers hold the partitions. The controller does not check that a broker has data, and the real broker
serves all metadata.
"""

import os
import re
import shutil
import tempfile
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from types import TracebackType
from typing import Final, Self

from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.launch import Runtime, server_command, server_environment
from ktui.adapters.sandbox.layout import log_file, new_state, node_temp_dir, ports_needed
from ktui.adapters.sandbox.locked_jars import RELEASES
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.nodes.guardian import GuardianPipe
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.nodes.readiness import brokers_known_to, is_listening
from ktui.adapters.sandbox.spec import HOST, Role, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import Node, ProcessIdentity, save_state
from ktui.adapters.sandbox.storage import format_storage, write_configs
from tests.support.clusters.simulated_brokers import (
    UNREACHABLE_PORT,
    ControllerSocket,
    SimulatedBrokers,
    create_topics,
)

FIRST_SIMULATED_ID: Final = 1001
PARTITIONS_A_STEP: Final = 5_000
START_TIMEOUT_S: Final = 240.0
PROPERTIES: Final = {"broker.heartbeat.interval.ms": "1000"}
BASE_HEAP_MB: Final = 512
HEAP_KB_A_PARTITION: Final = 4
LOW_PRIORITY: Final = [nice, "-n", "15"] if (nice := shutil.which("nice")) else []
"""Production servers have their own CPUs, so these must not compete with the console."""


class BigCluster:
    """`topics` topics of `partitions_per_topic` partitions, on brokers of which only broker 1 is real."""

    def __init__(
        self,
        topics: int,
        partitions_per_topic: int,
        *,
        simulated_broker_count: int = 30,
        replication_factor: int = 3,
        session_timeout_s: float = 9.0,
        say: Callable[[str], None] = lambda _: None,
    ) -> None:
        self.topics = topics
        self.partitions = topics * partitions_per_topic
        self._partitions_per_topic = partitions_per_topic
        self._replication_factor = replication_factor
        self._ids = range(FIRST_SIMULATED_ID, FIRST_SIMULATED_ID + simulated_broker_count)
        self._say = say
        self._directory = Path(tempfile.mkdtemp(prefix="ktui-big-"))
        self._running: list[ProcessIdentity] = []
        self._guard: GuardianPipe | None = None
        self.made_up: SimulatedBrokers | None = None
        properties = {**PROPERTIES, "broker.session.timeout.ms": str(round(1000 * session_timeout_s))}
        spec = SandboxSpec(
            SandboxMode.KRAFT, self._directory, brokers=1, controllers=1, properties=properties
        )
        self._state = new_state(spec, claim_ports(self._directory, ports_needed(spec)))

    @property
    def bootstrap_servers(self) -> str:
        """The address of the real broker."""
        return f"{HOST}:{self._broker.port}"

    @property
    def bootstrap_controllers(self) -> str:
        """The address of the controller."""
        return f"{HOST}:{self._controller.port}"

    @property
    def topic_names(self) -> list[str]:
        """Return all topic names in order."""
        return [f"topic-{number:06}" for number in range(self.topics)]

    def __enter__(self) -> Self:
        try:
            self.up()
        except BaseException:
            self.down()
            raise
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.down()

    def up(self) -> None:
        """Start the controller and simulated brokers, create the topics, then start the real broker, which stays
        empty.
        """
        start = time.monotonic()
        runtime = Runtime(find_java(), SandboxMode.KRAFT, class_path(RELEASES[SandboxMode.KRAFT], self._say))
        self._state = replace(self._state, owner=processes.identify(os.getpid()))
        save_state(self._directory, self._state)
        if self._state.owner is not None:
            self._guard = GuardianPipe(self._directory, self._state.owner)
        write_configs(self._directory, self._state)
        format_storage(runtime, self._directory, self._state)
        self._start(runtime, self._controller, lambda: is_listening(self._controller.port))
        self._say(f"controller serves after {time.monotonic() - start:.1f} s")
        port = self._advertised_port()
        self.made_up = SimulatedBrokers(self._controller.port, self._state.cluster_id, self._ids, port)
        self._create_topics()
        self._say(f"{self.partitions:,} partitions after {time.monotonic() - start:.1f} s")
        self._start(runtime, self._broker, lambda: 1 in brokers_known_to(self._broker.port))
        self._say(f"broker serves after {time.monotonic() - start:.1f} s")

    def down(self) -> None:
        """Stop all nodes and remove the cluster's directory."""
        if self.made_up is not None:
            self.made_up.close()
        for process in reversed(self._running):
            processes.kill(process)
        if self._guard is not None:
            self._guard.close()
        shutil.rmtree(self._directory, ignore_errors=True)

    def create_topic(self, name: str, partitions: int) -> None:
        """Create a topic directly on the controller, because Metadata names simulated brokers as the controller."""
        connection = ControllerSocket(self._controller.port)
        create_topics(connection, [name], partitions, self._replication_factor)
        connection.close()

    def _advertised_port(self) -> int | Mapping[int, int]:
        """Return the port that all simulated brokers advertise, or each broker's own port."""
        return UNREACHABLE_PORT

    @property
    def _controller(self) -> Node:
        return self._state.nodes_with_role(Role.CONTROLLER)[0]

    @property
    def _broker(self) -> Node:
        return self._state.nodes_with_role(Role.BROKER)[0]

    def _create_topics(self) -> None:
        connection = ControllerSocket(self._controller.port, timeout_s=START_TIMEOUT_S)
        step = max(1, PARTITIONS_A_STEP // self._partitions_per_topic)
        names = self.topic_names
        for at in range(0, len(names), step):
            self._create_step(connection, names[at : at + step])
        connection.close()

    def _create_step(self, connection: ControllerSocket, names: list[str]) -> None:
        """Create a batch of topics. Retry if late heartbeats on a busy machine have briefly fenced all brokers."""
        until = time.monotonic() + START_TIMEOUT_S
        while True:
            try:
                create_topics(connection, names, self._partitions_per_topic, self._replication_factor)
            except RuntimeError as error:
                if "invalid_replication_factor" not in str(error) or time.monotonic() > until:
                    raise
                time.sleep(1)
            else:
                return

    def _start(self, runtime: Runtime, node: Node, is_serving: Callable[[], bool]) -> None:
        log = log_file(self._directory, node)
        for folder in (log.parent, node_temp_dir(self._directory, node)):
            folder.mkdir(parents=True, exist_ok=True)
        heap = f"-Xmx{BASE_HEAP_MB + self.partitions * HEAP_KB_A_PARTITION // 1024}m"
        command = [
            re.sub(r"^-Xmx\d+m$", heap, word) for word in server_command(runtime, self._directory, node)
        ]
        command = [*LOW_PRIORITY, *command]
        process = processes.spawn(command, log, server_environment())
        self._running.append(process)
        until = time.monotonic() + START_TIMEOUT_S
        while not is_serving():
            is_gone = processes.process_state(process) is processes.ProcessState.GONE
            if is_gone or time.monotonic() > until:
                tail = "\n".join(log.read_text(errors="replace").splitlines()[-20:])
                raise RuntimeError(f"{node.name} {'ended' if is_gone else 'does not serve'}:\n{tail}")
            time.sleep(0.1)
