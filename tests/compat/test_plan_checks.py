"""Released checks of plans."""

from __future__ import annotations

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_groups import with_groups
from tests.compat.released_calls import released


async def test_consumer_warnings_name_a_lagging_group() -> None:
    admin = with_groups(FakeAdmin()).admin
    context = PlanContext(admin, ConnectionConfig(), await admin.identity(), ClusterSnapshot())
    warnings = await released("changes.groups.readers").read_consumer_warnings(
        context, admin.topics["orders"]
    )
    assert any("billing (lag 13)" in text for text in warnings)


def test_error_for_a_modified_subject_keeps_its_name() -> None:
    error = released("changes.schemas.schema_operation").subject_modified_error("orders", "deleted")
    assert error.name == "CHANGED_MEANWHILE"
