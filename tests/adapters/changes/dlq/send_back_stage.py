"""A simulated cluster with dead-letter records to send back."""

import os
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import (
    ConnectionLostError,
    UnknownOutcomeError,
)
from tests.adapters.changes.scenarios import DLQ, with_dead_letters
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual

ALL = [b"v%d" % number for number in range(6)]


@dataclass
class Stage:
    """Six dead-letter records, sent back in batches of two on a frozen clock."""

    cluster: SimulatedCluster
    folder: Path
    patch: pytest.MonkeyPatch
    target: ConnectionConfig

    @property
    def operator(self) -> ChangeExecutor:
        return ChangeExecutor(
            self.cluster.admin, self.target, paths=ChangePaths(self.folder / "audit", self.folder)
        )

    @property
    def seen(self) -> list[bytes]:
        return sorted(record.value for record in self.cluster.read("orders"))

    @property
    def journal(self) -> Path:
        (path,) = self.folder.glob("sent-back/*.jsonl")
        return path

    def plan(self, **given: Any) -> ChangePlan:
        return run_virtual(self.operator.plan(replace(SendBack(DLQ, rate=8, wait_s=0), **given)), self.patch)

    def apply(self, plan: ChangePlan, report: Any = None) -> ChangeOutcome:
        return run_virtual(self.operator.apply(plan, typed="yes", report=report), self.patch)

    def send(self, **given: Any) -> ChangeOutcome:
        return self.apply(self.plan(**given))

    def become_unreachable(self, api: ApiKey, *, has_effect: bool) -> None:
        """Make the cluster unreachable from this request on, until ktui gives up."""
        plan = self.plan()
        own = self.cluster.respond
        is_gone = [False]

        async def respond(broker: int, api_key: int, *args: Any) -> Any:
            if api_key == api and has_effect and not is_gone[0]:
                await own(broker, api_key, *args)
            is_gone[0] |= api_key == api
            if is_gone[0]:
                raise ConnectionLostError("the network is gone")
            return await own(broker, api_key, *args)

        with self.patch.context() as patch:
            patch.setattr(self.cluster, "respond", respond)
            with pytest.raises(UnknownOutcomeError, match=r"last batch \(2 records\) was stored"):
                self.apply(plan)


@pytest.fixture
def stage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    monkeypatch.setattr(os, "fsync", lambda handle: None)
    return Stage(with_dead_letters(SimulatedCluster(), 6), tmp_path, monkeypatch, ConnectionConfig())
