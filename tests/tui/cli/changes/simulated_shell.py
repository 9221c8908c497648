"""Runs whole command lines against a simulated cluster."""

import shlex
import sys
from collections.abc import Callable
from contextlib import asynccontextmanager
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.tui.cli import exits
from ktui.tui.cli.root import command_line
from tests.support.clusters.simulated.acls import CALLER
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.network.non_kafka_servers import closed_port
from tests.tui.builders import kraft

_CONNECTING_MODULES = (
    "changes.run_change", "changes.matching", "topics.creating", "topics.changing", "groups.changing",
    "partitions.changing", "partitions.balance", "dlq.send_back",
)  # fmt: skip


class Ended(NamedTuple):
    code: object
    out: str
    err: str

    @property
    def printed_command(self) -> str:
        return self.err.partition("To accept it, run:")[2].strip()


def shell_for(
    cluster: SimulatedCluster,
    directory: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> Callable[[str], Ended]:
    """Return a function that runs a line. The profiles `dev` and `prod` both lead to the cluster."""

    @asynccontextmanager
    async def open_cluster(target, **_):
        for name in ("admin", "client"):  # Each command has its own event loop.
            vars(cluster).pop(name, None)
        snapshot = kraft(map(cluster.topic, cluster.topics))
        executor = ChangeExecutor(
            cluster.admin,
            target,
            paths=ChangePaths(directory / "audit", directory / "deleted"),
            patience=WaitPolicy(2.0, 0.005),
            principal=CALLER,
            snapshot=lambda: snapshot,
        )
        yield SimpleNamespace(
            operator=executor,
            wait_until_reachable=AsyncMock(),
            snapshot=AsyncMock(return_value=snapshot),
            reads_configs_safely=AsyncMock(return_value=True),
        )

    for name in _CONNECTING_MODULES:
        monkeypatch.setattr(import_module(f"ktui.tui.cli.{name}"), "open_cluster", open_cluster)
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    config = directory / "config" / "ktui" / "config.toml"
    config.parent.mkdir(parents=True)
    port = closed_port().rpartition(":")[2]  # Another host name keeps the lock of prod from covering dev.
    config.write_text(
        f'[profiles.dev]\nbootstrap_servers = "{closed_port()}"\n'
        f'[profiles.prod]\nbootstrap_servers = "localhost:{port}"\nenvironment = "production"\n'
    )
    monkeypatch.setenv("XDG_CONFIG_HOME", str(directory / "config"))

    def run(line: str) -> Ended:
        with pytest.raises(SystemExit) as exited:
            command_line().main(shlex.split(line.removeprefix("ktui ")), standalone_mode=False)
        return Ended(exited.value.code, *capsys.readouterr())

    return run
