"""Fault injection for sandbox nodes, using signals."""

import signal
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.nodes.processes import ProcessState
from ktui.adapters.sandbox.nodes.staller import start_staller
from ktui.adapters.sandbox.state import Node, ProcessIdentity, SandboxState

_SIGNAL_TIMEOUT_S: Final = 5.0


def find_node(state: SandboxState, name: str) -> Node:
    """Return the node with this name. Raises SandboxError, listing the valid names, if there is none."""
    for node in state.nodes:
        if node.name == name:
            return node
    names = ", ".join(node.name for node in state.nodes)
    raise SandboxError(f"there is no node {name!r} in this sandbox; its nodes are {names}")


def node_process_state(node: Node) -> ProcessState:
    """Return whether the node's process is running, suspended or gone."""
    return processes.process_state(node.process)


def kill(node: Node) -> None:
    """Send SIGKILL to the node's process, if it has one, and wait until it has exited."""
    end_slowness(node)
    if node.process:
        processes.kill(node.process)


def hang(node: Node) -> None:
    """Suspend the node with SIGSTOP. Its connections stay open, but it stops responding."""
    process = _require_process(node)
    end_slowness(node)
    processes.send_signal(process, signal.SIGSTOP)
    processes.wait_until_suspended(process, _SIGNAL_TIMEOUT_S)


def resume(node: Node) -> None:
    """Resume a suspended or slow node with SIGCONT. A running node is not affected."""
    end_slowness(node)
    processes.send_signal(_require_process(node), signal.SIGCONT)


def slow(node: Node) -> ProcessIdentity:
    """Start suspending the node for short periods, and return the helper process that does so."""
    resume(node)
    process = _require_process(node)
    staller = start_staller(process)
    processes.wait_until_suspended(process, _SIGNAL_TIMEOUT_S)
    return staller


def is_slow(node: Node) -> bool:
    """Return whether the helper of a `slow` fault is running."""
    return processes.process_state(node.staller) is not ProcessState.GONE


def end_slowness(node: Node) -> None:
    """End the node's `slow` fault, if it has one, and leave the node running."""
    if node.staller and node.process and is_slow(node):
        processes.kill(node.staller)
        processes.send_signal(node.process, signal.SIGCONT)


def _require_process(node: Node) -> ProcessIdentity:
    """Return the node's process. Raises SandboxError if it has none."""
    if node.process is None or node_process_state(node) is ProcessState.GONE:
        raise SandboxError(f"{node.name} is not running; start it with the `restart` fault")
    return node.process
