"""Fixtures that run changes against a simulated cluster."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.fixture
def cluster() -> SimulatedCluster:
    return SimulatedCluster()


@pytest.fixture
def paths(tmp_path: Path) -> ChangePaths:
    return ChangePaths(tmp_path / "state" / "audit.jsonl", tmp_path / "state" / "deleted-topics")


@pytest.fixture
def operator_of(cluster: SimulatedCluster, paths: ChangePaths) -> Callable[..., ChangeExecutor]:
    def make(target: ConnectionConfig | None = None) -> ChangeExecutor:
        return ChangeExecutor(
            cluster.admin, target or ConnectionConfig(), paths=paths, patience=WaitPolicy(0.3, 0.005)
        )

    return make
