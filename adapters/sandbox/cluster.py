"""Starts and stops a sandbox cluster, injects failures, and reports its status.

A sandbox can be controlled by the process that started it, or later by another one. Its status comes from
checking the processes that its state file names.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from itertools import cycle
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.state_directory import (
    make_private_directory,
)
from ktui.adapters.sandbox import servers
from ktui.adapters.sandbox.artifacts.downloads import class_path
from ktui.adapters.sandbox.artifacts.java import find_java
from ktui.adapters.sandbox.connect.sample_connectors import create_sample_connectors
from ktui.adapters.sandbox.connect.worker_properties import RELEASE as CONNECT_RELEASE
from ktui.adapters.sandbox.errors import NodeFailedError, SandboxError
from ktui.adapters.sandbox.launch import Runtime
from ktui.adapters.sandbox.layout import (
    LOCK_FILE,
    check_new,
    check_spec,
    controller_servers,
    is_quorum_dynamic,
    kafka_nodes,
    new_id,
    new_state,
    ports_needed,
    remove_sandbox,
    role_addresses,
    with_node_version,
    with_workers,
)
from ktui.adapters.sandbox.locked_jars import release_name
from ktui.adapters.sandbox.metrics_agents import AGENT_RELEASES, metrics_url
from ktui.adapters.sandbox.nodes import faults, processes
from ktui.adapters.sandbox.nodes.guardian import GuardianPipe
from ktui.adapters.sandbox.nodes.lock_files import locked
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.nodes.processes import ProcessState
from ktui.adapters.sandbox.properties import check_properties
from ktui.adapters.sandbox.releases import VERSIONS, exact_version
from ktui.adapters.sandbox.security.scram import create_scram_users
from ktui.adapters.sandbox.security.secured_files import (
    connection_methods,
    ensure_security_files,
    read_passwords,
)
from ktui.adapters.sandbox.servers import StartedServer
from ktui.adapters.sandbox.spec import (
    HOST,
    FaultAction,
    NodeState,
    NodeStatus,
    Role,
    SandboxMode,
    SandboxSpec,
    SandboxStatus,
)
from ktui.adapters.sandbox.state import Node, SandboxState, load_state, save_state
from ktui.adapters.sandbox.storage import (
    empty_storage,
    format_storage,
    write_configs,
)

Progress = Callable[[str], None]

_MAX_PORT_ATTEMPTS: Final = 3
_PROPERTY_FIELDS: Final = ("properties", "broker_properties", "controller_properties")


class Sandbox:
    """A local Kafka cluster, identified by its data directory.

    All methods block, and changes are serialized across processes.
    """

    def __init__(
        self, spec: SandboxSpec, progress: Progress = lambda _: None, *, is_guarded: bool = False
    ) -> None:
        """Create a handle. With `is_guarded`, the servers that this process starts stop when it exits, for any
        reason.
        """
        self._spec = replace(spec, data_dir=spec.data_dir.expanduser().resolve())
        self._data_dir = self._spec.data_dir
        self._progress = progress
        self._is_guarded = is_guarded
        self._guard: GuardianPipe | None = None

    @classmethod
    def at(cls, data_dir: Path, progress: Progress = lambda _: None) -> Sandbox:
        """Return the existing sandbox in `data_dir`. Raises SandboxError if there is none."""
        directory = data_dir.expanduser().resolve()
        state = load_state(directory)
        if state is None:
            raise SandboxError(f"there is no sandbox in {directory}; create one with `ktui sandbox up`")
        return cls(state.spec(directory), progress)

    @property
    def bootstrap_servers(self) -> str:
        """Return the broker addresses as `host:port,host:port`."""
        return self.status().bootstrap_servers

    @property
    def bootstrap_controllers(self) -> str | None:
        """Return the KRaft controller addresses, or None for a ZooKeeper cluster."""
        return self.status().bootstrap_controllers

    @property
    def zookeeper(self) -> str | None:
        """Return the ZooKeeper server addresses, or None for a KRaft cluster."""
        return self.status().zookeeper

    def status(self) -> SandboxStatus:
        """Return the current status. It has no nodes if the sandbox was never started."""
        return inspect_sandbox(self._data_dir, self._spec.mode, load_state(self._data_dir))

    def up(self) -> SandboxStatus:
        """Start stopped nodes, resume hung nodes, and wait until every broker is ready."""
        check_spec(self._spec)
        check_properties(
            {**self._spec.properties, **self._spec.broker_properties, **self._spec.controller_properties}
        )
        with self._lock():
            state = self._add_missing_workers(self._reconcile_state(load_state(self._data_dir)))
            state = state and self._with_metrics(state)
            before = self.status()
            if before.is_fully_running and not before.is_orphaned:
                return replace(before, was_running=True)
            self._kill_stray_servers(state)
            if state is None or not before.is_running:
                self._guard = self._ensure_guardian()
            return self._start_cluster(state, is_first_owner=not before.is_running or before.is_orphaned)

    def down(self, *, deletes_data: bool = False, at_once: bool = False) -> None:
        """Stop all servers of the sandbox, if there is one.

        `at_once` kills them instead of shutting them down cleanly. `deletes_data` also removes the sandbox's
        files.
        """
        if not self._data_dir.exists():
            return
        with self._lock():
            state = load_state(self._data_dir)
            if state is not None:
                self._stop_all_nodes(state, at_once=at_once)
                nodes = tuple(replace(node, process=None, is_wanted=False) for node in state.nodes)
                save_state(self._data_dir, replace(state, nodes=nodes, owner=None))
            self._kill_stray_servers(None)
            if deletes_data and state is not None:
                remove_sandbox(self._data_dir)
        if self._guard is not None:
            self._guard.close()
            self._guard = None

    def inject_fault(self, action: FaultAction, name: str) -> SandboxStatus:
        """Apply a fault or a recovery action to the named node, and return the status once that is done."""
        if action is FaultAction.REPLACE_DISK:
            self.replace_disk(name)
        with self._lock():
            node = faults.find_node(self._require_state(), name)
            match action:
                case FaultAction.KILL:
                    faults.kill(node)
                case FaultAction.HANG:
                    faults.hang(node)
                case FaultAction.SLOW:
                    self._save_node(replace(node, staller=faults.slow(node)))
                case FaultAction.RESUME:
                    faults.resume(node)
                case FaultAction.STOP:
                    self._stop_node(node)
                case FaultAction.RESTART | FaultAction.REPLACE_DISK:
                    self._restart_node(node.name)
            return self.status()

    def replace_disk(self, name: str, *, changes_port: bool = False) -> None:
        """Kill a broker or controller and give it an empty disk, which in KRaft mode has a new directory ID.

        The node stays down until it is restarted. With `changes_port`, a broker also gets a new address.
        """
        with self._lock():
            state = self._require_state()
            node = faults.find_node(state, name)
            if node not in kafka_nodes(state):
                raise SandboxError(f"{name} is not a broker or controller")
            if changes_port and node.role is not Role.BROKER:
                raise SandboxError(
                    f"{name} cannot change its port, because the other nodes have it in their config"
                )
            if list(state.voters) == [node] and is_quorum_dynamic(state):
                raise SandboxError(
                    f"{name} has the only copy of the metadata, so it cannot start with an empty disk; use a sandbox "
                    "with --controllers 3"
                )
            faults.kill(node)
            port = claim_ports(self._data_dir, 1, keeps=True)[0] if changes_port else node.port
            node = replace(node, port=port, directory_id=new_id() if state.uses_kraft(node) else "")
            self._save_node(node)
            empty_storage(self._data_dir, state, node)

    def upgrade(self, version: str, names: Sequence[str] = ()) -> SandboxStatus:
        """Restart the named nodes, or else all controllers and brokers, one at a time on another Kafka version.

        The data and the feature levels are kept. An older version rolls the nodes back.
        """
        version = exact_version(version)
        with self._lock():
            state = self._require_state()
            if state.mode not in VERSIONS[version]:
                raise SandboxError(f"Kafka {version} cannot run a sandbox in {state.mode} mode")
            nodes = [faults.find_node(state, name) for name in names] or kafka_nodes(state)
            for node in nodes:
                if node not in kafka_nodes(state):
                    raise SandboxError(f"{node.name} is not a broker or controller")
            # A failed download must not leave a node stopped.
            class_path(release_name(version), self._progress)
            for node in nodes:
                state = self._require_state()
                save_state(
                    self._data_dir, with_node_version(state, faults.find_node(state, node.name), version)
                )
                self._restart_node(node.name)
            return self.status()

    def _require_state(self) -> SandboxState:
        """Return the saved state. Raises SandboxError if there is none."""
        state = load_state(self._data_dir)
        if state is None:
            raise SandboxError(f"there is no sandbox in {self._data_dir}")
        return state

    def _restart_node(self, name: str) -> None:
        """Shut down a node if it is running, and start it as the state file now describes it."""
        node = faults.find_node(self._require_state(), name)
        self._stop_node(node)
        self._start_nodes((node,), brokers=())

    @contextmanager
    def _lock(self) -> Iterator[None]:
        """Hold the cross-process lock on the data directory, creating the directory if necessary."""
        make_private_directory(self._data_dir)
        with locked(
            self._data_dir / LOCK_FILE,
            on_wait=lambda: self._progress(f"waiting for another process that is using {self._data_dir}"),
        ):
            yield

    def _reconcile_state(self, state: SandboxState | None) -> SandboxState | None:
        """Return the saved state with the requested properties, or None for a new sandbox.

        Raises SandboxError if the requested spec conflicts with the contents of the data directory.
        """
        if state is None:
            check_new(self._data_dir)
            return None
        existing = state.spec(self._data_dir)
        requested = replace(
            self._spec,
            controllers=self._spec.coordinators,
            kafka_version=exact_version(self._spec.kafka_version or state.kafka_version),
            release_version=self._spec.release_version or state.release_version,
            metrics_agents=(),
        )
        properties: dict[str, Any] = {name: dict(getattr(requested, name)) for name in _PROPERTY_FIELDS}
        if replace(existing, connect_workers=requested.connect_workers, **properties) != requested:
            raise SandboxError(
                f"{self._data_dir} already has a {existing.mode} sandbox (Kafka {state.kafka_version}, "
                f"{existing.brokers} brokers, {existing.coordinators} {_coordinator_label(existing)}, security "
                f"{existing.security.value.lower()}); use another --data-dir, or remove it with `ktui sandbox "
                "down --delete`"
            )
        if replace(state, **properties) == state:
            return state
        if self.status().is_running:
            raise SandboxError(
                f"the sandbox in {self._data_dir} is running with different properties; stop it first with "
                "`ktui sandbox down`"
            )
        return replace(state, **properties)

    def _add_missing_workers(self, state: SandboxState | None) -> SandboxState | None:
        """Add any missing Connect workers to the state, save it and return it."""
        if state is None:
            return None
        missing = self._spec.connect_workers - len(state.nodes_with_role(Role.CONNECT))
        if missing > 0:
            state = with_workers(state, claim_ports(self._data_dir, missing, keeps=True))
            save_state(self._data_dir, state)
        return state

    def _with_metrics(self, state: SandboxState) -> SandboxState:
        """Return the state with the requested metrics agents. Raises SandboxError if a running broker lacks its own."""
        for node, agent in zip(state.nodes_with_role(Role.BROKER), cycle(self._spec.metrics_agents)):
            if node.metrics_agent is agent:
                continue
            if faults.node_process_state(node) is not ProcessState.GONE:
                raise SandboxError(
                    f"{node.name} is running without {agent}; stop the sandbox first with `ktui sandbox down`"
                )
            port = node.metrics_port or claim_ports(self._data_dir, 1, keeps=True)[0]
            state = state.with_node(replace(node, metrics_agent=agent, metrics_port=port))
        return state

    def _kill_stray_servers(self, state: SandboxState | None) -> None:
        """Kill the servers that were started for this data directory but are not listed in `state`."""
        known = {node.process for node in state.nodes} if state else set()
        for process in processes.servers_by_data_dir().get(self._data_dir, ()):
            if process not in known:
                processes.kill(process)

    def _ensure_guardian(self) -> GuardianPipe | None:
        """Return the guardian that stops the servers when this process exits, starting it if necessary.

        Return None if the sandbox is not guarded.
        """
        if not self._is_guarded or self._guard is not None:
            return self._guard
        owner = processes.identify(os.getpid())
        return GuardianPipe(self._data_dir, owner) if owner else None

    def _start_cluster(self, state: SandboxState | None, *, is_first_owner: bool) -> SandboxStatus:
        """Start all nodes, create the users and connectors, and return the status.

        A new sandbox retries with other ports if one is already in use.
        """
        is_new = state is None or not state.is_formatted
        for attempt in range(_MAX_PORT_ATTEMPTS):
            if state is None:
                state = new_state(self._spec, claim_ports(self._data_dir, ports_needed(self._spec)))
                save_state(self._data_dir, state)  # Ports stay reserved only for a sandbox with a state file.
                state = self._with_metrics(state)
            if is_first_owner:
                state = replace(state, owner=self._guard.owner if self._guard else None)
            save_state(self._data_dir, state)
            try:
                started = self._start_nodes(
                    state.nodes, brokers=[node.id for node in state.nodes_with_role(Role.BROKER)]
                )
                break
            except NodeFailedError as error:
                if not (is_new and error.is_port_taken and attempt + 1 < _MAX_PORT_ATTEMPTS):
                    raise
                self._progress(f"{error.name} failed: port already in use; trying other ports")
                state = None
        self._provision(started)
        return self.status()

    def _provision(self, started: Sequence[Node]) -> None:
        """Create the sandbox's users and connectors, if it has any. Users are recreated on every start.

        If that fails, kill the `started` nodes and raise SandboxError.
        """
        state = load_state(self._data_dir)
        if state is None:
            return
        try:
            if passwords := read_passwords(self._data_dir, state):
                create_scram_users([node.port for node in state.nodes_with_role(Role.BROKER)], passwords)
            create_sample_connectors(self._data_dir, state)
        except SandboxError:
            self._roll_back_start(started)
            raise

    def _start_nodes(self, nodes: Sequence[Node], *, brokers: Sequence[int]) -> Sequence[Node]:
        """Start or resume `nodes`, wait until they are ready, and return those that had to be started.

        On failure, the newly started nodes are killed.
        """
        runtime = self._prepare_runtime()
        started: list[Node] = []

        def start(node: Node) -> StartedServer:
            """Start a node's server and save its process in the state file."""
            server = servers.start(self._runtime_for(node, runtime), self._data_dir, node)
            started.append(server.node)
            self._save_node(server.node)
            return server

        def ensure_running(node: Node) -> StartedServer:
            """Start the node if it has no process, or resume it if it is suspended or slow."""
            faults.end_slowness(node)
            match faults.node_process_state(node):
                case ProcessState.GONE:
                    return start(node)
                case ProcessState.SUSPENDED:
                    faults.resume(node)
            return servers.track_running(self._data_dir, node)

        try:
            for stage in _startup_stages(nodes):
                servers.wait_until_serving(
                    [ensure_running(node) for node in stage],
                    brokers,
                    data_dir=self._data_dir,
                    progress=self._progress,
                    start_again=lambda server: start(server.node),
                    lacks_quorum=_lacks_quorum(self._require_state(), nodes),
                )
        except BaseException:
            self._roll_back_start(started)
            raise
        return started

    def _roll_back_start(self, started: Sequence[Node]) -> None:
        """Kill the nodes that were just started, and mark them as stopped in the state file."""
        for node in started:
            faults.kill(node)
            self._save_node(replace(node, is_wanted=False))

    def _stop_all_nodes(self, state: SandboxState, *, at_once: bool) -> None:
        """Shut down all nodes cleanly, or kill them if `at_once` is set."""
        if at_once:
            for node in state.nodes:
                faults.kill(node)
        elif self.status().is_running:
            self._progress("stopping the servers")
            servers.stop_all(self._data_dir, state.nodes, self._progress)

    def _stop_node(self, node: Node) -> None:
        """Shut down one node, and mark it as stopped in the state file."""
        servers.stop_together(self._data_dir, (node,))
        self._save_node(replace(node, is_wanted=False))

    def _prepare_runtime(self) -> Runtime:
        """Find Java, fetch the jars, write the config files and format the storage, reusing what already exists."""
        state = load_state(self._data_dir)
        if state is None:
            raise SandboxError(f"the state file in {self._data_dir} was removed")
        release = release_name(state.kafka_version)
        runtime = Runtime(find_java(), state.mode, class_path(release, self._progress))
        if state.nodes_with_role(Role.CONNECT):
            runtime = replace(runtime, connect_jars=class_path(CONNECT_RELEASE, self._progress))
        ensure_security_files(self._data_dir, state)
        write_configs(self._data_dir, state)
        if not state.is_formatted:
            self._progress(f"starting {release}: {', '.join(node.name for node in state.nodes)}")
            format_storage(runtime, self._data_dir, state)
            save_state(self._data_dir, replace(state, is_formatted=True))
        return runtime

    def _runtime_for(self, node: Node, runtime: Runtime) -> Runtime:
        """Return the runtime with the jars of the node's metrics agent and own Kafka version, if it has them."""
        if node.metrics_agent is not None:
            runtime = replace(
                runtime, metrics_jars=class_path(AGENT_RELEASES[node.metrics_agent], self._progress)
            )
        if node.kafka_version is None:
            return runtime
        return replace(runtime, class_path=class_path(release_name(node.kafka_version), self._progress))

    def _save_node(self, node: Node) -> None:
        """Update one node in the state file."""
        state = load_state(self._data_dir)
        if state is not None:
            save_state(self._data_dir, state.with_node(node))


def _startup_stages(nodes: Sequence[Node]) -> list[list[Node]]:
    """Group nodes into stages that start together: controllers, then brokers and ZooKeeper, then Kafka Connect.

    A broker that starts during the first controller elections may get stuck on a former leader. Brokers do wait
    for a ZooKeeper server that is still starting, so those start together.
    """
    first = (Role.CONTROLLER,)
    last = (Role.CONNECT,)
    between = tuple(role for role in Role if role not in (*first, *last))
    stages = ([node for node in nodes if node.role in roles] for roles in (first, between, last))
    return [stage for stage in stages if stage]


def _lacks_quorum(state: SandboxState, starting: Sequence[Node]) -> bool:
    """Return whether the KRaft controllers have no majority, even with the nodes that are starting."""
    names = {node.name for node in starting}
    working = (NodeState.RUNNING, NodeState.SLOW)
    votes = sum(node.name in names or _inspect_node(node).state in working for node in state.voters)
    return 2 * votes <= len(state.voters)


def _coordinator_label(spec: SandboxSpec) -> str:
    """Return the plural noun for the spec's metadata nodes, such as "controllers" or "ZooKeeper servers"."""
    if spec.is_combined:
        return "combined controllers"
    return "controllers" if spec.mode == "kraft" else "ZooKeeper servers"


def running_sandboxes() -> tuple[Path, ...]:
    """Return the data directories of all of this user's running sandboxes, including forgotten ones."""
    return tuple(sorted(processes.servers_by_data_dir()))


def inspect_sandbox(data_dir: Path, mode: SandboxMode, state: SandboxState | None) -> SandboxStatus:
    """Check every process in `state` and return the sandbox's status. `mode` is used only if `state` is None."""
    if state is None:
        return SandboxStatus(
            mode=mode,
            data_dir=data_dir,
            nodes=(),
            bootstrap_servers="",
            bootstrap_controllers=None,
            zookeeper=None,
        )
    nodes = tuple(_inspect_node(node) for node in state.nodes)
    has_owner_exited = state.owner is not None and processes.process_state(state.owner) is ProcessState.GONE
    return SandboxStatus(
        mode=state.mode,
        data_dir=data_dir,
        nodes=nodes,
        bootstrap_servers=role_addresses(state, Role.BROKER),
        bootstrap_controllers=controller_servers(state) or None,
        zookeeper=role_addresses(state, Role.ZOOKEEPER) or None,
        ways=connection_methods(data_dir, state),
        kafka_connect=_worker_url(nodes),
        kafka_version=state.kafka_version,
        is_orphaned=has_owner_exited and any(node.pid is not None for node in nodes),
    )


def _worker_url(nodes: Sequence[NodeStatus]) -> str | None:
    """Return the URL of a Connect worker, preferably a running one, or None if there are no workers.

    Any worker can serve requests for the whole Connect cluster.
    """
    workers = [node for node in nodes if node.role is Role.CONNECT]
    chosen = next((node for node in workers if node.state is NodeState.RUNNING), next(iter(workers), None))
    return None if chosen is None else f"http://{chosen.host}:{chosen.port}"


def _inspect_node(node: Node) -> NodeStatus:
    """Check a node's process and return the node's status."""
    life = processes.process_state(node.process)
    return NodeStatus(
        name=node.name,
        role=node.role,
        id=node.id,
        host=HOST,
        port=node.port,
        pid=node.process.pid if node.process and life is not ProcessState.GONE else None,
        state=_node_state(node, life),
        controller_port=node.controller_port,
        metrics_url=metrics_url(node),
    )


def _node_state(node: Node, life: ProcessState) -> NodeState:
    """Map a process state to a node state. A node without a process counts as killed if it should be running."""
    if life is not ProcessState.GONE and faults.is_slow(node):
        return NodeState.SLOW
    match life:
        case ProcessState.RUNNING:
            return NodeState.RUNNING
        case ProcessState.SUSPENDED:
            return NodeState.HUNG
        case ProcessState.GONE:
            return NodeState.KILLED if node.is_wanted else NodeState.STOPPED
