"""Fixtures that run changes against a simulated cluster."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.plain_messages import WireMessage
from tests.support.clusters.simulated.cluster import SimulatedCluster

_decode = WireMessage.decode
_DECODED: dict[tuple[int, int, bytes], Any] = {}


@pytest.fixture(autouse=True)
def decoding_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Decode each response only once. Thousands of these tests get the same versions and configs."""

    def decode(message: WireMessage, version: int, data: bytes) -> Any:
        if (key := (id(message), version, bytes(data))) not in _DECODED:
            _DECODED[key] = _decode(message, version, data)
        return _DECODED[key]

    monkeypatch.setattr(WireMessage, "decode", decode)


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
