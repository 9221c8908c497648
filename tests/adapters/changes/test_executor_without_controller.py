"""Plans that are made while the cluster has no active controller."""

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.mark.parametrize("has_no_controller", [True, False])
@pytest.mark.parametrize(
    ("change", "needs_controller"),
    [(CreateTopic("new"), True), (DeleteTopic("orders"), True), (DeleteRecords("orders", 6), False)],
    ids=["create", "delete", "delete-records"],
)
async def test_plan_warns_about_a_missing_controller_only_if_the_change_needs_one(
    cluster: SimulatedCluster,
    paths: ChangePaths,
    change: Change,
    needs_controller: bool,
    has_no_controller: bool,
) -> None:
    with_groups(cluster)
    cluster.fill(first=2)
    snapshot = ClusterSnapshot(has_no_controller=has_no_controller)

    plan = await ChangeExecutor(
        cluster.admin, ConnectionConfig(), paths=paths, snapshot=lambda: snapshot
    ).plan(change)

    warns = any("no active controller" in warning for warning in plan.warnings)
    assert warns == (needs_controller and has_no_controller)
