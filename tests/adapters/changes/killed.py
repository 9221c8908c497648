"""A script that applies each kind of change in a child process, which kills itself at one step.

A step is the name of a method. The process dies just before calling it.
"""

import asyncio
import gc
import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import ChangeGuard
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from tests.adapters.changes.examples import EXAMPLES
from tests.support.clusters.simulated.cluster import SimulatedCluster


def die(*_: Any, **__: Any) -> Any:
    os.kill(os.getpid(), signal.SIGKILL)


def before_the_gate(cluster: SimulatedCluster) -> None:
    ChangeGuard.refusals = die  # type: ignore[method-assign]


def before_the_intent(cluster: SimulatedCluster) -> None:
    AuditLog.write_intent = die  # type: ignore[method-assign]


def while_the_intent_is_flushed(cluster: SimulatedCluster) -> None:
    def flush_or_die(handle: int) -> None:
        """Flush the file, or die at this step. The audit log is also opened for reading, unlike topic definitions."""
        try:
            os.pread(handle, 1, 0)
        except OSError:
            return
        die()

    os.fsync = flush_or_die  # type: ignore[assignment]


def before_it_is_sent(cluster: SimulatedCluster) -> None:
    for operation in OPERATIONS_BY_NAME.values():
        type(operation).apply = die  # type: ignore[method-assign]


def while_it_is_sent(cluster: SimulatedCluster) -> None:
    cluster.on_change = die


def before_the_result(cluster: SimulatedCluster) -> None:
    AuditLog.write_result = die  # type: ignore[method-assign]


STEPS: dict[str, Callable[[SimulatedCluster], None]] = {
    step.__name__: step
    for step in (
        before_the_gate,
        before_the_intent,
        while_the_intent_is_flushed,
        before_it_is_sent,
        while_it_is_sent,
        before_the_result,
    )
}


async def change(name: str, directory: Path, before_apply: Callable[[SimulatedCluster], None]) -> None:
    cluster = SimulatedCluster()
    example = EXAMPLES[name]
    example.prepare(cluster)
    paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
    operator = ChangeExecutor(
        cluster.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.02, 0.005)
    )
    plan = await operator.plan(example.change)
    before_apply(cluster)
    await operator.apply(plan, typed=plan.confirmation.expected)


def main(root: Path) -> None:
    """Run every kind of change with every step, each in its own child process and directory."""
    os.fsync = lambda descriptor: None  # A killed process loses nothing that it has written.
    for name in EXAMPLES:  # Otherwise each child would import the modules and build the codecs again.
        asyncio.run(change(name, root / "warm-up" / name, lambda cluster: None))
    gc.freeze()  # Otherwise a collection in a child copies all the memory that it shares with this process.
    for step in STEPS:
        for name in EXAMPLES:
            directory = root / step / name
            directory.mkdir(parents=True)
            child = os.fork()
            if child == 0:
                asyncio.run(change(name, directory, STEPS[step]))
                os._exit(0)
            _, status = os.waitpid(child, 0)
            (directory / "ended").write_text(str(os.waitstatus_to_exitcode(status)))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
