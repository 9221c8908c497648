"""The evidence and warnings in the plan to abort a transaction, and the explanation of its outcome."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.operations.abort_transaction import AbortTransaction
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AuthorizationError, GuardError, WrongClusterError
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import HANGING_PRODUCER, with_transactions
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.transactions import CoordinatorState
from tests.support.decoded import decoded

ABORT = AbortTransaction("orders", 0, 12)


@pytest.fixture(autouse=True)
def cluster(stage: Stage) -> SimulatedCluster:
    return with_transactions(stage.cluster)


@pytest.mark.slow
async def test_audit_log_identifies_the_marker(stage: Stage) -> None:
    await stage.do(ABORT)
    assert stage.audited == {
        "partition": 0,
        "start_offset": 12,
        "producer_id": 7,
        "producer_epoch": 2,
        "coordinator_epoch": -1,
    }


@pytest.mark.parametrize("state", [None, "Empty", "Ongoing", "PrepareAbort"])
async def test_plan_reports_what_the_coordinator_knows_of_the_producer(stage: Stage, cluster, state) -> None:
    cluster.transactions = {"app": CoordinatorState(HANGING_PRODUCER, state)} if state else {}
    plan = await stage.plan(ABORT)
    assert ("coordinator of app" in plan.facts[-1]) == bool(state)
    assert ("another transaction" in " ".join(plan.warnings)) == (state == "Ongoing")


@pytest.mark.parametrize("name", ["Orders", "__consumer_offsets", "orders"])
async def test_plan_says_whether_offsets_or_records_are_discarded(stage: Stage, cluster, name) -> None:
    stage.cluster.put(name, ((1,),))
    cluster.set_open_transactions({(name, 0, HANGING_PRODUCER): 12})
    assert ("ktui tail" in await stage.warnings(replace(ABORT, topic=decoded(name)))) != name.startswith("__")


@pytest.mark.parametrize(("start", "count"), [(13, 27), (45, 0)])
async def test_later_transaction_holds_back_only_the_offsets_after_its_start(
    stage: Stage, cluster, start, count
) -> None:
    cluster.topics["orders"][0].open[9] = start
    assert f"holds back {count} offsets" in (await stage.plan(replace(ABORT, start_offset=start))).facts[0]


@pytest.mark.parametrize("index", [2, 3])
async def test_missing_partition_is_refused(stage: Stage, index) -> None:
    assert f"has no partition {index}." in await stage.refused(replace(ABORT, partition=index))


async def test_wrong_offset_is_refused_with_the_oldest_open_transactions(stage: Stage, cluster) -> None:
    cluster.set_open_transactions({("orders", 0, number): number for number in range(1, 9)})
    with pytest.raises(GuardError, match=r"start at: 1, 2, 3, 4, 5\."):
        await stage.plan(ABORT)


@pytest.mark.slow
@pytest.mark.parametrize("code", [ErrorCode.PRODUCER_FENCED, ErrorCode.CLUSTER_AUTHORIZATION_FAILED])
async def test_rejected_marker_is_blamed_on_the_epoch_only_if_it_was_fenced(
    stage: Stage, cluster, code
) -> None:
    cluster.reject(ApiKey.WRITE_TXN_MARKERS, code)
    assert ("newer epoch" in await stage.refused(ABORT)) == (code == ErrorCode.PRODUCER_FENCED)


@pytest.mark.slow
async def test_outcome_says_if_other_transactions_cannot_be_checked(stage: Stage, cluster) -> None:
    cluster.reject(ApiKey.LIST_OFFSETS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert (await stage.do(ABORT)).notes[0].startswith("Cannot check")


@pytest.mark.parametrize("producer", [6, 9])
async def test_other_producer_at_the_planned_offset_is_not_aborted(stage: Stage, cluster, producer) -> None:
    plan = await stage.plan(ABORT)
    cluster.set_open_transactions({("orders", 0, producer): 12})
    with pytest.raises(GuardError, match="since the plan"):
        await stage.operator.apply(plan, typed="orders")


@pytest.mark.parametrize(
    "error",
    [AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "denied"), WrongClusterError("another cluster")],
)
async def test_denial_or_wrong_cluster_is_not_reported_as_a_lack_of_proof(stage, error) -> None:
    stage.cluster.intercept(ApiKey.DESCRIBE_PRODUCERS, Mock(side_effect=error))
    with pytest.raises(type(error)):
        await stage.plan(ABORT)


def test_alter_permission_is_not_assumed_to_suffice_before_planning() -> None:
    assert operation_for(ABORT).required_permissions(ABORT)[-1].text == "ClusterAction on Cluster"


@pytest.mark.slow
async def test_accepted_marker_needs_no_other_proof(stage) -> None:
    stage.cluster.takes_effect = False
    assert (await stage.do(ABORT)).is_done
