"""The target, refusals and warnings of a plan to restore a topic."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations import restore_planning
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.restores.request import TIMESTAMP_TYPE, RestoreTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AuthorizationError, ConfigError, NoResponseError
from ktui.adapters.topics.backups.group_offsets import TopicGroups
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.adapters.changes.scenarios import validated_creations
from tests.support.backups import stored, write_backup
from tests.support.decoded import decoded

FOREVER = {"retention.ms": "-1"}
APPEND = {TIMESTAMP_TYPE: "LogAppendTime"}
CREATE = {TIMESTAMP_TYPE: "CreateTime"}
COMPACT = {"cleanup.policy": "compact"}
GAP = {"partition": 0, "start": 1, "end": 2, "reason": "damaged"}


@pytest.fixture
def plan_restore(stage, tmp_path):
    async def plan(backup=None, **options):
        header = {"configs": FOREVER, "groups": {"billing": {"0": 0}, "other": {"0": 0}}, **(backup or {})}
        return await stage.plan(
            RestoreTopic(write_backup(tmp_path / "file", [stored(0)], **header), "copy", **options)
        )

    return plan


@pytest.mark.parametrize(
    ("gaps", "allows_gaps", "refusals"), [([], False, 0), ([GAP], False, 1), ([GAP], True, 0)]
)
async def test_incomplete_backup_needs_the_override(plan_restore, gaps, allows_gaps, refusals) -> None:
    plan = await plan_restore({"trailer": {"gaps": gaps}}, allows_gaps=allows_gaps)
    assert [each.guard for each in plan.refusals] == [GuardName.RESTORE] * refusals
    assert ("--allow-gaps" in plan.command) == allows_gaps


@pytest.mark.parametrize(
    ("source", "defaults", "configs"),
    [
        ({}, {}, {}),
        (COMPACT, FOREVER, COMPACT),
        (COMPACT, COMPACT, {}),
        (APPEND, {}, CREATE),
        (CREATE, APPEND, CREATE),
    ],
)
async def test_new_topic_keeps_the_meaning_of_its_records(
    plan_restore, monkeypatch, source, defaults, configs
) -> None:
    monkeypatch.setattr(restore_planning, "read_new_topic_defaults", AsyncMock(return_value=defaults))
    plan = await plan_restore({"inherited_configs": source})
    assert plan.change.target.create.configs == FOREVER | configs
    assert plan.change.target.uses_append_time == (source == APPEND)
    assert [TIMESTAMP_TYPE in fact for fact in plan.facts if "then" in fact] == [True] * (source == APPEND)
    assert any("defaults could not be read" in text for text in plan.warnings) == (not defaults)
    assert not any("schema IDs" in text for text in plan.warnings)


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize(("groups", "factor"), [((), None), (("billing",), 2)])
async def test_plan_describes_its_target(stage, plan_restore, exists, groups, factor) -> None:
    stage.cluster.fill(end=0)
    stage.cluster.configs |= {"copy": FOREVER}
    if exists:
        stage.cluster.put("copy", ((1,),))
    source = {"cluster_id": "cluster-a" if exists else "source", "created_ms": 1_798_000_000_999}
    plan = await plan_restore(source, groups=groups, replication_factor=factor)
    requests = ["CreateTopics"] * (not exists) + ["Produce"] + ["OffsetCommit"] * len(groups)
    assert (plan.request.partition(":")[0].split(", "), "records" in plan.undo) == (requests, exists)
    facts = dict(fact.split(maxsplit=1) for fact in plan.facts)
    assert ("this cluster" if exists else "cluster source") in facts["Backup"]
    assert "2026-12-23 04:26:40 " in facts["Backup"]
    assert facts["Target"].endswith("exists" if exists else f"factor {factor or 1}")
    assert ("Group" in facts, int(facts["Skipped"][0])) == (bool(groups), 2 - len(groups))
    assert sum("so it keeps" in text for text in plan.warnings) == (exists and factor == 2)
    assert ("--replication-factor 2" in plan.command) == (factor == 2)
    audited = operation_for(plan.change).parameters(plan, plan.change)
    created = (False, None, None) if exists else (True, factor or 1, FOREVER)
    assert (audited["creates_topic"], audited["replication_factor"], audited["configs"]) == created


@pytest.mark.parametrize("exists", [False, True])
async def test_remedy_for_a_conflict_depends_on_the_target(stage, plan_restore, exists) -> None:
    tiny = FOREVER | {"max.message.bytes": "1"}
    stage.cluster.fill(end=0)
    stage.cluster.configs |= {"copy": tiny}
    if exists:
        stage.cluster.put("copy", ((1,),))
    (refusal,) = (await plan_restore(configs=tiny)).refusals
    assert ("config set" in refusal.message) == exists


@pytest.mark.parametrize(
    ("release", "factor", "refusals"), [("3.6", 1, 1), ("3.6", 2, 0), ("3.6", 3, 0), ("4.4", 1, 0)]
)
async def test_topic_that_would_reject_every_write_is_refused(
    stage, plan_restore, release, factor, refusals
) -> None:
    stage.cluster.properties["min.insync.replicas"] = "2"
    stage.cluster.release = release
    assert len((await plan_restore(replication_factor=factor)).refusals) == refusals


@pytest.mark.parametrize("configs", [{}, {"new.config": "1"}])
async def test_unknown_config_is_dropped_unless_the_user_gave_it(stage, plan_restore, configs) -> None:
    unknown = ChangeResult(ErrorCode.INVALID_CONFIG, "Unknown topic config name: new.config")
    stage.cluster.admin.create = AsyncMock(side_effect=[unknown, ChangeResult()])
    kept = FOREVER | {"flush.ms": "1"}
    plan = await plan_restore({"configs": kept | {"new.config": "1"}}, configs=configs)
    assert (plan.change.target.create.configs, len(plan.refusals)) == (kept | configs, len(configs))


async def test_every_active_group_is_a_refusal(stage, plan_restore) -> None:
    stage.cluster.groups["other"] = {}
    stage.cluster.members = {"billing": [MEMBER], "other": [MEMBER]}
    assert len((await plan_restore(all_groups=True)).refusals) == 2


async def test_invalid_or_denied_restore_has_no_plan(stage, plan_restore) -> None:
    with pytest.raises(ConfigError):
        await plan_restore(groups=("billing",), all_groups=True)
    stage.cluster.reject(ApiKey.CREATE_TOPICS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    with pytest.raises(AuthorizationError):
        await plan_restore()


@pytest.fixture
def existing(stage) -> None:
    stage.cluster.fill(end=0)
    stage.cluster.configs |= {"copy": FOREVER | {"flush.ms": "500"}}
    stage.cluster.put("copy", ((1,),))


@pytest.mark.parametrize("value", ["400", "500", "600"])
async def test_existing_topic_keeps_a_config_that_differs(existing, plan_restore, value) -> None:
    plan = await plan_restore(configs={"flush.ms": value})
    assert ("keeps its own flush.ms." in " ".join(plan.warnings)) == (value != "500")
    assert "stays on CreateTime" not in " ".join(plan.warnings)


async def test_topic_with_records_is_refused(stage, plan_restore) -> None:
    stage.cluster.put("copy", ((1,),))
    (refusal,) = (await plan_restore()).refusals
    assert "not empty" in refusal.message


@pytest.mark.parametrize(
    ("groups", "is_unknown"), [(TopicGroups(), False), (NoResponseError("timed out"), True)]
)
async def test_unreadable_groups_do_not_count_as_none(
    existing, plan_restore, monkeypatch, groups, is_unknown
) -> None:
    monkeypatch.setattr(restore_planning, "read_topic_groups", AsyncMock(side_effect=[groups]))
    monkeypatch.setattr(restore_planning, "skipped_group_warnings", warn := Mock(return_value=()))
    await plan_restore()
    assert bool(warn.call_args.args[1].errors) is is_unknown


async def test_group_is_compared_only_with_its_offsets_on_the_target(
    stage, plan_restore, monkeypatch
) -> None:
    stage.offsets.update({("copy", 0): 7, ("audit", 2): 9})
    monkeypatch.setattr(restore_planning, "restored_group_warnings", warn := Mock(return_value=()))
    await plan_restore(groups=("billing",))
    assert warn.call_args.args[1:] == ("billing", {0: 7}, [0])


@pytest.mark.parametrize(
    ("source", "defaults", "policy"),
    [
        ({}, COMPACT, None),
        (COMPACT, {"cleanup.policy": "compact,delete"}, "compact"),
        ({"cleanup.policy": "compact,delete"}, COMPACT, "compact,delete"),
    ],
)
async def test_known_cleanup_policy_overrides_any_other_default(
    plan_restore, monkeypatch, source, defaults, policy
) -> None:
    monkeypatch.setattr(restore_planning, "read_new_topic_defaults", AsyncMock(return_value=defaults))
    plan = await plan_restore({"inherited_configs": source})
    assert plan.change.target.create.configs.get("cleanup.policy") == policy


async def test_only_the_timestamp_type_is_shown_as_temporary(plan_restore) -> None:
    plan = await plan_restore(configs={decoded(TIMESTAMP_TYPE): "LogAppendTime", "flush.ms": "1"})
    assert [TIMESTAMP_TYPE in fact for fact in plan.facts if ", then" in fact] == [True]


@pytest.mark.parametrize(("cluster_id", "shown"), [("another", "cluster another"), (None, "cluster (no ID)")])
async def test_plan_names_the_source_cluster(plan_restore, cluster_id, shown) -> None:
    assert shown in (await plan_restore({"cluster_id": cluster_id})).facts[0]


@pytest.mark.parametrize("code", [0, ErrorCode.POLICY_VIOLATION, ErrorCode.THROTTLING_QUOTA_EXCEEDED])
async def test_plan_validates_one_partition_and_needs_no_verdict(stage, plan_restore, code) -> None:
    stage.cluster.reject(ApiKey.CREATE_TOPICS, code)
    partitions = [{"start": 0, "end": 1, "high_watermark": 1}] * 2
    plan = await plan_restore(
        {"partitions": partitions, "trailer": {"records": [1, 0], "source_bytes": [0, 0]}}
    )
    assert (
        [one.partitions for one in validated_creations(stage.cluster)],
        plan.change.target.create.partitions,
    ) == (
        [1],
        2,
    )
    assert (plan.refusals, "not validated" in str(plan.warnings)) == ((), bool(code))


async def test_compatible_server_gets_no_validation(stage, plan_restore) -> None:
    stage.cluster.mode = Mode.UNKNOWN
    assert ("not validated" in str((await plan_restore()).warnings), validated_creations(stage.cluster)) == (
        True,
        [],
    )


@pytest.mark.parametrize(("release", "is_dropped"), [("3.0", False), ("3.1", True), ("3.2", True)])
async def test_early_kraft_drops_unknown_configs_if_it_can_validate(
    stage, plan_restore, release, is_dropped
) -> None:
    identity = replace(await stage.cluster.admin.identity(), mode=Mode.KRAFT, release=release)
    stage.cluster.admin.identity = AsyncMock(return_value=identity)
    unknown = ChangeResult(ErrorCode.INVALID_CONFIG, "Unknown topic config name: new.config")
    stage.cluster.admin.create = AsyncMock(side_effect=[unknown, ChangeResult()])
    plan = await plan_restore({"configs": FOREVER | {"new.config": "1"}})
    assert ("new.config" not in plan.change.target.create.configs) is is_dropped


@pytest.mark.parametrize("has_quota", [False, True])
async def test_preview_validates_all_partitions_unless_a_quota_applies(
    stage, plan_restore, has_quota
) -> None:
    stage.cluster.quotas = {(("user", None),): {"controller_mutation_rate": 1.0}} if has_quota else {}
    stage.cluster.reject(ApiKey.CREATE_TOPICS, ErrorCode.POLICY_VIOLATION)
    partitions = [{"start": 0, "end": 1, "high_watermark": 1}] * 2
    backup = {"partitions": partitions, "trailer": {"records": [1, 0], "source_bytes": [0, 0]}}
    plan = await plan_restore(backup, is_preview=True)
    assert [one.partitions for one in validated_creations(stage.cluster)] == [1 if has_quota else 2]
    assert bool(plan.refusals) is not has_quota


@pytest.mark.parametrize("exists", [False, True])
@pytest.mark.parametrize(
    ("configs", "missing"),
    [
        ({}, "cleanup.policy and retention.ms"),
        (FOREVER, "cleanup.policy"),
        ({"cleanup.policy": "delete"}, "retention.ms"),
        ({"cleanup.policy": "compact,delete"}, "retention.ms"),
        ({"cleanup.policy": "delete"} | FOREVER, None),
        (COMPACT, None),
    ],
)
async def test_backup_without_configs_needs_a_chosen_policy_and_retention(
    stage, plan_restore, exists, configs, missing
) -> None:
    stage.cluster.fill(end=0)
    if exists:
        stage.cluster.put("copy", ((1,),))
        stage.cluster.configs |= {"copy": dict(configs)}
    given = {} if exists and configs != COMPACT else configs
    plan = await plan_restore({"configs": None, "inherited_configs": None}, configs=given)
    guesses = [each.message for each in plan.refusals if "lacks the topic's configs" in each.message]
    assert [f"default {missing} could" in message for message in guesses] == [True] * bool(missing)
    assert missing or not plan.refusals


async def test_compacted_target_does_not_stand_for_the_unknown_policy_of_the_source(
    stage, plan_restore
) -> None:
    stage.cluster.fill(end=0)
    stage.cluster.put("copy", ((1,),))
    stage.cluster.configs |= {"copy": dict(COMPACT)}
    (refusal,) = (await plan_restore({"configs": None, "inherited_configs": None})).refusals
    assert "If the source was too, restore with --config cleanup.policy=compact" in refusal.message


async def test_refusal_of_a_guessed_policy_prints_a_command_for_each_policy(stage, plan_restore) -> None:
    stage.cluster.fill(end=0)
    stage.cluster.put("copy", ((1,),))
    refusal, *_ = (await plan_restore({"configs": None, "inherited_configs": None})).refusals
    assert [command.partition("--topic copy ")[2] for command in refusal.message.split("`")[1::2]] == [
        "cleanup.policy=compact",
        "cleanup.policy=delete retention.ms=-1",
    ]
