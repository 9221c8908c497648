"""Deleting several groups with one plan."""

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.changes.operations.delete_groups import DeleteGroups
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import NoResponseError, RequestError
from tests.adapters.changes.operations.group_stage import Stage
from tests.support.clusters.simulated.cluster import SimulatedCluster

BOTH = DeleteGroups((DeleteGroup("billing"), DeleteGroup("audit")))


@pytest.mark.parametrize(
    ("topics", "ending"), [("", "deleted"), ("a", "(a)"), ("abc", "(a, b, c)"), ("abcd", "(a, b, c, ...)")]
)
async def test_plan_names_the_first_topics_of_each_group(stage: Stage, topics, ending) -> None:
    stage.cluster.groups["audit"] = {(name, 0): 1 for name in topics}
    assert (await stage.plan(BOTH)).facts[1].endswith(ending)


@pytest.mark.slow
async def test_no_group_is_deleted_if_one_commits_on_a_new_topic(stage: Stage) -> None:
    stage.cluster.groups["audit"] = {}
    plan = await stage.plan(BOTH)
    stage.cluster.groups["audit"] = {("a", 0): 1, ("b", 0): 1}
    with pytest.raises(RequestError, match="offsets on a since"):
        await stage.operator.apply(plan, typed="delete 2 groups")
    assert stage.cluster.changes == []


@pytest.mark.slow
async def test_groups_are_deleted_even_if_offsets_expired_after_planning(stage: Stage) -> None:
    stage.cluster.groups["audit"] = {}
    plan = await stage.plan(BOTH)
    stage.offsets.clear()
    outcome = await stage.operator.apply(plan, typed="delete 2 groups")
    assert (outcome, stage.cluster.groups) == (ChangeOutcome(OutcomeState.DONE, "Deleted 2 groups."), {})


@pytest.mark.slow
async def test_groups_that_are_still_listed_do_not_count_as_deleted(stage: Stage) -> None:
    stage.cluster.groups["audit"] = {}
    stage.cluster.takes_effect = False
    outcome = await stage.do(BOTH)
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, "Deleted 0 of 2 groups.")
    assert ["still listed" in note for note in outcome.notes] == [True, True]


async def delete_all(cluster: SimulatedCluster, paths) -> ChangeOutcome:
    cluster.create("orders")
    cluster.groups = {name: {("orders", 0): 1} for name in ("a", "b", "c", "d")}
    executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target, paths=paths)
    plan = await executor.plan(DeleteGroups(tuple(map(DeleteGroup, cluster.groups))))
    return await executor.apply(plan, typed="delete 4 groups")


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "kept"), [("payments", ["c"]), ("orders", [])])
async def test_group_is_kept_if_it_gains_a_topic_while_the_others_are_deleted(paths, topic, kept) -> None:
    cluster = SimulatedCluster()

    def commit(api: int) -> None:
        if api == ApiKey.DELETE_GROUPS and "a" in cluster.groups:
            cluster.groups["c"][topic, 0] = 5

    cluster.before_request = commit
    outcome = await delete_all(cluster, paths)
    assert list(cluster.groups) == kept
    assert outcome.state is (OutcomeState.INCOMPLETE if kept else OutcomeState.DONE)
    assert any("c was not deleted: it has gained offsets" in note for note in outcome.notes) is bool(kept)


@pytest.mark.slow
async def test_coordinator_that_stops_responding_is_not_awaited_again_for_each_group(paths) -> None:
    unanswered: set[str] = set()

    class HangingCluster(SimulatedCluster):
        async def respond(self, broker, api, request, timeout_s):
            if api == ApiKey.DESCRIBE_GROUPS and "a" not in self.groups:
                unanswered.update(request.groups)
                raise NoResponseError("no response in time")
            return await super().respond(broker, api, request, timeout_s)

    cluster = HangingCluster()
    outcome = await delete_all(cluster, paths)
    assert (outcome.message, list(cluster.groups)) == ("Deleted 1 of 4 groups.", ["b", "c", "d"])
    assert unanswered == {"b"}
