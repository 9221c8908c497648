"""The groups that a plan to delete records names."""

from __future__ import annotations

import re

import pytest

from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.client.connections.codec import ApiKey
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.little_cluster import LittleCluster
from tests.adapters.changes.little_groups import with_groups


@pytest.mark.parametrize(
    ("change", "losses"),
    [
        (DeleteRecords("orders", 6), [("billing", "5"), ("audit", "4")]),
        (DeleteRecords("orders", 3), [("audit", "1")]),
        (DeleteRecords("orders", 4, partitions=(1,)), []),
    ],
)
async def test_groups_that_lose_unread_records_are_named(
    admin: FakeAdmin, operator_of: Make, change: DeleteRecords, losses: list[tuple[str, str]]
) -> None:
    with_groups(admin).offsets["audit"] = {("orders", 0): 0, ("orders", 1): 9}
    LittleCluster(admin, first=2)
    plan = await operator_of().plan(change)
    assert re.findall(r"(\w+) \(up to (\d+)", " ".join(plan.warnings)) == losses


async def test_groups_that_cannot_be_listed_are_unknown(admin: FakeAdmin, operator_of: Make) -> None:
    with_groups(admin)
    del admin.link.answers[ApiKey.LIST_GROUPS]
    plan = await operator_of().plan(DeleteRecords("orders", 6))
    assert "Cannot determine which groups" in plan.warnings[-1]
