"""Someone else acts while a plan waits for its confirmation."""

from __future__ import annotations

import time
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes._outdated_plans import as_reviewed
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups import offsets_operation
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations import alter_config, delete_topic
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.errors import GuardError, NoResponseError
from ktui.tui.cli.changes import run_change
from tests.adapters.changes.in_memory_cluster import InMemoryCluster
from tests.adapters.changes.operations.group_stage import MEMBER, Stage


async def refusal(stage: Stage, plan: ChangePlan) -> object:
    try:
        await stage.operator.apply(as_reviewed(plan), typed=plan.confirmation.expected)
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


@pytest.mark.parametrize(("offset", "guard"), [(2, GuardName.OUTDATED), (0, None)])
async def test_share_group_is_compared_by_its_stored_offset(
    tmp_path: Path, offset: int, guard: object
) -> None:
    stage = Stage(tmp_path)
    stage.groups.types["billing"] = "share"
    stage.offsets["orders", 0] = 0
    stage.groups.share_lags = {("orders", 0): 0, ("orders", 1): 6}  # The plan shows the end offset.
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 1))
    stage.offsets["orders", 0] = offset
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (guard, offset if guard else 1)


@pytest.mark.parametrize(("key", "guard"), [("retention.ms", GuardName.OUTDATED), ("segment.ms", None)])
async def test_one_outdated_topic_stops_a_bulk_config_change(tmp_path: Path, key: str, guard: object) -> None:
    stage = Stage(tmp_path)
    stage.admin.put("others", ((1, 2),))
    topics = InMemoryCluster(stage.admin).topics
    owners = [ConfigOwner.topic("orders"), ConfigOwner.topic("others")]
    plan = await stage.plan(build_config_change(owners, {"retention.ms": "5000"}))
    topics["others"] = {key: "7000"}
    assert await refusal(stage, plan) == guard
    assert topics["orders"]["retention.ms"] == ("1000" if guard else "5000")


async def test_hidden_value_does_not_outdate_a_plan(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    brokers = InMemoryCluster(stage.admin, brokers={"1": {"sasl.password": "old"}}).brokers
    plan = await stage.plan(AlterConfig(ConfigOwner.broker(1), {"sasl.password": "new"}))
    assert (await refusal(stage, plan), brokers["1"]) == (None, {"sasl.password": "new"})


@pytest.mark.parametrize(
    ("before_s", "after_s", "guard"),
    [
        pytest.param(-3_600, 5, GuardName.OUTDATED, id="quiet-and-then-written"),
        pytest.param(-3_600, -3_600, None, id="still-quiet"),
        pytest.param(-3_600, -1_800, None, id="old-timestamps"),
        pytest.param(0, 5, None, id="busy-in-the-plan"),
        pytest.param(-3_600, None, None, id="unreadable"),
    ],
)
async def test_write_outdates_only_the_deletion_of_a_quiet_topic(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, before_s: int, after_s: int | None, guard: object
) -> None:
    stage, now = Stage(tmp_path), 1_800_000_000
    monkeypatch.setattr(time, "time", lambda: now)
    writes = [NoResponseError("timed out") if s is None else (now + s) * 1000 for s in (before_s, after_s)]
    monkeypatch.setattr(delete_topic, "fetch_last_write", AsyncMock(side_effect=writes))
    monkeypatch.setattr(delete_topic, "read_consumer_warnings", AsyncMock(return_value=()))
    plan = await stage.plan(DeleteTopic("orders"))
    assert (await refusal(stage, plan), "orders" in stage.admin.topics) == (guard, guard is not None)


@pytest.mark.parametrize(("was_active", "guard"), [(False, GuardName.OUTDATED), (True, None)])
async def test_consumer_outdates_a_deletion_only_if_the_plan_showed_none(
    tmp_path: Path, guard: object, *, was_active: bool
) -> None:
    stage = Stage(tmp_path)
    stage.groups.members["billing"] = [MEMBER] if was_active else []
    plan = await stage.plan(DeleteTopic("orders"))
    stage.groups.members["billing"] = [MEMBER]
    assert (await refusal(stage, plan), "orders" in stage.admin.topics) == (guard, guard is not None)


@pytest.mark.parametrize(
    ("change", "module", "read"),
    [
        (AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5000"}), alter_config, "read_configs"),
        (ResetOffsets("billing", ResetTarget.OFFSET, 1), offsets_operation, "fetch_group_or_new"),
        (DeleteTopic("orders"), delete_topic, "find_consuming_groups"),
    ],
)
async def test_fact_that_cannot_be_read_again_counts_as_unchanged(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, change: Change, module: object, read: str
) -> None:
    stage = Stage(tmp_path)
    InMemoryCluster(stage.admin)
    plan = await stage.plan(change)
    monkeypatch.setattr(module, read, failing := AsyncMock(side_effect=NoResponseError("timed out")))
    assert (await refusal(stage, plan), failing.called) == (None, True)


@pytest.mark.parametrize("confirmed", ["billing", None])
async def test_command_checks_the_facts_again_only_after_a_prompt(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, confirmed: str | None
) -> None:
    stage = Stage(tmp_path)
    monkeypatch.setattr(run_change, "is_interactive", lambda: True)
    monkeypatch.setattr(run_change, "prompt_line", AsyncMock(return_value="billing"))
    plan = await stage.plan(DeleteGroupOffsets("billing", ("orders",)))
    stage.offsets["orders", 0] = 9
    with nullcontext() if confirmed else pytest.raises(GuardError):
        await run_change.execute_change(stage.operator, plan, confirmed=confirmed)
    assert stage.offsets.get(("orders", 0)) == (None if confirmed else 9)
