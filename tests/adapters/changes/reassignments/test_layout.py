"""Reading the layout that the planner needs, and planning a request on it."""

from collections.abc import Mapping
from typing import Any

import pytest

from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.reassignments.layout import build_layout, read_layout
from ktui.adapters.changes.reassignments.request import ReassignmentRequest
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.adapters.partitions.model import Move, PartitionState, PlacementPlan
from ktui.adapters.partitions.replicas import plan_drain
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_orders
from tests.adapters.partitions.layouts import disk
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import broker, kraft, partition, topic

DISK = (disk(1_000, 100),)
ORDERS = kraft([topic("orders", [partition(index, (1, 2), (1, 2)) for index in range(2)])])


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    with_orders(cluster)
    cluster.record_bytes = 0
    return cluster


def test_reassignment_planner_sizes_a_partition_by_its_largest_in_sync_replica() -> None:
    rows = [partition(0, (1, 2), (1, 2)), partition(1, (3, 2), (3,)), partition(2, (3,), (3,), leader=-1)]
    reports = {1: LogDirs(DISK, {"t": {0: 5}}), 2: LogDirs(DISK, {"t": {0: 7, 1: 1}, "secret": {0: 30}})}
    layout = build_layout(kraft([topic("t", rows)]), reports, {})
    assert [(entry.size, entry.state) for entry in layout.partitions] == [
        (7, PartitionState.HEALTHY),
        (None, PartitionState.UNDER_REPLICATED),
        (None, PartitionState.OFFLINE),
    ]
    assert [entry.stored_bytes for entry in layout.brokers] == [5, 38, None]
    assert "1 topic that you are not authorized to describe" in layout.notes[0]


def test_planner_treats_a_partition_being_reassigned_as_already_on_its_target_brokers() -> None:
    snapshot = kraft([topic("t", [partition(0, (1, 4, 3), (1, 3))])], brokers=tuple(map(broker, range(1, 6))))
    running = {("t", 0): Reassignment(adding=(4,), removing=(3,), replicas=(1, 4, 3))}
    reports = {id_: LogDirs(DISK, {"t": {0: size}}) for id_, size in {1: 50, 3: 50, 4: 20}.items()}
    layout = build_layout(snapshot, reports, running)
    assert (layout.partitions[0].replicas, layout.partitions[0].state) == ((1, 4), PartitionState.REASSIGNING)
    assert [(entry.arriving_bytes, entry.leaving_bytes) for entry in layout.brokers[2:4]] == [
        (0, 50),
        (30, 0),
    ]
    assert not plan_drain(layout, 3).moves
    (move,) = plan_drain(build_layout(snapshot, {}, running), 1).moves
    assert (move.partition, move.after) == (("t", 0), (2, 4))


async def test_broker_disk_usage_counts_both_copies_of_a_replica_moving_between_log_directories(
    cluster: SimulatedCluster,
) -> None:
    def directory(path: str, **replica: Any) -> Mapping[str, Any]:
        return {
            "log_dir": path,
            "topics": [{"name": "orders", "partitions": [{"partition_index": 0, **replica}]}],
        }

    results = [directory("/a", partition_size=50), directory("/b", partition_size=20, is_future_key=True)]
    cluster.intercept(ApiKey.DESCRIBE_LOG_DIRS, lambda request: {"results": results})
    layout = await read_layout(cluster.admin, ORDERS, 5)
    first = layout.brokers[0]
    assert (first.stored_bytes, first.arriving_bytes, first.leaving_bytes) == (70, 30, 50)
    assert (layout.partitions[0].size, layout.partitions[0].state) == (50, PartitionState.CHANGING_DIRECTORY)


async def test_planner_reports_the_disk_usage_of_an_unresponsive_broker_as_unknown(
    cluster: SimulatedCluster,
) -> None:
    cluster.dead = {2}
    layout = await read_layout(cluster.admin, ORDERS, 5)
    assert [entry.stored_bytes for entry in layout.brokers] == [0, None, 0]
    assert layout.notes[0].startswith("Cannot read the sizes on broker 2: ")


async def test_broker_drain_is_planned_without_partition_sizes_if_describe_on_cluster_is_denied(
    cluster: SimulatedCluster,
) -> None:
    for api in (ApiKey.DESCRIBE_LOG_DIRS, ApiKey.LIST_PARTITION_REASSIGNMENTS):
        cluster.intercept(api, lambda request: {"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED})
    plan = await ReassignmentRequest(from_broker=2).plan(cluster.admin, ORDERS, 5)
    # Broker 1 led both partitions, so the new replica takes over one.
    assert [move.after for move in plan.moves] == [(3, 1), (1, 3)]
    assert "Cannot read the sizes on brokers 1, 2 and 3: this requires Describe on Cluster." in plan.notes


async def test_replication_factor_change_is_planned_only_for_the_selected_partitions(
    cluster: SimulatedCluster,
) -> None:
    plan = await ReassignmentRequest({"orders": (1,)}, factor=3).plan(cluster.admin, ORDERS, 5)
    # Broker 1 leads the other partition too, so the new replica takes over this one.
    assert [(move.partition, move.after) for move in plan.moves] == [(("orders", 1), (3, 1, 2))]
    with pytest.raises(RequestError, match="Topic nobody does not exist"):
        await ReassignmentRequest(("nobody",), factor=3).plan(cluster.admin, ORDERS, 5)


async def test_reassignment_planning_error_names_the_request_that_timed_out(
    cluster: SimulatedCluster,
) -> None:
    def time_out(_: Any) -> Mapping[str, Any]:
        raise NoResponseError("no response within 5 s")

    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, time_out)
    with pytest.raises(
        NoResponseError, match=r"^Cannot plan the moves\. ListPartitionReassignments failed: no resp"
    ):
        await read_layout(cluster.admin, ORDERS, 5)


@pytest.mark.parametrize("how", [("from_broker", 1), ("moves", ("orders:0=1",))])
def test_disk_limit_option_is_accepted_for_a_broker_drain_and_for_explicit_assignments(
    how: tuple[str, object],
) -> None:
    wanted = (
        ReassignOperation().build_change({"topics": (), "throttle": None, "limit": 0.9, "how": how}).wanted
    )
    assert (wanted.limit, wanted.has_limit) == (0.9, True)


@pytest.mark.slow
async def test_reassignment_sets_the_planned_log_directories_before_it_starts(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    placement = PlacementPlan((Move(("orders", 0), (1, 2), (1, 3), 5, {3: "/b"}),), (), notes=("A note.",))
    plan = await operator.plan(Reassign({("orders", 0): (1, 3)}, placement=placement))
    assert "A note." in plan.warnings
    await operator.apply(plan, typed="yes")
    assert [api for api, _ in cluster.changes] == [
        ApiKey.ALTER_REPLICA_LOG_DIRS,
        ApiKey.ALTER_PARTITION_REASSIGNMENTS,
    ]
    assert cluster.changes[0][1].dirs[0].path == "/b"
