"""Resetting and deleting offsets, and deleting groups, on a simulated cluster."""

import time
from datetime import timedelta, timezone
from typing import Any

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.groups.readers import ReadingGroup, consumer_warnings, find_consuming_groups
from ktui.adapters.changes.groups.reset_change import (
    PlannedOffset,
    ResetOffsets,
    ResetTarget,
    parse_topic_selection,
    reset_from_file,
)
from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.changes.operations.group_stage import MEMBER, Stage, stage
from tests.adapters.groups.requests.assignments import assignment

__all__ = ["stage"]

DAY_MS = 86_400_000
AN_HOUR_AHEAD = timezone(timedelta(hours=1))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("aim", "value", "after"),
    [
        (ResetTarget.EARLIEST, 0, (0, 0)),
        (ResetTarget.LATEST, 0, (10, 10)),
        (ResetTarget.OFFSET, 7, (7, 7)),
        (ResetTarget.OFFSET, 99, (10, 10)),
        (ResetTarget.TIME, 6, (6, 6)),
        (ResetTarget.TIME, 5_000, (10, 10)),
        (ResetTarget.SHIFT, -2, (1, 2)),
        (ResetTarget.SHIFT, -9, (0, 0)),
        (ResetTarget.SHIFT, 3, (6, 7)),
    ],
)
async def test_every_offset_reset_mode_commits_the_requested_offsets_clamped_to_the_log_range(
    stage: Stage, aim: ResetTarget, value: int, after: tuple[int, int]
) -> None:
    plan = await stage.plan(ResetOffsets("billing", aim, value))
    assert isinstance(plan.change, ResetOffsets)
    assert [move.after for move in plan.change.moves] == list(after)
    assert [move.before for move in plan.change.moves] == [3, 4]
    assert stage.cluster.changes == []
    assert plan.facts[0].partition("   next: ")[0] == f"orders 0   3 → {after[0]}   new lag {10 - after[0]}"
    outcome = await stage.operator.apply(plan, typed=plan.confirmation.expected)
    assert outcome.message.startswith("Reset the offsets of billing in 2 partitions")
    assert tuple(stage.offsets.values()) == after


@pytest.mark.slow
async def test_offset_reset_plan_shows_the_target_time_with_its_time_zone(stage: Stage) -> None:
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.TIME, 6_000, zone=AN_HOUR_AHEAD))
    assert plan.warnings[0] == "Target: first record at or after 1970-01-01 01:00:06 UTC+01:00."
    assert plan.command.startswith("ktui group reset billing --to-time 1970-01-01T00:00:06.000Z")
    outcome = await stage.operator.apply(plan, typed="yes")
    assert outcome.message.endswith("in 2 partitions to 1970-01-01 01:00:06 UTC+01:00.")


async def test_offset_reset_to_a_future_time_gets_a_warning(stage: Stage) -> None:
    tomorrow = round(time.time() * 1000) + DAY_MS
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.TIME, tomorrow))
    assert plan.warnings[0].endswith(" UTC. That time is in the future.")


async def test_offset_reset_can_include_a_topic_on_which_the_group_has_never_committed(stage: Stage) -> None:
    plan = await stage.plan(
        ResetOffsets("billing", ResetTarget.LATEST, only=(("orders", (1,)), ("others", None)))
    )
    assert isinstance(plan.change, ResetOffsets)
    assert plan.change.moves == (PlannedOffset("orders", 1, 4, 10), PlannedOffset("others", 0, None, 10))
    assert plan.command.startswith(
        "ktui group reset billing --to-latest --topic orders:1 --topic others --execute"
    )
    assert "others 0   none → 10   new lag 0" in plan.facts


@pytest.mark.slow
async def test_offset_reset_plan_shows_the_timestamp_and_key_of_the_next_record_to_be_consumed(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def first(stream: RecordStream, count: int, *, max_reads: int) -> list[Record]:
        offset = stream.position + 1
        return [Record("orders", 0, offset, 1_000 * offset, TimestampType.CREATE, b"c42", None)]

    monkeypatch.setattr(RecordStream, "first", first)
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.OFFSET, 5, only=(("orders", (0,)),)))
    assert plan.facts == ("orders 0   3 → 5   new lag 5   next: 1970-01-01 00:00:06 UTC, key c42",)
    stage.operator = ChangeExecutor(
        stage.cluster.admin, ConnectionConfig(mask_rules=(MaskRule("*", part=RecordPart.KEY),))
    )
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.SKIP, only=(("orders", (0,)),)))
    assert isinstance(plan.change, ResetOffsets)
    # Compaction removed the record at offset 3, so the next record is at offset 4.
    assert plan.change.moves == (PlannedOffset("orders", 0, 3, 5),)
    assert plan.warnings[0] == (
        "billing will skip orders 0 offset 4: 1970-01-01 00:00:04 UTC, key ***. There are no other readable "
        "records between offset 3 and this record."
    )
    assert "--skip-record --topic orders:0 --execute" in plan.command


async def test_skipping_a_record_is_refused_if_the_group_is_at_the_log_end_or_has_no_offset(
    stage: Stage,
) -> None:
    with pytest.raises(ConfigError, match="Specify the partition"):
        await stage.plan(ResetOffsets("billing", ResetTarget.SKIP))
    stage.offsets["orders", 0] = 10
    assert "it is already at the end of orders 0" in await stage.refused(
        ResetOffsets("billing", ResetTarget.SKIP, only=(("orders", (0,)),))
    )
    assert "it has no committed offset for others 0" in await stage.refused(
        ResetOffsets("billing", ResetTarget.SKIP, only=(("others", (0,)),))
    )


async def test_offset_reset_from_file_plans_only_the_offsets_that_differ(stage: Stage) -> None:
    change = reset_from_file("billing", "a.csv", {("orders", 1): 4, ("orders", 0): 9})
    plan = await stage.plan(change)
    assert isinstance(plan.change, ResetOffsets)
    assert (plan.change.moves, plan.change.offsets) == (
        (PlannedOffset("orders", 0, 3, 9),), {("orders", 0): 9, ("orders", 1): 4}
    )  # fmt: skip
    assert plan.command.startswith("ktui group reset billing --from-file a.csv --execute")
    assert plan.kafka_command is not None
    assert "--reset-offsets --from-file a.csv --execute" in plan.kafka_command


async def test_offset_reset_to_the_current_offsets_sends_no_request(stage: Stage) -> None:
    outcome = await stage.do(ResetOffsets("billing", ResetTarget.OFFSET, 3, only=(("orders", (0,)),)))
    assert outcome.message == "billing is already at these offsets. Nothing was sent."
    assert stage.cluster.changes == []


async def test_offset_reset_skips_leaderless_partitions_and_deleted_topics(stage: Stage) -> None:
    stage.cluster.put("orders", ((1, 2), (2, 3)), leaderless=(1,))
    stage.offsets["gone", 0] = 5
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.EARLIEST))
    assert isinstance(plan.change, ResetOffsets)
    assert [(move.topic, move.index) for move in plan.change.moves] == [("orders", 0)]
    assert plan.warnings == ("Skipping partitions that have no leader or no longer exist: gone 0, orders 1.",)


CHANGES = [
    ResetOffsets("billing", ResetTarget.EARLIEST),
    DeleteGroup("billing"),
    DeleteGroupOffsets("billing", ("orders",)),
]
EACH = pytest.mark.parametrize("change", CHANGES, ids=lambda change: type(change).__name__)


@EACH
async def test_group_change_is_refused_while_the_group_has_members(stage: Stage, change: Change) -> None:
    stage.cluster.members["billing"] = [MEMBER]
    refusal = await stage.refused(change)
    assert (
        f"stop {'them' if isinstance(change, DeleteGroupOffsets) else 'the consumer'} first"
        in refusal.lower()
    )
    stage.cluster.members["billing"] = [MEMBER, MEMBER]
    who = "them" if isinstance(change, DeleteGroupOffsets) else "the consumers"
    assert f"stop {who} first" in (await stage.refused(change)).lower()
    assert stage.cluster.changes == []


@EACH
async def test_group_change_is_refused_if_members_join_after_planning(stage: Stage, change: Change) -> None:
    plan = await stage.plan(change)
    stage.cluster.members["billing"] = [MEMBER]
    with pytest.raises(RequestError, match=r"Stop (the consumer|them) first"):
        await stage.operator.apply(plan, typed=plan.confirmation.expected)
    assert stage.cluster.changes == []


@EACH
async def test_changing_a_nonexistent_group_is_refused(stage: Stage, change: Change) -> None:
    del stage.cluster.groups["billing"]
    refusal = await stage.refused(change)
    assert refusal.startswith("Group billing does not exist, or you are not authorized to describe it.")
    assert ("specify its topics" in refusal) is isinstance(change, ResetOffsets)


@pytest.mark.slow
async def test_offset_reset_creates_a_group_that_does_not_exist_yet(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage.cluster.reject_next(ApiKey.FIND_COORDINATOR, 15)  # the offsets topic is still being created
    plan = await stage.plan(ResetOffsets("later", ResetTarget.OFFSET, 7, only=(("orders", (1,)),)))
    assert (
        plan.warnings[0]
        == "Group later does not exist and will be created as a consumer group. Check that the name is correct."
    )
    assert plan.facts == ("orders 1   none → 7   new lag 3   next: 1970-01-01 00:00:00.007 UTC",)
    outcome = await stage.operator.apply(plan, typed="yes")
    assert outcome.message == "Reset the offsets of later in 1 partition."
    assert stage.cluster.groups["later"] == {("orders", 1): 7}


API = {
    ResetOffsets: ApiKey.OFFSET_COMMIT,
    DeleteGroup: ApiKey.DELETE_GROUPS,
    DeleteGroupOffsets: ApiKey.OFFSET_DELETE,
}


@pytest.mark.slow
@EACH
async def test_group_change_succeeds_on_retry_after_the_coordinator_moves(
    stage: Stage, change: Change, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage.cluster.reject_next(API[type(change)], 16, 14)
    assert (await stage.do(change)).is_done


@pytest.mark.slow
@EACH
@pytest.mark.parametrize("codes", [[15, 25], [16, 25]])
async def test_group_change_has_an_unknown_outcome_if_the_coordinator_moves_and_the_retry_is_rejected(
    stage: Stage, change: Change, codes: list[int]
) -> None:
    stage.cluster.reject_next(API[type(change)], *list(codes))
    with pytest.raises(UnknownOutcomeError, match="may have stored"):
        await stage.do(change)


@pytest.mark.slow
@EACH
async def test_group_change_outcome_is_unknown_if_the_coordinator_moves_and_cannot_be_found(
    stage: Stage, change: Change
) -> None:
    stage.cluster.reject_next(API[type(change)], 16)
    stage.cluster.reject_next(ApiKey.FIND_COORDINATOR, 30)
    with pytest.raises(UnknownOutcomeError, match="may have stored"):
        await stage.do(change)


@pytest.mark.slow
@EACH
async def test_group_is_reported_as_unchanged_if_the_retry_after_coordinator_loading_is_rejected(
    stage: Stage, change: Change
) -> None:
    stage.cluster.reject_next(API[type(change)], 14, 25)
    assert (await stage.refused(change)).startswith("billing was not")


@EACH
@pytest.mark.parametrize("code", [30, 25, 68, 86])
async def test_group_is_reported_as_unchanged_if_the_coordinator_rejects_the_request(
    stage: Stage, change: Change, code: int
) -> None:
    stage.cluster.reject_next(API[type(change)], *[code] * 9)
    before = dict(stage.offsets)
    with pytest.raises(AuthorizationError if code == 30 else RequestError) as caught:
        await stage.do(change)
    assert str(caught.value).startswith(("billing was not", "Not authorized: billing was not"))
    assert stage.offsets == before


@pytest.mark.slow
@EACH
async def test_group_change_succeeds_after_a_lost_response_if_the_coordinator_applied_the_change(
    stage: Stage, change: Change
) -> None:
    stage.cluster.disconnects_after.add(API[type(change)])
    outcome = await stage.do(change)
    assert outcome.state is OutcomeState.DONE
    assert "broker 1 closed the connection" in outcome.notes[0]


@pytest.mark.slow
@EACH
async def test_group_change_has_an_unknown_outcome_if_the_response_is_lost_and_the_group_is_unchanged(
    stage: Stage, change: Change
) -> None:
    stage.cluster.disconnects_after.add(API[type(change)])
    stage.cluster.takes_effect = False
    with pytest.raises(UnknownOutcomeError, match=r"is not known|is unknown"):
        await stage.do(change)


@pytest.mark.slow
async def test_deleting_group_offsets_for_one_topic_keeps_the_offsets_for_other_topics(
    stage: Stage,
) -> None:
    stage.offsets["others", 0] = 1
    outcome = await stage.do(DeleteGroupOffsets("billing", ("others",)))
    assert outcome.message == "Deleted 1 offset from group billing."
    assert stage.offsets == {("orders", 0): 3, ("orders", 1): 4}
    assert (await stage.do(DeleteGroup("billing"))).message == "Deleted group billing."
    assert stage.cluster.groups == {}


@pytest.mark.slow
async def test_offsets_of_an_active_group_can_be_deleted_for_a_topic_that_no_member_consumes(
    stage: Stage,
) -> None:
    stage.offsets["others", 0] = 1
    stage.cluster.members["billing"] = [MEMBER]
    assert (await stage.do(DeleteGroupOffsets("billing", ("others",)))).is_done
    assert "has no offsets for others" in await stage.refused(DeleteGroupOffsets("billing", ("others",)))


def test_parse_topic_selection_accepts_a_topic_with_optional_partitions() -> None:
    assert parse_topic_selection("orders") == ("orders", None)
    assert parse_topic_selection("orders:0, 2") == ("orders", (0, 2))
    for bad in ("", ":1", "orders:", "orders:x", "orders:-1"):
        with pytest.raises(ConfigError, match="expected a topic"):
            parse_topic_selection(bad)


async def test_group_change_with_invalid_arguments_is_a_config_error(
    stage: Stage,
) -> None:
    nowhere = ResetOffsets("", ResetTarget.LATEST)
    negative = ResetOffsets("g", ResetTarget.OFFSET, -1)
    for bad in (nowhere, negative, DeleteGroupOffsets("g", ())):
        with pytest.raises(ConfigError):
            await stage.plan(bad)


async def test_group_deletion_plan_says_that_new_consumers_will_follow_auto_offset_reset(
    stage: Stage,
) -> None:
    plan = await stage.plan(DeleteGroup("billing"))
    assert plan.undo.endswith(
        "New consumers in this group will start from the position set by auto.offset.reset."
    )
    stage.cluster.groups["billing"] = {}
    plan = await stage.plan(DeleteGroup("billing"))
    assert plan.undo == "The group has no offsets. It is recreated as soon as a consumer joins it."


@pytest.mark.slow
async def test_delete_topic_plan_names_the_consuming_groups(stage: Stage) -> None:
    topic = stage.cluster.describe("orders")
    stage.cluster.brokers = {1}
    stage.cluster.groups["idle"] = {}
    other: dict[str, Any] = {**MEMBER, "member_assignment": assignment(("others", (0,)))}
    stage.cluster.members["billing"] = [MEMBER, other]
    assert await find_consuming_groups(stage.cluster.admin, topic) == (ReadingGroup("billing", 1, 13),)
    plan = await stage.plan(DeleteTopic("orders"))
    assert plan.warnings[0] == "This topic is being consumed by billing (1 member, lag 13)."
    stage.cluster.members["billing"] = []
    plan = await stage.plan(DeleteTopic("orders"))
    assert not any("being consumed" in warning for warning in plan.warnings)
    assert plan.warnings[0].endswith("unread records: billing (lag 13).")


def test_stopped_groups_are_sorted_by_descending_lag_in_the_topic_deletion_warning() -> None:
    lags = {"a": 1, "b": 2, "c": 0, "d": None, "e": 3, "f": 9_000}
    behind, unknown = consumer_warnings([ReadingGroup(name, 0, lag) for name, lag in lags.items()])
    assert ": f (lag 9,000), e (lag 3), b (lag 2)" in behind
    assert unknown.endswith(": d (lag unknown).")


@pytest.mark.parametrize("code", [0, ErrorCode.NOT_COORDINATOR, ErrorCode.GROUP_AUTHORIZATION_FAILED])
async def test_topic_deletion_plan_warns_of_unchecked_groups_if_one_offset_fetch_fails(
    stage: Stage, code: int
) -> None:
    stage.cluster.brokers = {1}
    stage.cluster.groups["audit"] = {("orders", 0): 10}
    stage.cluster.offset_fetch_errors["audit"] = code
    warnings = " ".join((await stage.plan(DeleteTopic("orders"))).warnings)
    assert "billing (lag 13)" in warnings
    assert ("groups could not be checked" in warnings) == bool(code)


@pytest.mark.slow
@pytest.mark.parametrize("count", [50, 51])
async def test_delete_topic_plan_warns_if_a_broker_coordinates_too_many_groups_to_check(
    stage: Stage, count: int
) -> None:
    stage.cluster.brokers = {1}
    stage.cluster.groups = {f"group-{index}": {("orders", 0): 10} for index in range(count)}
    warnings = " ".join((await stage.plan(DeleteTopic("orders"))).warnings)
    assert (f"broker 1 coordinates {count}" in warnings) == (count > 50)


async def test_topic_deletion_plan_shows_an_unknown_size_if_a_non_empty_topic_reports_zero_bytes(stage):
    for log in stage.cluster.partitions():
        log.size = 0
    impact = (await stage.plan(DeleteTopic("orders"))).impact
    assert (impact.offsets, impact.size_bytes) == (20, None)


async def test_topic_deletion_plan_warns_that_consumers_are_unknown_if_groups_cannot_be_listed(
    stage: Stage,
) -> None:
    stage.cluster.disable(ApiKey.LIST_GROUPS)
    plan = await stage.plan(DeleteTopic("orders"))
    assert plan.warnings[0].startswith("Cannot determine which groups are consuming this topic")


@pytest.mark.slow
async def test_topic_deletion_plan_warns_that_consumers_are_unknown_if_a_coordinator_is_offline(
    stage: Stage,
) -> None:
    stage.cluster.put("__consumer_offsets", ((1, 2),), leaderless=(0,))
    plan = await stage.plan(DeleteTopic("orders"))
    assert plan.warnings[0].endswith("or a coordinator is offline or loading.")
    stage.cluster.brokers = {1}
    stage.cluster.members["billing"] = [MEMBER]
    plan = await stage.plan(DeleteTopic("orders"))
    assert "__consumer_offsets" in plan.warnings[0]
    assert plan.warnings[1] == "This topic is being consumed by billing (1 member, lag 13)."


async def test_consumer_lag_excludes_records_before_the_log_start_offset(stage: Stage) -> None:
    """The group is at offsets 3 and 4, and the first 5 records of each partition are deleted."""
    stage.cluster.fill(first=5)
    topic = stage.cluster.describe("orders")
    stage.cluster.brokers = {1}
    assert await find_consuming_groups(stage.cluster.admin, topic) == (ReadingGroup("billing", 0, 10),)
    stage.cluster.fill(end=3)
    assert await find_consuming_groups(stage.cluster.admin, topic) == (ReadingGroup("billing", 0, None),)


async def test_bulk_deletion_warnings_name_the_topic_they_apply_to(stage: Stage) -> None:
    denied = {"results": [{"resource_name": "others", "error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}]}
    stage.cluster.intercept(
        ApiKey.DESCRIBE_CONFIGS, lambda one: denied if one.resources[0].resource_name == "others" else None
    )
    stage.cluster.brokers = {1}
    stage.cluster.members["billing"] = [MEMBER]
    plan = await stage.plan(DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert plan.warnings[0] == "orders: This topic is being consumed by billing (1 member, lag 13)."
    assert "others: The topic's configs could not be read" in " ".join(plan.warnings)
    assert any(warning.startswith("auto.create.topics.enable is true, so") for warning in plan.warnings)


async def test_group_changes_name_the_missing_describe_permission_if_acls_hide_the_groups_topics(
    stage: Stage,
) -> None:
    stage.offsets.clear()
    stage.offsets["secret", 0] = 9
    stage.cluster.hidden = {"secret", "__consumer_offsets"}
    message = (
        "no committed offsets on the topics that you are authorized to describe; needs Describe on Topic"
    )
    assert message in await stage.refused(ResetOffsets("billing", ResetTarget.EARLIEST))
    refusal = await stage.refused(DeleteGroupOffsets("billing", ("secret",)))
    assert (
        "you are not authorized to read its offsets on secret. Requires Describe on topic secret." in refusal
    )
    plan = await stage.plan(DeleteGroup("billing"))
    assert (plan.facts, plan.undo) == (
        (f"Cannot list all the offsets that will be deleted: {message}",),
        "not possible. The offsets could not be read, so they cannot be restored.",
    )


@pytest.mark.slow
@pytest.mark.parametrize(("committed", "lag"), [(10, "unknown"), (3, "≥7")])
async def test_deletion_plans_do_not_take_a_partition_without_an_offset_for_consumed(
    stage: Stage, committed: int, lag: str
) -> None:
    stage.cluster.brokers = {1}
    stage.cluster.groups["billing"] = {("orders", 0): committed}
    plan = await stage.plan(DeleteTopic("orders"))
    assert any(f"billing (lag {lag})" in warning for warning in plan.warnings)
    for index in (0, 1):
        plan = await stage.plan(DeleteRecords("orders", offset=2, partitions=(index,)))
        assert any("billing" in warning for warning in plan.warnings) is (index == 1)


@EACH
@pytest.mark.parametrize("code", [ErrorCode.NON_EMPTY_GROUP, ErrorCode.POLICY_VIOLATION])
async def test_rejection_blames_the_members_only_if_the_group_is_active(stage: Stage, change, code) -> None:
    stage.cluster.reject_next(API[type(change)], code)
    blame = "consuming orders." if isinstance(change, DeleteGroupOffsets) else "now has active members"
    assert (blame in await stage.refused(change)) == (code == ErrorCode.NON_EMPTY_GROUP)


def test_group_without_members_is_not_said_to_consume_the_topic() -> None:
    readers = [ReadingGroup("billing", 1, 13), ReadingGroup("batch", 0, 2, commit_age_s=5.0)]
    assert list(consumer_warnings(readers)) == [
        "This topic is being consumed by billing (1 member, lag 13).",
        "Groups without members that may still be consuming: batch (committed 5s ago, lag 2).",
    ]
