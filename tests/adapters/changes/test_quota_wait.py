"""A request that the mutation quota throttles is checked again and resent, and a validation spares that quota."""

from __future__ import annotations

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
from tests.adapters.changes.in_memory_cluster import InMemoryCluster, with_orders
from tests.adapters.changes.in_memory_quotas import InMemoryQuotas

THROTTLED = ErrorCode.THROTTLING_QUOTA_EXCEEDED
RATE = {"controller_mutation_rate": 1.0}


@pytest.fixture(autouse=True)
def cluster(admin) -> InMemoryCluster:
    with_orders(admin)
    return InMemoryCluster(admin)


def throttle(admin, method: str, waits: dict[str, list[float]]) -> list[str]:
    """Throttle each topic's first requests by these times, and return the list of all requests' topics."""
    real = getattr(admin, method)
    requests = []

    async def send(spec, **options):
        requests.append(spec.name)
        if waits.get(spec.name):
            return ChangeResult(THROTTLED, throttled_s=waits[spec.name].pop(0))
        return await real(spec, **options)

    setattr(admin, method, send)
    return requests


async def apply(executor, change, on_wait=lambda progress: None, *, is_prompted=True):
    plan = await executor.plan(change)
    plan = as_reviewed(plan) if is_prompted else plan
    return await executor.apply(
        plan, typed=plan.confirmation.expected, report=lambda one: one.cancel_wait and on_wait(one)
    )


async def test_throttled_creation_shows_the_wait_and_is_resent(admin, operator_of, paths) -> None:
    requests = throttle(admin, "create", {"new": [13]})
    shown = []
    assert (await apply(operator_of(), CreateTopic("new", 24), shown.append)).is_done
    assert (requests, ["13s" in one.message for one in shown]) == (["new", "new"], [True])
    assert phases(paths) == [("intent", None), ("result", "done")]


async def test_throttled_partitions_are_resent(admin, cluster, operator_of) -> None:
    cluster.errors[ApiKey.CREATE_PARTITIONS] = (THROTTLED, None)
    await apply(operator_of(), AddPartitions("orders", 5), lambda _: cluster.errors.clear())
    assert len(admin.topics["orders"].partitions) == 5


async def test_muted_connection_is_waited_for_like_a_throttle(admin, operator_of) -> None:
    admin.create = AsyncMock(side_effect=[MutedError(THROTTLED, "not sent", 20), ChangeResult(44)])
    with pytest.raises(RequestError) as refused:
        await apply(operator_of(), CreateTopic("new"))
    assert refused.value.code == 44


@pytest.mark.parametrize(
    ("timeout_s", "waits", "sent"),
    [(None, [61], 1), (None, [40, 40], 2), (5, [6], 1), (200, [90, 90, 90], 3)],
)
async def test_wait_is_limited_to_a_minute_or_a_typed_timeout(
    admin, operator_of, timeout_s, waits, sent
) -> None:
    requests = throttle(admin, "create", {"new": list(waits)})
    target = ConnectionConfig(timeout_s=timeout_s or 10, is_timeout_typed=bool(timeout_s))
    with pytest.raises(RequestError) as refused:
        await apply(operator_of(target), CreateTopic("new"))
    assert (refused.value.code, len(requests)) == (THROTTLED, sent)


async def test_only_the_throttled_topic_is_resent(admin, operator_of) -> None:
    requests = throttle(admin, "delete", {"others": [5]})
    outcome = await apply(operator_of(), DeleteTopics((DeleteTopic("orders"), DeleteTopic("others"))))
    assert (outcome.is_done, requests, admin.topics) == (True, ["orders", "others", "others"], {})


async def test_cancelled_wait_keeps_the_remaining_topics(admin, operator_of) -> None:
    admin.put("third", ((1,),))
    requests = throttle(admin, "delete", {"others": [5]})
    change = DeleteTopics(tuple(map(DeleteTopic, ("orders", "others", "third"))))
    outcome = await apply(operator_of(), change, lambda progress: progress.cancel_wait())
    assert (outcome.is_done, requests, [*admin.topics]) == (False, ["orders", "others"], ["others", "third"])


async def test_interrupted_wait_is_audited_as_not_sent(admin, operator_of, paths) -> None:
    throttle(admin, "create", {"new": [5]})
    task = asyncio.create_task(apply(operator_of(), CreateTopic("new"), lambda _: task.cancel()))
    await asyncio.wait([task])
    assert (phases(paths)[-1], "new" in admin.topics) == (("result", "not sent"), False)


@pytest.mark.parametrize("error", [ConnectionLostError, ProtocolError])
@pytest.mark.parametrize(
    ("method", "change"), [("create", CreateTopic("new")), ("delete", DeleteTopic("orders"))]
)
async def test_failed_recheck_is_audited_as_not_sent(
    admin, operator_of, paths, error, method, change
) -> None:
    requests = throttle(admin, method, {change.name: [5]})

    def fail_while_another_user_acts(_) -> None:
        admin.identity = AsyncMock(side_effect=error("closed"))
        admin.put("new", ((1,),))
        del admin.topics["orders"]

    with pytest.raises(AdapterError, match="was not"):
        await apply(operator_of(), change, fail_while_another_user_acts)
    assert (requests, phases(paths)[-1]) == ([change.name], ("result", "not sent"))


async def test_script_notices_a_reassignment_that_starts_during_the_wait(admin, cluster, operator_of) -> None:
    cluster.errors[ApiKey.CREATE_PARTITIONS] = (THROTTLED, None)
    orders = admin.topics["orders"]

    def reassign(_) -> None:
        cluster.errors.clear()
        cluster.moving = {("orders", 0): ((2,), (1,))}
        rows = tuple(replace(row, replicas=(2, 1), isr=(1,)) for row in orders.partitions)
        admin.topics["orders"] = replace(orders, partitions=rows)

    with pytest.raises(GuardError) as refused:
        await apply(operator_of(), AddPartitions("orders", 5), reassign, is_prompted=False)
    assert (refused.value.guard, len(admin.topics["orders"].partitions)) == (GuardName.REASSIGNMENT, 2)


@pytest.mark.parametrize("is_prompted", [True, False])
async def test_records_that_arrive_during_the_wait_save_the_topic(
    admin, cluster, operator_of, is_prompted
) -> None:
    change = DeleteTopic("orders", skips_prompt=not is_prompted)
    throttle(admin, "delete", {"orders": [5]})
    with pytest.raises(GuardError) as refused:
        await apply(operator_of(), change, lambda _: setattr(cluster, "end", 11), is_prompted=is_prompted)
    assert (refused.value.guard, "orders" in admin.topics) == (GuardName.OUTDATED, True)


async def test_another_cluster_gets_no_resent_request(admin, operator_of) -> None:
    throttle(admin, "create", {"new": [5]})
    with pytest.raises(GuardError):
        await apply(operator_of(), CreateTopic("new"), lambda _: setattr(admin, "cluster_id", "other"))
    assert "new" not in admin.topics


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
async def test_dry_run_is_reduced_only_by_a_quota_that_applies(admin, paths, quotas, partitions) -> None:
    InMemoryQuotas(admin, quotas)
    executor = ChangeExecutor(admin, ConnectionConfig(), principal="User:alice", paths=paths)
    change = CreateTopic("new", 60, 2, {"retention.ms": "-1"})
    plan, obstacle = await validate_if_possible(executor, await executor.plan(change))
    assert (obstacle, admin.dry_runs) == (None, [replace(change, partitions=partitions)])
    assert any("one partition" in text for text in plan.warnings) is (partitions == 1)


async def test_reduced_dry_run_adds_one_partition_with_its_assignment(admin, operator_of) -> None:
    InMemoryQuotas(admin, {(("user", None),): RATE})
    executor = operator_of()
    await validate_if_possible(executor, await executor.plan(AddPartitions("orders", 4, ((1, 2), (2, 3)))))
    (topic,) = dict(admin.link.sent)[ApiKey.CREATE_PARTITIONS].topics
    assert (topic.count, len(topic.assignments)) == (3, 1)


@pytest.mark.parametrize("suspect", [(1, 7), (7, 8), (2, 2), (2,)])
async def test_reduced_dry_run_adds_the_most_doubtful_partition(admin, operator_of, suspect) -> None:
    InMemoryQuotas(admin, {(("user", None),): RATE})
    executor = operator_of()
    change = AddPartitions("orders", 5, ((1, 2), suspect, (2, 1)))
    await validate_if_possible(executor, await executor.plan(change))
    (topic,) = dict(admin.link.sent)[ApiKey.CREATE_PARTITIONS].topics
    assert [tuple(one.broker_ids) for one in topic.assignments] == [suspect]


async def test_reduced_dry_run_creates_the_partition_on_an_unknown_broker(admin, operator_of) -> None:
    InMemoryQuotas(admin, {(("user", None),): RATE})
    executor = operator_of()
    change = CreateTopic("new", assignment=((1,), (7,)))
    await validate_if_possible(executor, await executor.plan(change))
    assert [one.assignment for one in admin.dry_runs] == [((7,),)]


@pytest.mark.parametrize(
    ("change", "is_rejected"),
    [
        (CreateTopic("new", 10_001), True),
        (AddPartitions("orders", 10_003), True),
        (AddPartitions("orders", 10_002), False),
    ],
)
async def test_reduced_dry_run_applies_the_limit_of_kraft(admin, operator_of, change, is_rejected) -> None:
    InMemoryQuotas(admin, {(("user", None),): RATE})
    executor = operator_of()
    plan = await executor.plan(change)
    with pytest.raises(RequestError, match="10,001") if is_rejected else nullcontext():
        await validate_if_possible(executor, plan)
    assert (admin.dry_runs, ApiKey.CREATE_PARTITIONS in dict(admin.link.sent)) == ([], not is_rejected)


async def test_zookeeper_brokers_are_not_queried_for_quotas(admin, operator_of) -> None:
    InMemoryQuotas(admin, {(("user", None),): RATE})
    admin.mode = Mode.ZOOKEEPER
    executor = operator_of()
    await validate_if_possible(executor, await executor.plan(CreateTopic("new", 60)))
    assert admin.dry_runs == [CreateTopic("new", 60)]
    assert ApiKey.DESCRIBE_CLIENT_QUOTAS not in dict(admin.link.sent)


async def test_policy_gives_a_verdict_only_on_the_real_request(admin, operator_of) -> None:
    quotas = InMemoryQuotas(admin, {(("user", None),): RATE})
    executor = operator_of()
    admin.answer, plan = ChangeResult(ErrorCode.POLICY_VIOLATION), await executor.plan(CreateTopic("new", 60))
    assert "policy" in (await validate_if_possible(executor, plan))[1]
    quotas.quotas.clear()
    with pytest.raises(RequestError):
        await validate_if_possible(executor, plan)


async def test_deletion_on_a_compatible_server_is_not_checked_by_a_validation(admin, operator_of) -> None:
    admin.mode = Mode.UNKNOWN
    admin.is_marked_for_deletion = AsyncMock()
    assert (await apply(operator_of(), DeleteTopic("orders"))).is_done
    assert not admin.is_marked_for_deletion.called
