"""`ktui partition reassignments` while a batched run is between two moves, or has been interrupted."""

from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND, BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import open_journal
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    LEADER_RATE,
    alter_throttle_configs,
)
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.partitions.model import Move
from ktui.tui.cli.partitions import reading
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft


@pytest.mark.parametrize("state", ["absent", "saved", "damaged"])
async def test_ktui_suggests_resuming_an_interrupted_balance_rather_than_clearing_its_throttle(
    state: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka = SimulatedCluster()
    kafka.fill()
    await alter_throttle_configs(kafka.admin, ConfigOwner.broker(1), {LEADER_RATE: "1000"}, 1)
    operator = ChangeExecutor(
        kafka.admin, ConnectionConfig(), paths=ChangePaths(tmp_path / "audit", tmp_path)
    )
    snapshot = AsyncMock(return_value=replace(kraft([]), cluster_id=kafka.cluster_id))
    cluster = SimpleNamespace(operator=operator, snapshot=snapshot)
    monkeypatch.setattr(reading, "open_cluster", lambda _target: nullcontext(cluster))
    moves = [Move(("orders", 0), (1,), (2,), None)]
    journal = MoveJournal.create(tmp_path, kafka.cluster_id, moves, BatchSettings(1000))
    if state != "absent":
        async with open_journal(journal):
            if state == "damaged":
                journal.path.write_text("{")

    assert await reading.show_reassignments(ConnectionConfig(), as_json=False) == 0

    notes = capsys.readouterr().err
    assert (str(CLEAR_THROTTLE_COMMAND) in notes) == (state != "saved")
    for text in (notes, " ".join((await operator.plan(ClearThrottle())).warnings)):
        assert (str(RESUME_COMMAND) in text) == (state == "saved")
        assert (str(journal.path) in text) == (state == "damaged")
