"""The groups that a plan to delete records names."""

from __future__ import annotations

import re

import pytest

from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import NothingToDoError, RequestError
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_cluster import InMemoryCluster
from tests.adapters.changes.in_memory_groups import with_groups


@pytest.mark.parametrize(
    ("change", "losses"),
    [
        (DeleteRecords("orders", 6), [("billing", "5"), ("audit", "4")]),
        (DeleteRecords("orders", 3), [("audit", "1")]),
        (DeleteRecords("orders", 4, partitions=(1,)), []),
    ],
)
async def test_delete_records_plan_lists_the_groups_that_lose_unread_records(
    admin: FakeAdmin, operator_of: Make, change: DeleteRecords, losses: list[tuple[str, str]]
) -> None:
    with_groups(admin).offsets["audit"] = {("orders", 0): 0, ("orders", 1): 9}
    InMemoryCluster(admin, first=2)
    plan = await operator_of().plan(change)
    assert re.findall(r"(\w+) \(up to (\d+)", " ".join(plan.warnings)) == losses


async def test_delete_records_plan_warns_that_affected_groups_are_unknown_if_list_groups_fails(
    admin: FakeAdmin, operator_of: Make
) -> None:
    with_groups(admin)
    del admin.link.responses[ApiKey.LIST_GROUPS]
    plan = await operator_of().plan(DeleteRecords("orders", 6))
    assert "Cannot determine which groups" in plan.warnings[-1]


async def test_record_deletion_plan_warns_that_groups_were_not_checked_if_the_coordinator_moves(
    admin, operator_of
):
    groups = with_groups(admin)
    admin.brokers = {1: "one:9092"}
    fetch = admin.link.responses[ApiKey.OFFSET_FETCH]

    def respond_and_move(request):
        response = fetch(request)
        groups.fetch_errors["billing"] = ErrorCode.NOT_COORDINATOR
        return response

    admin.link.responses[ApiKey.OFFSET_FETCH] = respond_and_move
    plan = await operator_of().plan(DeleteRecords("orders", 6))
    assert "groups could not be checked" in " ".join(plan.warnings)


async def test_record_deletion_by_time_is_refused_if_the_log_was_truncated_after_planning(
    admin: FakeAdmin, operator_of: Make
) -> None:
    with_groups(admin)
    cluster, executor = InMemoryCluster(admin), operator_of()
    plan = await executor.plan(DeleteRecords("orders", time_ms=8))
    cluster.end = 3
    with pytest.raises(RequestError, match="truncated"):
        await executor.apply(plan, typed="orders")
    assert not cluster.cut


async def test_plan_to_delete_records_by_time_warns_that_out_of_order_older_records_may_remain(
    admin: FakeAdmin, operator_of: Make
) -> None:
    with_groups(admin)
    InMemoryCluster(admin)
    plan = await operator_of().plan(DeleteRecords("orders", time_ms=8))
    assert any("older records follow" in warning for warning in plan.warnings)
    with pytest.raises(NothingToDoError, match="older records follow"):
        await operator_of().plan(DeleteRecords("orders", time_ms=0))
