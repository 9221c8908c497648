"""Starting servers, waiting until they are ready and stopping them, with the handling of failures along the way."""

import shutil
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from ktui.adapters.common.backoff import Attempts
from ktui.adapters.sandbox.artifacts.class_archives import cache_recorded_archive, is_recording
from ktui.adapters.sandbox.errors import NodeFailedError
from ktui.adapters.sandbox.launch import Runtime, server_command, server_environment
from ktui.adapters.sandbox.layout import log_file, node_temp_dir
from ktui.adapters.sandbox.nodes import faults, processes
from ktui.adapters.sandbox.nodes.log_excerpts import error_excerpt, log_size, read_log_tail
from ktui.adapters.sandbox.nodes.processes import ProcessState
from ktui.adapters.sandbox.nodes.readiness import (
    brokers_known_to,
    is_listening,
    is_worker_ready,
    is_zookeeper_ready,
)
from ktui.adapters.sandbox.spec import HOST, Role
from ktui.adapters.sandbox.state import Node

Progress = Callable[[str], None]

START_TIMEOUT_S: Final = 120.0
_STOP_GRACE_S: Final = 15.0
_CONTROLLERS_GRACE_S: Final = 1.5
_COMBINED_GRACE_S: Final = 3.0
_ARCHIVE_GRACE_S: Final = 60.0
_POLL_INTERVAL_S: Final = 0.05
_PREVIOUS_SESSION: Final = "NodeExistsException"
"""The log message of a broker that found its own previous ZooKeeper session, which lasts until its timeout."""
_TRANSIENT_ERRORS: Final = (
    "waiting for the controller to acknowledge that we are caught up",
    "which is inconsistent with current leader",
)
"""The log messages of startup failures that a retry fixes.

The node was stuck on a controller that had lost an election, or came back with an empty disk while the other
voters still took it for the leader.
"""
_STOP_ORDER: Final = (Role.CONNECT, Role.BROKER, Role.CONTROLLER, Role.ZOOKEEPER)
"""The order of shutdown. Workers commit offsets to brokers, brokers notify a controller, and ZooKeeper-mode
controllers need ZooKeeper.
"""


@dataclass(slots=True)
class StartedServer:
    """A server that has been launched. Its output starts at the byte offset `log_start` of its log file."""

    node: Node
    log_start: int
    retries: int = 2


def start(runtime: Runtime, data_dir: Path, node: Node) -> StartedServer:
    """Launch the server of a node that has no process, without waiting until it is ready."""
    log = log_file(data_dir, node)
    temporary = node_temp_dir(data_dir, node)
    log.parent.mkdir(parents=True, exist_ok=True)
    shutil.rmtree(temporary, ignore_errors=True)
    temporary.mkdir(parents=True)
    log_start = log_size(log)
    command = server_command(runtime, data_dir, node, may_record=node.is_first)
    process = processes.spawn(command, log, server_environment())
    return StartedServer(replace(node, process=process, is_wanted=True), log_start)


def track_running(data_dir: Path, node: Node) -> StartedServer:
    """Return a handle for waiting on a server that is already running."""
    return StartedServer(node, log_size(log_file(data_dir, node)))


def wait_until_serving(
    started: Sequence[StartedServer],
    brokers: Collection[int],
    *,
    data_dir: Path,
    progress: Progress,
    start_again: Callable[[StartedServer], StartedServer],
    lacks_quorum: bool = False,
) -> None:
    """Wait until every server is ready, and every broker among them knows all of `brokers`.

    With `lacks_quorum`, no broker can get ready, so only the controller of a combined node is awaited.
    Raises `NodeFailedError` if a server exits or is not ready in time.
    """
    waiting = list(started)
    for _ in Attempts(START_TIMEOUT_S, _POLL_INTERVAL_S):
        for server in tuple(waiting):
            if _is_ready(server.node, brokers):
                waiting.remove(server)
                progress(f"{server.node.name} is listening on {HOST}:{server.node.port}")
            elif lacks_quorum and (port := server.node.controller_port) and is_listening(port):
                waiting.remove(server)
                progress(f"{server.node.name} is waiting for a quorum; restart the other nodes too")
            elif processes.process_state(server.node.process) is ProcessState.GONE:
                waiting[waiting.index(server)] = _restart_or_raise(server, data_dir, start_again)
        if not waiting:
            return
    late = waiting[0]
    excerpt = error_excerpt(log_file(data_dir, late.node), late.log_start)
    raise NodeFailedError(late.node.name, f"is still not ready after {START_TIMEOUT_S:.0f} s", quote=excerpt)


def stop_all(data_dir: Path, nodes: Sequence[Node], progress: Progress) -> None:
    """Stop the nodes' servers in dependency order.

    Controllers that have lost their majority would wait seconds for it in vain, so they get a short grace
    period. Their log is designed to survive a kill.
    """
    if any(node.process and is_recording(node_temp_dir(data_dir, node)) for node in nodes):
        progress("caching Java classes (first run only), so that later starts take half the time")
    for role in _STOP_ORDER:
        grace_s = _CONTROLLERS_GRACE_S if role is Role.CONTROLLER else _STOP_GRACE_S
        dedicated = [node for node in nodes if node.role is role and not node.controller_port]
        stop_together(data_dir, dedicated, grace_s)
    # A broker's controlled shutdown needs the quorum, which only the first combined node is sure to have.
    combined = [node for node in nodes if node.controller_port]
    stop_together(data_dir, combined[:1])
    stop_together(data_dir, combined[1:], _COMBINED_GRACE_S)


def stop_together(data_dir: Path, nodes: Sequence[Node], grace_s: float = _STOP_GRACE_S) -> None:
    """Send SIGTERM to all nodes at once, then wait for each. Kill servers that are suspended or exceed the
    grace period.
    """
    running = [(node, node.process) for node in nodes if node.process]
    for node, process in running:
        faults.end_slowness(node)
        if processes.process_state(process) is ProcessState.SUSPENDED:
            processes.kill(process)
        else:
            processes.send_signal(process, processes.TERMINATE)
    signalled_at = time.monotonic()
    for node, process in running:
        temporary = node_temp_dir(data_dir, node)
        node_grace_s = _ARCHIVE_GRACE_S if is_recording(temporary) else grace_s
        if processes.wait_until_gone(process, max(0.0, signalled_at + node_grace_s - time.monotonic())):
            cache_recorded_archive(temporary)
        else:
            processes.kill(process)


def _is_ready(node: Node, brokers: Collection[int]) -> bool:
    """Return whether a node responds to its role's readiness probe. A broker must also know all of `brokers`."""
    match node.role:
        case Role.BROKER:
            return brokers_known_to(node.port).issuperset({node.id, *brokers})
        case Role.CONTROLLER:
            return is_listening(node.port)
        case Role.ZOOKEEPER:
            return is_zookeeper_ready(node.port)
        case Role.CONNECT:
            return is_worker_ready(node.port)


def _restart_or_raise(
    server: StartedServer, data_dir: Path, start_again: Callable[[StartedServer], StartedServer]
) -> StartedServer:
    """Restart a server that exited with a transient error. Otherwise raise `NodeFailedError` with a log excerpt."""
    log = log_file(data_dir, server.node)
    output = read_log_tail(log, server.log_start)
    if _PREVIOUS_SESSION in output:
        return replace(start_again(server), retries=server.retries)
    if server.retries and any(message in output for message in _TRANSIENT_ERRORS):
        return replace(start_again(server), retries=server.retries - 1)
    is_port_taken = "Address already in use" in output or "BindException" in output
    raise NodeFailedError(
        server.node.name,
        "exited during startup",
        quote=error_excerpt(log, server.log_start),
        is_port_taken=is_port_taken,
    )
