"""Runs `ktui sandbox` without a subcommand, where the cluster lives as long as its console.

The console runs in a child process, so this process can stop the cluster however the console exits, even if its
terminal is lost. If this process dies, the sandbox's guardian stops the cluster.
"""

import contextlib
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from types import FrameType
from typing import Final

from ktui.adapters.common.relaunch import module_command
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxStatus
from ktui.adapters.sandbox.traffic import Traffic
from ktui.tui.cli.exits import SignalError
from ktui.tui.cli.sandbox.choice import SandboxOptions, build_sandbox_spec
from ktui.tui.cli.sandbox.prompts import offer_to_stop_orphan, print_progress, write_traffic
lazy from ktui.tui.cli.console import open_console
lazy from ktui.tui.cli.log import start_log
lazy from ktui.tui.cli.status.command import print_status

_TERMINATING_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
_CHILD_GRACE_S: Final = 3.0
_PARENT_POLL_S: Final = 0.5


def run_console_on_sandbox(options: SandboxOptions) -> int:
    """Start the sandbox, run the console on it, and stop the sandbox afterwards unless it was already running.

    Returns the console's exit code, or 128 plus the number of the signal that interrupted this process.
    """
    sandbox = Sandbox(build_sandbox_spec(options), print_progress, is_guarded=True)
    offer_to_stop_orphan(sandbox)
    was_running = sandbox.status().is_running
    was_interrupted = False
    try:
        with _raise_on_signals():
            status = sandbox.up()
            wants_traffic = options.traffic is not False
            return (
                _run_console_process(status, wants_traffic)
                if _is_terminal()
                else _print_cluster_status(status, wants_traffic)
            )
    except SignalError as interrupted:
        was_interrupted = True
        return interrupted.code
    finally:
        if not was_running:
            with _signal_handlers(signal.SIG_IGN):
                sandbox.down(at_once=was_interrupted)


def _is_terminal() -> bool:
    """Return whether both standard input and standard error are terminals."""
    return os.isatty(0) and os.isatty(2)


def _print_cluster_status(status: SandboxStatus, wants_traffic: bool) -> int:
    """Produce sample records if requested, print the sandbox's `ktui status` and return its exit code."""
    if wants_traffic:
        write_traffic(status)
    return print_status(
        bootstrap_servers=status.bootstrap_servers,
        bootstrap_controllers=status.bootstrap_controllers,
        zookeeper=status.zookeeper,
        kafka_connect=status.kafka_connect,
    )


def _run_console_process(status: SandboxStatus, wants_traffic: bool) -> int:
    """Run the console in a child process, with sample traffic if requested, and return its exit code."""
    traffic = Traffic(status.bootstrap_servers, status.broker_count)
    if wants_traffic:
        traffic.start()
    addresses = (
        status.bootstrap_servers,
        status.bootstrap_controllers or "",
        status.zookeeper or "",
        status.kafka_connect or "",
        status.broker_metrics,
    )
    child = subprocess.Popen(module_command(__name__, *addresses))
    try:
        code = child.wait()
        return code if code >= 0 else 128 - code
    except SignalError as interrupted:
        child.send_signal(signal.SIGHUP if interrupted.code == 128 + signal.SIGHUP else signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            child.wait(_CHILD_GRACE_S)
        raise
    finally:
        if child.poll() is None:
            child.kill()
            child.wait()
        traffic.stop()


def _raise_on_signals() -> AbstractContextManager[None]:
    """Return a context manager in which SIGINT, SIGTERM and SIGHUP raise `SignalError`."""

    def interrupt(number: int, _: FrameType | None) -> None:
        raise SignalError(number)

    return _signal_handlers(interrupt)


@contextlib.contextmanager
def _signal_handlers(handler: Callable[[int, FrameType | None], None] | signal.Handlers) -> Iterator[None]:
    """Install the handler for SIGINT, SIGTERM and SIGHUP inside the block, and restore the previous handlers
    afterwards.
    """
    previous = {number: signal.signal(number, handler) for number in _TERMINATING_SIGNALS}
    try:
        yield
    finally:
        for number, previous_handler in previous.items():
            signal.signal(number, previous_handler)


def _exit_with_parent() -> None:
    """Wait until the parent process exits, then terminate this one.

    An orphaned console would compete with the shell for keyboard input.
    """
    parent = os.getppid()
    while os.getppid() == parent:
        time.sleep(_PARENT_POLL_S)
    os.kill(os.getpid(), signal.SIGTERM)


def _main(
    bootstrap_servers: str,
    bootstrap_controllers: str,
    zookeeper: str,
    kafka_connect: str,
    broker_metrics: str,
) -> int:
    """Run the console on the sandbox's addresses. This is the entry point of the child process."""
    threading.Thread(target=_exit_with_parent, name="parent-watch", daemon=True).start()
    start_log(None)
    return open_console(
        bootstrap_servers=bootstrap_servers,
        bootstrap_controllers=bootstrap_controllers or None,
        zookeeper=zookeeper or None,
        kafka_connect=kafka_connect or None,
        broker_metrics=broker_metrics,
    )


if __name__ == "__main__":
    sys.exit(_main(*sys.argv[1:]))
