"""A restore whose target differs from what its plan predicted."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.backups.upload import Upload
from ktui.adapters.backups.verification import verify_backup
from ktui.adapters.changes.operations import restore_steps
from ktui.adapters.changes.restores.request import RestoreTarget, RestoreTopic
from ktui.adapters.changes.restores.target import TopicState, find_conflicts
from tests.support.backups import stored, write_backup


@pytest.mark.parametrize("was_planned", [False, True])
async def test_restore_outcome_does_not_repeat_a_retention_warning_from_the_plan(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, was_planned: bool
) -> None:
    path = write_backup(tmp_path / "file", [stored(0)], inherited_configs={"retention.bytes": "-1"})
    change = replace(RestoreTopic(path).with_backup(await verify_backup(path)), target=RestoreTarget(None))
    state = TopicState(Mock(), {"retention.bytes": "1000"}, [Mock(first=0, end=0)])
    monkeypatch.setattr(restore_steps, "require_topic", AsyncMock(return_value=state.topic))
    monkeypatch.setattr(restore_steps, "read_topic_state", AsyncMock(return_value=state))
    monkeypatch.setattr(restore_steps, "read_ranges", AsyncMock(return_value=state.ranges))
    monkeypatch.setattr(Upload, "run", AsyncMock())
    (finding,) = await find_conflicts(change, state.configs)
    plan = Mock(warnings=[finding.message(change, topic_exists=True)] if was_planned else [])
    evidence = await restore_steps.RestoreRun(Mock(timeout_s=5), plan, change).run()
    assert evidence.notes == (() if was_planned else (finding.text,))
