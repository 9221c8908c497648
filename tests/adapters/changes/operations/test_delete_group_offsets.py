"""The plan to delete a group's offsets."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError
from tests.adapters.changes.operations.group_stage import Stage

DELETE = DeleteGroupOffsets("billing", ("orders",))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "script", "api"),
    [("classic", "consumer", "OffsetDelete"), ("share", "share", "DeleteShareGroupOffsets")],
)
async def test_plan_follows_the_group_type(stage: Stage, kind, script, api) -> None:
    stage.cluster.group_types["billing"] = kind
    plan = await stage.plan(DELETE)
    assert plan.kafka_command.startswith(f"kafka-{script}-groups.sh")
    assert plan.request.startswith(api)
    assert ("delivery counts" in " ".join(plan.warnings)) == (kind == "share")


@pytest.mark.slow
async def test_audit_log_keeps_the_offsets_that_a_long_plan_omits(stage: Stage) -> None:
    stage.offsets.update({("orders", index): 7 for index in range(210)})
    assert (await stage.plan(DELETE)).facts[-1] == "orders 199   7 → none"
    await stage.do(DELETE)
    assert stage.audited["offsets"] == [["orders", index, 7] for index in range(210)]


def test_unplanned_deletion_assumes_a_consumer_group() -> None:
    assert operation_for(DELETE).kafka_command_args(DELETE)[0] == "kafka-consumer-groups.sh"


async def test_planned_deletion_is_a_value_without_the_state_of_the_group(stage) -> None:
    planned = (await stage.plan(DELETE)).change
    expected = replace(DELETE, offsets=(("orders", 0, 3), ("orders", 1, 4)))
    assert (planned, repr(planned)) == (expected, repr(expected))


@pytest.mark.slow
async def test_rejection_of_every_partition_names_the_consumed_topic(stage) -> None:
    stage.offsets.update({("orders", index): 7 for index in range(300)})
    stage.cluster.reject_next(ApiKey.OFFSET_DELETE, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC)
    assert "consuming orders." in await stage.refused(DELETE)


@pytest.mark.slow
async def test_partitions_can_be_chosen_and_what_has_no_offset_is_named(stage: Stage) -> None:
    plan = await stage.plan(DeleteGroupOffsets("billing", ("orders:1,9", "others")))
    assert plan.change.offsets == (("orders", 1, 4),)
    assert "billing has no offsets to delete for others, orders:9." in plan.warnings
    stage.cluster.group_types["billing"] = "share"
    with pytest.raises(ConfigError, match="only for whole topics"):
        await stage.plan(DeleteGroupOffsets("billing", ("orders:1",)))
