"""Someone else acts while a plan waits for its confirmation."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.errors import GuardError
from tests.adapters.changes.in_memory_cluster import InMemoryCluster
from tests.adapters.changes.operations.group_stage import Stage


async def refusal(stage: Stage, plan: ChangePlan) -> object:
    try:
        await stage.operator.apply(replace(plan, _planned_at=0), typed=plan.confirmation.expected)
    except GuardError as error:
        return error.guard
    return None


@pytest.mark.parametrize(("value", "guard"), [("-1", GuardName.OUTDATED), ("5000", None), ("1000", None)])
async def test_config_may_change_only_to_the_target(tmp_path: Path, value: str, guard: object) -> None:
    stage = Stage(tmp_path)
    configs = InMemoryCluster(stage.admin).topics["orders"]
    plan = await stage.plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5000"}))
    configs["retention.ms"] = value
    assert (await refusal(stage, plan), configs["retention.ms"]) == (guard, value if guard else "5000")


@pytest.mark.parametrize(("offset", "guard"), [(9, GuardName.OUTDATED), (1, None)])
async def test_offset_may_move_only_to_the_target(tmp_path: Path, offset: int, guard: object) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 1))
    stage.offsets["orders", 0] = offset
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (guard, offset)


async def test_offset_that_has_moved_is_not_deleted(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(DeleteGroupOffsets("billing", ("orders",)))
    stage.offsets["orders", 0] = 9
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (GuardName.OUTDATED, 9)
