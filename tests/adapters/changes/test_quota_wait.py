"""A request that the mutation quota throttles is checked again and resent, and a validation spares that quota."""

import asyncio
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.dry_run import validate_if_possible
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    GuardError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.request_errors import MutedError
from tests.adapters.changes.audit_lines import phases
from tests.adapters.changes.scenarios import validated_creations, with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster

THROTTLED = ErrorCode.THROTTLING_QUOTA_EXCEEDED
RATE = {"controller_mutation_rate": 1.0}


@pytest.fixture(autouse=True)
def cluster(cluster) -> SimulatedCluster:
    with_orders(cluster)
    return cluster


def throttle(cluster, api: ApiKey, waits: dict[str, list[float]]) -> list[str]:
    """Throttle each topic's first requests by these times, and return the list of all requests' topics."""
    requests = []

    def respond(request):
        (topic,) = request.topics
        name = topic.name or cluster._topic_named_by(topic.topic_id)
        requests.append(name)
        if waits.get(name):
            cluster.reject(api, THROTTLED, throttle_s=waits[name].pop(0))
        response = cluster.serve(request)
        cluster.restore()
        cluster.intercept(api, respond)
        return response

    cluster.intercept(api, respond)
    return requests


async def apply(executor, change, on_wait=lambda progress: None, *, is_prompted=True):
    plan = await executor.plan(change)
    plan = as_reviewed(plan) if is_prompted else plan
    return await executor.apply(
        plan, typed=plan.confirmation.expected, report=lambda one: one.cancel_wait and on_wait(one)
    )


@pytest.mark.slow
async def test_throttled_creation_shows_the_wait_and_is_resent(cluster, operator_of, paths) -> None:
    requests = throttle(cluster, ApiKey.CREATE_TOPICS, {"new": [13]})
    shown = []
    assert (await apply(operator_of(), CreateTopic("new", 24), shown.append)).is_done
    assert (requests, ["13s" in one.message for one in shown]) == (["new", "new"], [True])
    assert phases(paths) == [("intent", None), ("result", "done")]


@pytest.mark.slow
async def test_throttled_partitions_are_resent(cluster, operator_of) -> None:
    cluster.reject(ApiKey.CREATE_PARTITIONS, THROTTLED)
    await apply(operator_of(), AddPartitions("orders", 5), lambda _: cluster.restore())
    assert len(cluster.describe("orders").partitions) == 5


async def test_muted_connection_is_waited_for_like_a_throttle(cluster, operator_of) -> None:
    cluster.admin.create = AsyncMock(side_effect=[MutedError(THROTTLED, "not sent", 20), ChangeResult(44)])
    with pytest.raises(RequestError) as refused:
        await apply(operator_of(), CreateTopic("new"))
    assert refused.value.code == 44


@pytest.mark.parametrize(
    ("timeout_s", "waits", "sent"),
    [(None, [61], 1), (None, [40, 40], 2), (5, [6], 1), (200, [90, 90, 90], 3)],
)
async def test_wait_is_limited_to_a_minute_or_a_typed_timeout(
    cluster, operator_of, timeout_s, waits, sent
) -> None:
    requests = throttle(cluster, ApiKey.CREATE_TOPICS, {"new": list(waits)})
    target = ConnectionConfig(timeout_s=timeout_s or 10, is_timeout_typed=bool(timeout_s))
    with pytest.raises(RequestError) as refused:
        await apply(operator_of(target), CreateTopic("new"))
    assert (refused.value.code, len(requests)) == (THROTTLED, sent)


@pytest.mark.slow
async def test_only_the_throttled_topic_is_resent(cluster, operator_of) -> None:
    requests = throttle(cluster, ApiKey.DELETE_TOPICS, {"others": [5]})
    outcome = await apply(operator_of(), DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert (outcome.is_done, requests, cluster.topics) == (True, ["orders", "others", "others"], {})


@pytest.mark.slow
async def test_cancelled_wait_keeps_the_remaining_topics(cluster, operator_of) -> None:
    cluster.put("third", ((1,),))
    requests = throttle(cluster, ApiKey.DELETE_TOPICS, {"others": [5]})
    change = DeleteTopics(tuple(map(DeleteTopic, ("orders", "others", "third"))))
    outcome = await apply(operator_of(), change, lambda progress: progress.cancel_wait())
    assert (outcome.is_done, requests, [*cluster.topics]) == (
        False,
        ["orders", "others"],
        ["others", "third"],
    )


async def test_interrupted_wait_is_audited_as_not_sent(cluster, operator_of, paths) -> None:
    throttle(cluster, ApiKey.CREATE_TOPICS, {"new": [5]})
    task = asyncio.create_task(apply(operator_of(), CreateTopic("new"), lambda _: task.cancel()))
    await asyncio.wait([task])
    assert (phases(paths)[-1], "new" in cluster.topics) == (("result", "not sent"), False)


@pytest.mark.slow
@pytest.mark.parametrize("error", [ConnectionLostError, ProtocolError])
@pytest.mark.parametrize(
    ("api", "change"),
    [(ApiKey.CREATE_TOPICS, CreateTopic("new")), (ApiKey.DELETE_TOPICS, DeleteTopic("orders"))],
)
async def test_failed_recheck_is_audited_as_not_sent(cluster, operator_of, paths, error, api, change) -> None:
    requests = throttle(cluster, api, {change.name: [5]})

    def fail_while_another_user_acts(_) -> None:
        cluster.admin.identity = AsyncMock(side_effect=error("closed"))
        cluster.put("new", ((1,),))
        del cluster.topics["orders"]

    with pytest.raises(AdapterError, match="was not"):
        await apply(operator_of(), change, fail_while_another_user_acts)
    assert (requests, phases(paths)[-1]) == ([change.name], ("result", "not sent"))


@pytest.mark.slow
async def test_script_notices_a_reassignment_that_starts_during_the_wait(cluster, operator_of) -> None:
    cluster.reject(ApiKey.CREATE_PARTITIONS, THROTTLED)

    def reassign(_) -> None:
        cluster.restore()
        cluster.moving = {("orders", 0): ((2,), (1,))}
        cluster.edit("orders", replicas=(2, 1), isr=(1,))

    with pytest.raises(GuardError) as refused:
        await apply(operator_of(), AddPartitions("orders", 5), reassign, is_prompted=False)
    assert (refused.value.guard, len(cluster.describe("orders").partitions)) == (GuardName.REASSIGNMENT, 2)


@pytest.mark.slow
@pytest.mark.parametrize("is_prompted", [True, False])
async def test_records_that_arrive_during_the_wait_save_the_topic(cluster, operator_of, is_prompted) -> None:
    change = DeleteTopic("orders", skips_prompt=not is_prompted)
    throttle(cluster, ApiKey.DELETE_TOPICS, {"orders": [5]})
    with pytest.raises(GuardError) as refused:
        await apply(operator_of(), change, lambda _: cluster.fill(end=11), is_prompted=is_prompted)
    assert (refused.value.guard, "orders" in cluster.topics) == (GuardName.OUTDATED, True)


async def test_another_cluster_gets_no_resent_request(cluster, operator_of) -> None:
    throttle(cluster, ApiKey.CREATE_TOPICS, {"new": [5]})
    with pytest.raises(GuardError):
        await apply(operator_of(), CreateTopic("new"), lambda _: setattr(cluster, "cluster_id", "other"))
    assert "new" not in cluster.topics


@pytest.mark.parametrize(
    ("quotas", "partitions"),
    [
        ({}, 60),
        ({(("user", None),): {"producer_byte_rate": 1.0}}, 60),
        ({(("user", "bob"),): RATE, (("user", "alice"), ("client-id", "ci")): RATE}, 60),
        ({(("user", "alice"),): RATE}, 1),
        ({(("user", None), ("client-id", "ktui")): RATE}, 1),
        ({(("client-id", None),): RATE}, 1),
    ],
)
async def test_dry_run_is_reduced_only_by_a_quota_that_applies(cluster, paths, quotas, partitions) -> None:
    cluster.quotas = quotas
    executor = ChangeExecutor(cluster.admin, ConnectionConfig(), principal="User:alice", paths=paths)
    change = CreateTopic("new", 60, 2, {"retention.ms": "-1"})
    plan, obstacle = await validate_if_possible(executor, await executor.plan(change))
    assert (obstacle, validated_creations(cluster)) == (None, [replace(change, partitions=partitions)])
    assert any("one partition" in text for text in plan.warnings) is (partitions == 1)


async def test_reduced_dry_run_adds_one_partition_with_its_assignment(cluster, operator_of) -> None:
    cluster.quotas = {(("user", None),): RATE}
    executor = operator_of()
    await validate_if_possible(executor, await executor.plan(AddPartitions("orders", 4, ((1, 2), (2, 3)))))
    (topic,) = dict(cluster.requests)[ApiKey.CREATE_PARTITIONS].topics
    assert (topic.count, len(topic.assignments)) == (3, 1)


@pytest.mark.parametrize("suspect", [(1, 7), (7, 8), (2, 2), (2,)])
async def test_reduced_dry_run_adds_the_most_doubtful_partition(cluster, operator_of, suspect) -> None:
    cluster.quotas = {(("user", None),): RATE}
    executor = operator_of()
    change = AddPartitions("orders", 5, ((1, 2), suspect, (2, 1)))
    await validate_if_possible(executor, await executor.plan(change))
    (topic,) = dict(cluster.requests)[ApiKey.CREATE_PARTITIONS].topics
    assert [tuple(one.broker_ids) for one in topic.assignments] == [suspect]


async def test_reduced_dry_run_creates_the_partition_on_an_unknown_broker(cluster, operator_of) -> None:
    cluster.quotas = {(("user", None),): RATE}
    executor = operator_of()
    change = CreateTopic("new", assignment=((1,), (7,)))
    await validate_if_possible(executor, await executor.plan(change))
    assert [one.assignment for one in validated_creations(cluster)] == [((7,),)]


@pytest.mark.parametrize(
    ("change", "is_rejected"),
    [
        (CreateTopic("new", 10_001), True),
        (AddPartitions("orders", 10_003), True),
        (AddPartitions("orders", 10_002), False),
    ],
)
async def test_reduced_dry_run_applies_the_limit_of_kraft(cluster, operator_of, change, is_rejected) -> None:
    cluster.quotas = {(("user", None),): RATE}
    executor = operator_of()
    plan = await executor.plan(change)
    with pytest.raises(RequestError, match="10,001") if is_rejected else nullcontext():
        await validate_if_possible(executor, plan)
    assert (validated_creations(cluster), ApiKey.CREATE_PARTITIONS in dict(cluster.requests)) == (
        [],
        not is_rejected,
    )


async def test_zookeeper_brokers_are_not_queried_for_quotas(cluster, operator_of) -> None:
    cluster.quotas = {(("user", None),): RATE}
    cluster.mode = Mode.ZOOKEEPER
    executor = operator_of()
    await validate_if_possible(executor, await executor.plan(CreateTopic("new", 60)))
    assert validated_creations(cluster) == [CreateTopic("new", 60)]
    assert ApiKey.DESCRIBE_CLIENT_QUOTAS not in dict(cluster.requests)


async def test_policy_gives_a_verdict_only_on_the_real_request(cluster, operator_of) -> None:
    cluster.quotas = {(("user", None),): RATE}
    executor = operator_of()
    cluster.reject(ApiKey.CREATE_TOPICS, ErrorCode.POLICY_VIOLATION)
    plan = await executor.plan(CreateTopic("new", 60))
    assert "policy" in (await validate_if_possible(executor, plan))[1]
    cluster.quotas.clear()
    with pytest.raises(RequestError):
        await validate_if_possible(executor, plan)


@pytest.mark.slow
async def test_deletion_on_a_compatible_server_is_not_checked_by_a_validation(cluster, operator_of) -> None:
    cluster.mode = Mode.UNKNOWN
    cluster.admin.is_marked_for_deletion = AsyncMock()
    assert (await apply(operator_of(), DeleteTopic("orders"))).is_done
    assert not cluster.admin.is_marked_for_deletion.called
