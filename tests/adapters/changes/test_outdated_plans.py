"""Someone else acts while a plan waits for its confirmation."""

import time
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes import disputes
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups import offsets_operation, readers
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations import alter_config, delete_topic
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics, write_warnings
from ktui.adapters.changes.outdated_plans import as_reviewed, outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.preconditions import unchanged
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.doubt import Doubt, Verdict
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import GuardError, NoResponseError, RequestError
from ktui.adapters.common.suggestions import split_commands
from ktui.adapters.groups.coverage import Coverage
from ktui.tui.cli.changes import run_change
from tests.adapters.changes.operations.group_stage import MEMBER, Stage
from tests.adapters.changes.scenarios import with_orders
from tests.tui.builders import partition


async def refusal(stage: Stage, plan: ChangePlan) -> object:
    try:
        await stage.operator.apply(as_reviewed(plan), typed=plan.confirmation.expected)
    except GuardError as error:
        return error.guard
    return None


@pytest.mark.parametrize(("value", "guard"), [("-1", GuardName.OUTDATED), ("5000", None), ("1000", None)])
async def test_config_may_change_only_to_the_target(tmp_path: Path, value: str, guard: object) -> None:
    stage = Stage(tmp_path)
    configs = stage.cluster.configs["orders"]
    plan = await stage.plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5000"}))
    configs["retention.ms"] = value
    assert (await refusal(stage, plan), configs["retention.ms"]) == (guard, value if guard else "5000")


@pytest.mark.slow
@pytest.mark.parametrize(("offset", "guard"), [(9, GuardName.OUTDATED), (1, None)])
async def test_offset_may_move_only_to_the_target(tmp_path: Path, offset: int, guard: object) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 1))
    stage.offsets["orders", 0] = offset
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (guard, offset)


@pytest.mark.slow
async def test_offset_that_has_moved_is_not_deleted(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(DeleteGroupOffsets("billing", ("orders",)))
    stage.offsets["orders", 0] = 9
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (GuardName.OUTDATED, 9)


@pytest.mark.slow
@pytest.mark.parametrize(("offset", "guard"), [(2, GuardName.OUTDATED), (0, None)])
async def test_share_group_is_compared_by_its_stored_offset(
    tmp_path: Path, offset: int, guard: object
) -> None:
    stage = Stage(tmp_path)
    stage.cluster.group_types["billing"] = "share"
    stage.offsets["orders", 0] = 0
    stage.cluster.share_lags = {("orders", 0): 0, ("orders", 1): 6}  # The plan shows the end offset.
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 1))
    stage.offsets["orders", 0] = offset
    assert (await refusal(stage, plan), stage.offsets["orders", 0]) == (guard, offset if guard else 1)


@pytest.mark.slow
@pytest.mark.parametrize(("key", "guard"), [("retention.ms", GuardName.OUTDATED), ("segment.ms", None)])
async def test_one_outdated_topic_stops_a_bulk_config_change(tmp_path: Path, key: str, guard: object) -> None:
    stage = Stage(tmp_path)
    stage.cluster.put("others", ((1, 2),))
    topics = stage.cluster.configs
    owners = [ConfigOwner.topic("orders"), ConfigOwner.topic("others")]
    plan = await stage.plan(build_config_change(owners, {"retention.ms": "5000"}))
    topics["others"] = {key: "7000"}
    assert await refusal(stage, plan) == guard
    assert topics["orders"]["retention.ms"] == ("1000" if guard else "5000")


def test_refusal_does_not_deny_the_earlier_changes_of_its_command() -> None:
    assert "Nothing was changed" not in str(outdated_plan_error("the second topic has received records"))


@pytest.mark.slow
async def test_hidden_value_does_not_outdate_a_plan(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    stage.cluster.broker_configs |= {"1": {"sasl.password": "old"}}
    brokers = stage.cluster.broker_configs
    plan = await stage.plan(AlterConfig(ConfigOwner.broker(1), {"sasl.password": "new"}))
    assert (await refusal(stage, plan), brokers["1"]) == (None, {"sasl.password": "new"})


@pytest.mark.slow
@pytest.mark.parametrize("release", ["2.4", "2.8", "3.9"])
@pytest.mark.parametrize(("age_s", "refusals"), [(0, 0), (59, 0), (61, 1), (300_000, 1), (-3_600, 1)])
async def test_writes_refuse_a_deletion_only_until_a_plan_shows_them(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, release: str, age_s: int, refusals: int
) -> None:
    stage = Stage(tmp_path)
    now = int(time.time())
    monkeypatch.setattr(time, "time", lambda: now)
    stage.cluster.mode = Mode.ZOOKEEPER
    stage.cluster.release = release
    with_orders(stage.cluster)
    stage.cluster.fill(last_timestamp=(now - age_s) * 1000)
    cluster = stage.cluster
    for guard in [*[GuardName.OUTDATED] * refusals, None]:
        plan = await stage.plan(DeleteTopic("orders"))
        cluster.fill(end=510)
        assert any("minute" in text for text in write_warnings(plan.impact, now)) == (guard is None)
        assert (await refusal(stage, plan), "orders" in stage.cluster.topics) == (guard, guard is not None)


@pytest.mark.parametrize("case", ["unknown groups", "consumer", "new partition"])
async def test_new_records_are_noticed_whatever_else_the_plan_found(tmp_path: Path, case: str) -> None:
    stage = Stage(tmp_path)
    stage.cluster.fill(end=1)
    cluster = stage.cluster
    stage.cluster.dead = {3} if case == "unknown groups" else set()
    stage.cluster.members["billing"] = [MEMBER] * (case == "consumer")
    plan = await stage.plan(DeleteTopic("orders"))
    if case == "new partition":
        stage.cluster.put("orders", ((1,),) * 3)
    else:
        cluster.fill(end=11)
    assert await refusal(stage, plan) is GuardName.OUTDATED


@pytest.mark.slow
@pytest.mark.parametrize(("age_s", "is_shown"), [(590, True), (610, False)])
async def test_writes_that_refused_a_deletion_are_forgotten(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, age_s: int, is_shown: bool
) -> None:
    stage = Stage(tmp_path)
    cluster = stage.cluster
    plan = await stage.plan(DeleteTopic("orders"))
    cluster.fill(end=11)
    await refusal(stage, plan)
    later = time.time() + age_s
    monkeypatch.setattr(time, "time", lambda: later)
    assert any(write_warnings((await stage.plan(DeleteTopic("orders"))).impact, later)) == is_shown


@pytest.mark.slow
@pytest.mark.parametrize(("was_active", "guard"), [(False, GuardName.OUTDATED), (True, None)])
async def test_consumer_outdates_a_deletion_only_if_the_plan_showed_none(
    tmp_path: Path, guard: object, *, was_active: bool
) -> None:
    stage = Stage(tmp_path)
    stage.cluster.members["billing"] = [MEMBER] if was_active else []
    plan = await stage.plan(DeleteTopic("orders"))
    stage.cluster.members["billing"] = [MEMBER]
    assert (await refusal(stage, plan), "orders" in stage.cluster.topics) == (guard, guard is not None)


@pytest.mark.slow
@pytest.mark.parametrize("group", ["billing", "flink"])
async def test_commit_without_membership_outdates_a_deletion(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, group: str
) -> None:
    stage = Stage(tmp_path)
    monkeypatch.setattr(readers, "read_commit_age", AsyncMock(return_value=None))
    plan = await stage.plan(DeleteTopic("orders"))
    stage.cluster.groups.setdefault(group, {})["orders", 0] = 9
    assert (await refusal(stage, plan), "orders" in stage.cluster.topics) == (GuardName.OUTDATED, True)


@pytest.mark.slow
@pytest.mark.parametrize(("old", "new", "guard"), [(9, 4, GuardName.OUTDATED), (9, 5, None), (3, 4, None)])
async def test_only_groups_that_the_plan_named_may_lose_records(
    tmp_path: Path, old: int, new: int, guard: object
) -> None:
    stage = Stage(tmp_path)
    stage.offsets["orders", 0] = old
    plan = await stage.plan(DeleteRecords("orders", 5, partitions=(0,)))
    stage.offsets["orders", 0] = new
    assert await refusal(stage, plan) == guard


@pytest.mark.slow
@pytest.mark.parametrize(("start", "guard"), [(7, GuardName.OUTDATED), (6, None)])
async def test_target_of_a_reset_must_still_exist(tmp_path: Path, start: int, guard: object) -> None:
    stage = Stage(tmp_path)
    cluster = stage.cluster
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 6))
    cluster.expire(start)
    assert (await refusal(stage, plan), stage.offsets["orders", 0] == 6) == (guard, guard is None)


@pytest.mark.parametrize(
    ("change", "module", "read", "guard"),
    [
        (
            AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5000"}),
            alter_config,
            "read_configs",
            None,
        ),
        (
            AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}),
            alter_config,
            "read_configs",
            GuardName.OUTDATED,
        ),
        (ResetOffsets("billing", ResetTarget.OFFSET, 1), offsets_operation, "fetch_group_or_new", None),
        (DeleteTopic("orders"), readers, "find_consuming_groups", GuardName.OUTDATED),
        (DeleteRecords("orders", 5), readers, "find_consuming_groups", GuardName.OUTDATED),
        (DeleteTopic("orders"), delete_topic, "fetch_offset_ranges", GuardName.OUTDATED),
    ],
)
async def test_fact_that_cannot_be_read_again_refuses_only_to_destroy_records(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, change: Change, module: object, read: str, guard: object
) -> None:
    stage = Stage(tmp_path)
    monkeypatch.setattr(module, read, failing := AsyncMock(wraps=getattr(module, read)))
    plan = await stage.plan(change)
    failing.reset_mock()
    failing.side_effect = NoResponseError("timed out")
    assert (await refusal(stage, plan), failing.called) == (guard, True)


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


def dispute(stage: Stage) -> None:
    """Let broker 3 be ahead of the others on one partition, and behind on the other."""
    stage.cluster.freeze(3)
    stage.cluster.frozen[3].edit("orders", 0, leader_epoch=1)
    stage.cluster.edit("orders", 1, leader_epoch=1)


@pytest.mark.slow
@pytest.mark.parametrize("age_s", [0, 10**6])
@pytest.mark.parametrize(
    "change",
    [
        DeleteTopic("orders"),
        DeleteRecords("orders", 5),
        AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}),
    ],
)
async def test_dispute_during_the_prompt_saves_the_records(
    tmp_path: Path, change: Change, age_s: int
) -> None:
    stage = Stage(tmp_path)
    stage.cluster.fill(last_timestamp=int(time.time() - age_s) * 1000)
    plan = await stage.plan(change)
    dispute(stage)
    with pytest.raises(RequestError) as refused:
        await refusal(stage, plan)
    assert (refused.value.name, stage.cluster.changes) == ("METADATA_DISPUTED", [])


@pytest.mark.slow
async def test_lasting_dispute_has_an_audited_override(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    dispute(stage)
    assert disputes.IGNORE_DISPUTE in await stage.refused(DeleteTopic("orders"))
    plan = await stage.plan(DeleteTopic("orders", ignores_dispute=True))
    assert (await refusal(stage, plan), "orders" in stage.cluster.topics) == (None, False)
    assert stage.audited["ignore_disputed_metadata"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("planned", "checked", "guard"),
    [(2, 2, None), (2, None, None), (None, 2, GuardName.OUTDATED), (2, 3, GuardName.OUTDATED)],
)
async def test_silent_replica_refuses_a_deletion_unless_the_plan_shows_it(
    tmp_path: Path, monkeypatch, planned, checked, guard
) -> None:
    stage = Stage(tmp_path)
    doubts = (broker and Doubt(Verdict.UNCONFIRMED, f"of broker {broker}") for broker in (planned, checked))
    views = [replace(stage.cluster.describe("orders"), doubt=doubt) for doubt in doubts]
    monkeypatch.setattr(disputes, "describe_on_all_brokers", AsyncMock(side_effect=views))
    plan = await stage.plan(DeleteTopic("orders"))
    assert ("of broker 2" in str(plan.warnings), await refusal(stage, plan)) == (bool(planned), guard)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("checked", "guard"), [({2}, None), ({2, 4}, GuardName.OUTDATED), ((), GuardName.OUTDATED)]
)
async def test_fewer_unresponsive_brokers_do_not_refuse_a_deletion(
    tmp_path: Path, monkeypatch, checked, guard
) -> None:
    stage = Stage(tmp_path)
    doubts = (
        Doubt(Verdict.UNCONFIRMED, f"of {brokers}", frozenset(brokers)) for brokers in ({2, 3}, checked)
    )
    views = [replace(stage.cluster.describe("orders"), doubt=doubt) for doubt in doubts]
    monkeypatch.setattr(disputes, "describe_on_all_brokers", AsyncMock(side_effect=views))
    assert await refusal(stage, await stage.plan(DeleteTopic("orders"))) == guard


@pytest.mark.slow
@pytest.mark.parametrize("is_listed_later", [True, False])
async def test_definition_of_a_moving_topic_has_its_target_replicas(tmp_path: Path, is_listed_later) -> None:
    stage = Stage(tmp_path)
    stage.set_partitions(partition(0, (2, 1), (1,)))
    stage.cluster.moving = {("orders", 0): ((2,), (1,))}
    plan = await stage.plan(DeleteTopic("orders"))
    if not is_listed_later:
        stage.cluster.disable(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    refreshed = await operation_for(plan.change).refreshed(stage.cluster.admin, plan)
    assert [one.definitions[0].replicas for one in (plan, refreshed)] == [((2,),)] * 2


@pytest.mark.slow
@pytest.mark.parametrize(("end", "guard"), [(None, None), (0, None), (1, GuardName.OUTDATED)])
async def test_offline_topic_is_deleted_unless_it_returns_with_records(tmp_path: Path, end, guard) -> None:
    stage = Stage(tmp_path)
    stage.cluster.fill(first=0, end=end or 0)
    online = stage.cluster.describe("orders").partitions
    stage.set_partitions(*(replace(row, leader=-1) for row in online))
    plan = await stage.plan(DeleteTopic("orders"))
    if end is not None:
        stage.set_partitions(*online)
    assert await refusal(stage, plan) == guard
    if guard:
        assert await refusal(stage, await stage.plan(DeleteTopic("orders"))) is None
    assert "orders" not in stage.cluster.topics


@pytest.mark.slow
async def test_mandatory_fact_of_a_draft_is_verified_without_a_prompt(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    fact = unchanged("size", 1, AsyncMock(return_value=2), "Not deleted")
    plan = replace(await stage.plan(DeleteTopic("orders")), preconditions=(fact,))
    with pytest.raises(RequestError):
        await stage.operator.apply(plan, typed="orders")


@pytest.mark.slow
async def test_saved_definition_has_the_changes_made_during_the_prompt(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(DeleteTopic("orders"))
    stage.cluster.admin.overrides = AsyncMock(return_value={"segment.ms": "7"})
    outcome = await stage.operator.apply(as_reviewed(plan), typed="orders")
    assert load_definition(outcome.saved_to[0]).configs == {"segment.ms": "7"}


@pytest.mark.slow
async def test_reset_to_earliest_follows_the_log_start(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    cluster = stage.cluster
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.EARLIEST))
    cluster.expire(6)
    assert (await refusal(stage, plan), set(stage.offsets.values())) == (None, {6})
    assert {move["after"] for move in stage.audited["moves"]} == {6}


@pytest.mark.slow
async def test_bulk_refusal_names_the_topic_that_is_internal(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    names = ("orders", "others")
    stage.cluster.internal.add("others")
    configs = build_config_change([*map(ConfigOwner.topic, names)], {"retention.ms": "5"})
    for change in (DeleteTopics(tuple(map(DeleteTopic, names))), configs):
        assert [one.message.split()[0] for one in (await stage.plan(change)).refusals] == ["others"]


@pytest.mark.slow
@pytest.mark.parametrize("change", [DeleteTopic("orders"), DeleteRecords("orders", 5)])
async def test_groups_that_go_offline_refuse_a_deletion_once(tmp_path: Path, monkeypatch, change) -> None:
    stage = Stage(tmp_path)
    plan = await stage.plan(change)
    offline = AsyncMock(return_value=Coverage(leaders=(-1,), offline=frozenset({0})))
    monkeypatch.setattr("ktui.adapters.groups.directory.read_coverage", offline)
    assert await refusal(stage, plan) is GuardName.OUTDATED
    plan = await stage.plan(change)
    assert readers.CONSUMERS_UNKNOWN in str(plan.warnings)
    assert await refusal(stage, plan) is None


async def test_advice_to_ignore_a_dispute_admits_that_there_is_no_backup(tmp_path: Path) -> None:
    stage = Stage(tmp_path)
    dispute(stage)
    text = await stage.refused(DeleteTopic("orders", backup_directory=tmp_path))
    *_, (prose, _, command), _ = split_commands(text)
    assert command.words == ("topic", "delete", "orders", disputes.IGNORE_DISPUTE)
    assert "without a backup" in prose
