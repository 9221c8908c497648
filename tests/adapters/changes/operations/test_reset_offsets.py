"""What the plan of an offset reset selects, shows and warns about."""

import re
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.groups.recent_commits import Committers
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations.reset_offsets import ResetOffsetsOperation
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    GuardError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.parsing.fields import ZonedTimestamp
from ktui.adapters.common.request_errors import SimilarNameError
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import with_groups

FIRST = (("orders", (0,)),)
LATEST = ResetOffsets("billing", ResetTarget.LATEST)
SHIFT = ResetOffsets("billing", ResetTarget.SHIFT, 1)
OPERATION = ResetOffsetsOperation()


@pytest.mark.parametrize(
    ("aim", "expected"),
    [
        (("to_latest", True), replace(LATEST, only=FIRST)),
        (("shift_by", 1), replace(SHIFT, only=FIRST)),
        (
            ("to_time", ZonedTimestamp(7, None)),
            ResetOffsets("billing", ResetTarget.TIME, 7, FIRST, zone=None),
        ),
        (("from_file", "a.csv"), ResetOffsets("billing", ResetTarget.FILE, file="a.csv")),
    ],
)
def test_each_target_field_builds_its_reset(aim, expected) -> None:
    assert OPERATION.build_change({"group": "billing", "aim": aim, "only": FIRST}) == expected


def test_offsets_file_is_read_only_once(tmp_path: Path) -> None:
    (path := tmp_path / "a.csv").write_text("orders,0,7\n")
    change = OPERATION.with_files(ResetOffsets("billing", ResetTarget.FILE, file=str(path)))
    path.unlink()
    assert OPERATION.with_files(change).listed == {("orders", 0): 7}
    assert OPERATION.with_files(LATEST) == LATEST


@pytest.mark.parametrize(
    ("change", "script", "options"),
    [
        (LATEST, "consumer", "--to-latest --all-topics"),
        (replace(SHIFT, only=FIRST), "consumer", "--shift-by 1 --topic orders:0"),
        (replace(LATEST, is_share_group=True), "share", "--to-latest --all-topics"),
        (replace(LATEST, aim=ResetTarget.FILE, file="a", is_share_group=True), "share", "--from-file a"),
        (replace(SHIFT, is_share_group=True), None, None),
        (replace(LATEST, aim=ResetTarget.SKIP), None, None),
    ],
)
def test_kafka_command_has_the_same_scope_or_is_omitted(change, script, options) -> None:
    expected = (
        f"kafka-{script}-groups.sh --group billing --reset-offsets {options} --execute" if script else ""
    )
    assert " ".join(OPERATION.kafka_command_args(change)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("change", "value"), [(LATEST, None), (SHIFT, 1)])
async def test_audit_log_has_a_value_only_for_targets_that_take_one(stage: Stage, change, value) -> None:
    await stage.do(change)
    assert stage.audited["value"] == value


@pytest.mark.parametrize(("only", "refusals"), [((), 1), ((("others", None),), 0)])
async def test_guards_see_the_topics_of_an_unplanned_reset(cluster, operator_of, only, refusals) -> None:
    with_groups(cluster)
    executor = operator_of(ConnectionConfig(protected_topics=("orders",)))
    assert len(await executor.refusals(replace(LATEST, only=only))) == refusals


@pytest.mark.slow
@pytest.mark.parametrize(
    ("moving", "staying", "rest"),
    [
        (200, 0, ()),
        (201, 0, ("and 1 more",)),
        (450, 0, ("and 250 more",)),
        (200, 250, ("250 partitions already at the target offset",)),
    ],
)
async def test_plan_counts_the_partitions_that_it_does_not_list(stage: Stage, moving, staying, rest) -> None:
    stage.cluster.put("orders", ((0,),) * (moving + staying))
    stage.offsets.update(
        {("orders", index): offset for index, offset in enumerate([3] * moving + [10] * staying)}
    )
    plan = await stage.plan(LATEST)
    assert (plan.facts[200:], plan.warnings) == (rest, ())


@pytest.mark.parametrize(("count", "ending"), [(5, "gone 4."), (6, "gone 4, ….")])
async def test_plan_names_the_first_partitions_that_no_longer_exist(stage: Stage, count, ending) -> None:
    stage.offsets.update({("gone", index): 1 for index in range(count)})
    assert (await stage.warnings(LATEST)).endswith(ending)


@pytest.mark.slow
@pytest.mark.parametrize("only", [(), (("orders", None),)])
async def test_shift_skips_and_names_the_partitions_without_an_offset(stage: Stage, only) -> None:
    stage.cluster.put("orders", ((1,),) * 9)
    (warning,) = (await stage.plan(replace(SHIFT, only=only))).warnings
    assert re.findall(r"orders (\d)", warning) == list("23456")
    await stage.do(replace(SHIFT, only=only))
    assert stage.offsets == {("orders", 0): 4, ("orders", 1): 5}


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (replace(SHIFT, only=(("others", None),)), "no committed offset in others 0.* Reset to"),
        (replace(SHIFT, group="biling", only=FIRST), "does not exist.* Did you mean billing"),
        (replace(LATEST, only=(("orders", (0, 7, 8)),)), "no partition 7"),
        (ResetOffsets("billing", ResetTarget.OFFSET, 1_700_000_000_000), "--to-time"),
    ],
)
async def test_impossible_reset_is_refused_with_its_reason(stage: Stage, change, reason) -> None:
    with pytest.raises(AdapterError, match=reason):
        await stage.plan(change)


async def test_mistyped_group_is_refused_with_a_similar_name_and_the_way_to_create_it(stage: Stage) -> None:
    with pytest.raises(SimilarNameError, match=r"Did you mean billing\? To set offsets for a new group"):
        await stage.plan(ResetOffsets("biling", ResetTarget.LATEST))


@pytest.mark.parametrize(("shift", "clamped"), [(-4, ["0"]), (-3, []), (996, []), (997, ["1"])])
async def test_plan_names_the_partitions_whose_target_is_out_of_range(stage: Stage, shift, clamped) -> None:
    stage.cluster.fill(end=1_000)
    assert re.findall(r"orders (\d)", await stage.warnings(replace(SHIFT, value=shift))) == clamped


@pytest.mark.parametrize("only", [(), FIRST])
async def test_hidden_topics_matter_only_to_a_reset_of_all_topics(stage: Stage, only) -> None:
    stage.cluster.hidden = {"__consumer_offsets"}
    assert ("not authorized" in await stage.warnings(replace(LATEST, only=only))) == (not only)


@pytest.mark.parametrize(
    ("group", "topic", "ending"),
    [
        ("billing", "orders", "those offsets."),
        ("billing", "others", "had none."),
        ("new", "orders", "the group."),
    ],
)
async def test_undo_advice_removes_what_the_reset_creates(stage: Stage, group, topic, ending) -> None:
    assert (await stage.plan(replace(LATEST, group=group, only=((topic, None),)))).undo.endswith(ending)


@pytest.mark.parametrize("committed", [3, 4])
async def test_skip_passes_exactly_the_next_record(stage: Stage, monkeypatch, committed) -> None:
    stage.offsets["orders", 0] = committed
    record = Record("orders", 0, committed, 0, TimestampType.CREATE, None, None)
    monkeypatch.setattr(RecordStream, "first", AsyncMock(return_value=[record]))
    plan = await stage.plan(ResetOffsets("billing", ResetTarget.SKIP, only=FIRST))
    assert (plan.change.moves[0].after, plan.request.partition(":")[0]) == (committed + 1, "OffsetCommit")
    assert "no other readable" not in plan.warnings[0]


@pytest.mark.parametrize("only", [(), (("orders", None),)])
def test_skip_needs_explicit_partitions(only) -> None:
    with pytest.raises(ConfigError):
        OPERATION.check(ResetOffsets("billing", ResetTarget.SKIP, only=only))


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["classic", "share"])
async def test_only_a_consumer_group_is_checked_for_clients_that_undo_the_reset(
    stage: Stage, monkeypatch, kind
) -> None:
    stage.cluster.group_types["billing"] = kind
    monkeypatch.setattr(
        f"{OPERATION.__module__}.read_committers",
        AsyncMock(return_value=Committers(None, ("Still committing.",))),
    )
    assert ("Still committing." in await stage.warnings(LATEST)) == (kind == "classic")


@pytest.mark.slow
@pytest.mark.parametrize("target", [499, 500, 501])
async def test_share_group_proves_a_lost_reset_only_by_having_moved(stage: Stage, target) -> None:
    stage.cluster.fill(end=1_000)
    stage.cluster.group_types["billing"] = "share"
    stage.offsets["orders", 0] = 500
    stage.cluster.disconnects_after = {ApiKey.ALTER_SHARE_GROUP_OFFSETS}
    with pytest.raises(UnknownOutcomeError) if target == 500 else nullcontext():
        assert (await stage.do(ResetOffsets("billing", ResetTarget.OFFSET, target, FIRST))).is_done


@pytest.mark.parametrize("aim", [ResetTarget.OFFSET, ResetTarget.TIME])
def test_absolute_target_cannot_be_negative(aim) -> None:
    OPERATION.check(ResetOffsets("billing", aim, 0))
    with pytest.raises(ConfigError):
        OPERATION.check(ResetOffsets("billing", aim, -1))


@pytest.mark.slow
@pytest.mark.parametrize(("start", "is_outdated"), [(3, False), (4, False), (5, True)])
async def test_plan_is_outdated_once_its_target_is_deleted(stage: Stage, start, is_outdated) -> None:
    plan = await stage.plan(SHIFT)
    stage.cluster.fill(first=start)
    with pytest.raises(GuardError, match="orders 0 were deleted") if is_outdated else nullcontext():
        assert (await stage.operator.apply(replace(plan, is_reviewed=True), typed="yes")).is_done


@pytest.mark.parametrize(
    "code",
    [ErrorCode.GROUP_AUTHORIZATION_FAILED, ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.THROTTLING_QUOTA_EXCEEDED],
)
async def test_only_a_missing_group_gets_advice_on_creating_it(stage: Stage, monkeypatch, code) -> None:
    error = RequestError(int(code), code.name, "Failed.")
    monkeypatch.setattr(f"{OPERATION.__module__}.require_group", AsyncMock(side_effect=error))
    assert ("new group" in await stage.refused(LATEST)) is (code is ErrorCode.GROUP_ID_NOT_FOUND)


@pytest.mark.slow
@pytest.mark.parametrize("only", [(), FIRST])
async def test_lost_commit_is_proved_by_the_selected_partitions(stage: Stage, only) -> None:
    stage.cluster.disconnects_after = {ApiKey.OFFSET_COMMIT}
    assert (await stage.do(replace(LATEST, only=only))).is_done


@pytest.mark.parametrize(
    ("now", "unseen", "reason"),
    [
        (3, None, None),
        (10, None, None),
        (5, None, "3 to 5"),
        (5, "hidden", "3 to 5"),
        (None, None, "3 to none"),
        (None, "hidden", None),
    ],
)
async def test_plan_is_outdated_if_an_offset_is_known_to_have_moved(
    stage: Stage, now, unseen, reason
) -> None:
    plan = await stage.plan(replace(LATEST, only=FIRST))
    (offsets,) = (each for each in plan.preconditions if each.name == "group offsets")
    with pytest.raises(GuardError, match=reason) if reason else nullcontext():
        offsets.check(Mock(offsets={} if now is None else {("orders", 0): now}, unseen=unseen))


@pytest.mark.slow
async def test_partly_denied_reset_counts_the_offsets_and_names_the_permission(stage: Stage) -> None:
    stage.cluster.put("orders", ((1,),) * 8)
    codes = [ErrorCode.TOPIC_AUTHORIZATION_FAILED] * 3 + [0] * 5
    rows = [{"partition_index": index, "error_code": code} for index, code in enumerate(codes)]
    stage.cluster.intercept(
        ApiKey.OFFSET_COMMIT, lambda _: {"topics": [{"name": "orders", "partitions": rows}]}
    )
    outcome = await stage.do(replace(LATEST, only=(("orders", None),)))
    assert not outcome.is_done
    assert re.match(r"5 of 8 offsets.*Read on topic orders", outcome.message)
