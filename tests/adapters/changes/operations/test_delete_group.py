"""Deleting a group, which deletes all its offsets."""

import pytest

from ktui.adapters.changes.groups import coordinators
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import GuardError, NoResponseError, RequestError
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster


async def test_group_deletion_is_refused_if_the_group_has_offsets_on_a_protected_topic(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    operator = operator_of(ConnectionConfig(protected_topics=("ord*",)))
    plan = await operator.plan(DeleteGroup("billing"))
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED]
    with pytest.raises(GuardError, match="orders is protected by the pattern 'ord\\*'"):
        await operator.apply(plan, typed="billing")
    assert "billing" in cluster.groups


async def test_group_deletion_is_refused_if_the_group_committed_on_a_new_topic_after_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    operator = operator_of()
    plan = await operator.plan(DeleteGroup("billing"))
    cluster.groups["billing"]["others", 0] = 7
    with pytest.raises(
        RequestError, match="billing was not deleted: it has gained offsets on others since the plan was made"
    ):
        await operator.apply(plan, typed="billing")
    assert "billing" in cluster.groups


@pytest.mark.slow
async def test_group_deletion_plan_says_that_offsets_on_topics_hidden_by_acls_are_deleted_too(
    cluster: SimulatedCluster, operator_of: Make, monkeypatch: pytest.MonkeyPatch
) -> None:
    with_groups(cluster)
    operator = operator_of()
    (fact, *_) = (await operator.plan(DeleteGroup("billing"))).facts
    assert fact == "2 offsets on 1 topic will be deleted"
    cluster.hidden = {"__consumer_offsets"}
    (fact, *_) = (await operator.plan(DeleteGroup("billing"))).facts
    there_may_be = "deleted, along with any offsets on topics that you are not authorized to describe"
    assert fact.endswith(there_may_be)

    async def silent(*_: object, **__: object) -> frozenset[str]:
        raise NoResponseError("it did not answer")

    monkeypatch.setattr(coordinators, "hidden_topics", silent)
    cluster.hidden = set()
    (fact, *_) = (await operator.plan(DeleteGroup("billing"))).facts
    assert fact.endswith(there_may_be)


async def test_plan_counts_all_topics_but_lists_only_the_first(stage: Stage) -> None:
    stage.cluster.groups["billing"] = {(f"t{number:02}", 0): 1 for number in range(25)}
    summary, *_, last = (await stage.plan(DeleteGroup("billing"))).facts
    assert ("25 topics" in summary, last) == (True, "t19")


@pytest.mark.parametrize("kind", ["classic", "share"])
async def test_plan_names_the_reset_config_of_the_group_type(stage: Stage, kind) -> None:
    stage.cluster.group_types["billing"] = kind
    assert ("share.auto" in (await stage.plan(DeleteGroup("billing"))).undo) == (kind == "share")


@pytest.mark.slow
async def test_group_that_another_client_deletes_first_counts_as_deleted(stage: Stage) -> None:
    def respond(_):
        stage.cluster.groups.clear()
        return {"results": [{"group_id": "billing", "error_code": ErrorCode.GROUP_ID_NOT_FOUND}]}

    stage.cluster.intercept(ApiKey.DELETE_GROUPS, respond)
    assert (await stage.do(DeleteGroup("billing"))).is_done


@pytest.mark.slow
async def test_group_is_not_known_to_be_gone_while_a_broker_is_silent(stage) -> None:
    stage.cluster.on_change = lambda: stage.cluster.dead.add(3)
    assert not (await stage.do(DeleteGroup("billing"))).is_done


@pytest.mark.parametrize("code", [ErrorCode.NON_EMPTY_GROUP, ErrorCode.THROTTLING_QUOTA_EXCEEDED])
async def test_rejection_is_blamed_on_members_only_if_kafka_does(stage, code) -> None:
    stage.cluster.reject_next(ApiKey.DELETE_GROUPS, code)
    assert ("active members" in await stage.refused(DeleteGroup("billing"))) is (
        code is ErrorCode.NON_EMPTY_GROUP
    )


async def test_planned_deletion_is_a_value_without_the_state_of_the_group(stage) -> None:
    planned = (await stage.plan(DeleteGroup("billing"))).change
    expected = DeleteGroup("billing", ("orders",))
    assert (planned, repr(planned)) == (expected, repr(expected))
