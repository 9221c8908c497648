"""Fixtures that run changes against an in-memory cluster."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from tests.adapters.changes.fake_admin import FakeAdmin


@pytest.fixture
def admin() -> FakeAdmin:
    return FakeAdmin()


@pytest.fixture
def paths(tmp_path: Path) -> ChangePaths:
    return ChangePaths(tmp_path / "state" / "audit.jsonl", tmp_path / "state" / "deleted-topics")


@pytest.fixture
def operator_of(admin: FakeAdmin, paths: ChangePaths) -> Callable[..., ChangeExecutor]:
    def make(target: ConnectionConfig | None = None) -> ChangeExecutor:
        return ChangeExecutor(
            admin, target or ConnectionConfig(), paths=paths, patience=WaitPolicy(0.3, 0.005)
        )

    return make
