"""The backup in a plan to delete a topic, and the explanation of a deletion that does not finish."""

import time
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.operations.delete_topic import backup_parameters
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeStage, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import GuardError, RequestError
from tests.adapters.changes.operations.group_stage import Stage
from tests.support.clusters.simulated.state import FIRST_ID, SECOND_ID
from tests.support.decoded import decoded

DELETE = DeleteTopic("orders")


async def test_plan_with_a_backup_offers_no_command_that_would_skip_it(stage: Stage, tmp_path: Path) -> None:
    plan = await stage.plan(replace(DELETE, backup_directory=tmp_path))
    assert (plan.kafka_command, f"--backup {tmp_path}" in plan.command) == (None, True)
    assert operation_for(DELETE).parameters(plan, plan.change)["backups"] == [str(plan.definitions[0].backup)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "is_quoted"), [(ErrorCode.INVALID_REQUEST, True), (ErrorCode.TOPIC_DELETION_DISABLED, False)]
)
async def test_broker_is_quoted_if_its_error_code_is_ambiguous(stage: Stage, code, is_quoted) -> None:
    stage.cluster.reject(ApiKey.DELETE_TOPICS, code, "Not today")
    assert ("Not today" in await stage.refused(DELETE)) == is_quoted


@pytest.mark.parametrize("code", [3, 100, 101])
@pytest.mark.parametrize(
    "topic_id", [bytes(16), bytes(range(16)), SECOND_ID], ids=["lower", "same", "higher"]
)
async def test_rejection_is_blamed_on_a_new_topic_only_if_the_id_changed(
    stage: Stage, code, topic_id
) -> None:
    plan = await stage.plan(DELETE)
    stage.cluster.put("orders", ((1,),), topic_id=topic_id)
    stage.cluster.admin.delete = AsyncMock(return_value=ChangeResult(code))
    with pytest.raises(RequestError) as caught:
        await stage.operator.apply(plan, typed="orders")
    assert ("recreated" in str(caught.value)) == (code == ErrorCode.UNKNOWN_TOPIC_ID and topic_id != FIRST_ID)


@pytest.mark.slow
@pytest.mark.parametrize("is_lost", [False, True])
async def test_queued_deletion_is_known_even_without_a_response(stage: Stage, is_lost) -> None:
    stage.cluster.mode = Mode.ZOOKEEPER
    stage.cluster.marked_for_deletion.add("orders")
    stage.cluster.disconnects_after = {ApiKey.DELETE_TOPICS} if is_lost else set()
    stage.cluster.brokers.remove(2)
    reports = []
    outcome = await stage.operator.apply(await stage.plan(DELETE), typed="orders", report=reports.append)
    assert (outcome.state, len(outcome.notes)) == (OutcomeState.QUEUED, is_lost)
    assert reports[-1].stage is (ChangeStage.LOST if is_lost else ChangeStage.WAITING)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Orders", "__remote_log_metadata", "orders"])
async def test_only_the_index_of_tiered_storage_needs_the_override(stage: Stage, name) -> None:
    stage.cluster.put(name := decoded(name), ((1,),))
    assert (
        bool((await stage.plan(DeleteTopic(name))).refusals)
        == bool(remote_metadata_warnings(name))
        == name.startswith("__")
    )
    assert not (await stage.plan(DeleteTopic(name, ignores_tiered_storage=True))).refusals


@pytest.mark.parametrize("is_assumed", [False, True])
def test_audit_log_records_that_compaction_was_assumed(is_assumed) -> None:
    change = DeleteTopic("orders", backup=Mock(), assumes_compaction=is_assumed)
    assert backup_parameters([change]).get("assume_compacted", False) is is_assumed


@pytest.mark.parametrize("is_assumed", [False, True])
def test_command_repeats_that_compaction_is_assumed(is_assumed) -> None:
    change = replace(DELETE, backup_directory=Path("d"), assumes_compaction=is_assumed)
    assert ("--assume-compacted" in operation_for(change).command_args(change)) is is_assumed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "age_ms", "is_expected"),
    [
        ("3.9", 59_999, True),
        ("3.9", 60_000, False),
        ("3.9", -5, True),
        ("2.8", 60_000, True),
        ("2.8", 60_001, False),
        ("2.8", -5, True),
        ("2.8", -60_001, False),
    ],
)
async def test_new_records_are_expected_within_a_minute_of_the_last(
    stage, monkeypatch, release, age_ms, is_expected
) -> None:
    monkeypatch.setattr(time, "time", lambda: 1_800_000_000)
    stage.cluster.mode = Mode.ZOOKEEPER
    stage.cluster.release = release
    stage.cluster.fill(last_timestamp=1_800_000_000_000 - age_ms)
    cluster = stage.cluster
    plan = await stage.plan(DELETE)
    cluster.fill(end=11)
    with nullcontext() if is_expected else pytest.raises(GuardError, match="received records"):
        await stage.operator.apply(as_reviewed(plan), typed="orders")
    if release == "2.8":  # A search from an earlier time would stop at an old record.
        lookups = (sent for api, sent in stage.cluster.requests if api is ApiKey.LIST_OFFSETS)
        assert 1_799_999_940_000 in {sent.topics[0].partitions[0].timestamp for sent in lookups}


@pytest.mark.slow
async def test_truncation_and_empty_new_partitions_are_not_writes(stage) -> None:
    cluster = stage.cluster
    plan = await stage.plan(DELETE)
    stage.cluster.put("orders", ((1,),) * 3)
    cluster.fill(end=0)
    assert (await stage.operator.apply(as_reviewed(plan), typed="orders")).is_done


@pytest.mark.slow
@pytest.mark.parametrize("is_denied", [True, False])
async def test_plan_says_if_the_overrides_cannot_be_saved(stage, is_denied) -> None:
    known = await stage.plan(DELETE)
    stage.cluster.configs["orders"] = {}
    if is_denied:
        stage.cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert len((await stage.plan(DELETE)).warnings) - len(known.warnings) == is_denied
