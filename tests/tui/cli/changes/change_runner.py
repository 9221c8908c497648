"""Runs change commands against a simulated cluster."""

import shlex
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.root import command_line
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.network.non_kafka_servers import closed_port


def executor_for(kafka: SimulatedCluster, target: ConnectionConfig, directory: Path) -> ChangeExecutor:
    paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
    return ChangeExecutor(kafka.admin, target, paths=paths, patience=WaitPolicy(0.02, 0.005))


def run(line: str) -> object:
    with pytest.raises(SystemExit) as exited:
        command_line().main([*shlex.split(line), "-b", closed_port()], standalone_mode=False)
    return exited.value.code
