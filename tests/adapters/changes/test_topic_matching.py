"""Changes to the topics that match a pattern: the selection, the batches and the checks between them."""

import asyncio
from collections import Counter
from dataclasses import replace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations import alter_configs, delete_topics
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import AlterConfigs
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.topic_checks import TopicMissingError
from ktui.adapters.changes.topic_matching import matching_topics
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.bulk_progress import BulkProgress
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import GuardError
from tests.adapters.changes.operations.group_stage import Stage, stage
from tests.support.clusters.simulated.cluster import SimulatedCluster

__all__ = ["stage"]
NAMES = [f"tmp.{number:02}" for number in range(12)]
DELETION = DeleteTopics(tuple(map(DeleteTopic, NAMES)), ("tmp.*",))


@pytest.fixture
def cluster() -> SimulatedCluster:
    made = SimulatedCluster()
    for name in (*NAMES, "TMP.upper", "_schemas", "__remote_log_metadata"):
        made.create(name)
    return made


@pytest.fixture
def executor(cluster: SimulatedCluster, paths: ChangePaths) -> ChangeExecutor:
    return ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target, paths=paths)


@pytest.mark.parametrize(
    ("pattern", "names"), [("tmp.*", NAMES), ("*", ["TMP.upper", *NAMES]), ("_*", ["_schemas"])]
)
async def test_pattern_is_case_sensitive_and_spares_internal_topics(executor, pattern, names) -> None:
    assert await matching_topics(executor.admin, [pattern]) == names


async def test_pattern_that_matches_nothing_refuses_the_others_unless_that_is_allowed(executor) -> None:
    with pytest.raises(TopicMissingError, match=r"No topic matches Tmp\*"):
        await matching_topics(executor.admin, ["tmp.*", "Tmp*"])
    assert await matching_topics(executor.admin, ["tmp.*", "Tmp*"], allows_unmatched=True) == NAMES


@pytest.mark.slow
async def test_deletion_shares_its_group_scans_and_spares_a_later_topic(cluster, executor) -> None:
    cluster.groups["billing"] = {("tmp.03", 0): 99}
    requests: Counter[int] = Counter()
    cluster.before_request = lambda api: requests.update([api])
    plan = await executor.plan(DELETION)
    assert [text.partition(":")[0] for text in plan.warnings if "billing (lag" in text] == ["tmp.03"]
    cluster.create("tmp.later")
    with pytest.raises(GuardError):
        await executor.apply(plan, typed="delete 13 topics")
    assert (await executor.apply(plan, typed="delete 12 topics")).is_done
    assert [name for name in cluster.topics if name.startswith("tmp.")] == ["tmp.later"]
    assert requests[ApiKey.LIST_GROUPS] == 2 * len(cluster.brokers)


@pytest.mark.slow
async def test_topic_that_gains_a_consumer_during_a_long_deletion_is_kept(
    cluster, executor, monkeypatch
) -> None:
    plan = await executor.plan(DELETION)
    delete = executor.admin.delete

    async def delete_slowly(*args, **options):
        cluster.groups["late"] = {("tmp.04", 0): 0}
        await asyncio.sleep(0.3)
        return await delete(*args, **options)

    monkeypatch.setattr(executor.admin, "delete", delete_slowly)
    outcome = await executor.apply(plan, typed="delete 12 topics")
    assert [name for name in cluster.topics if name.startswith("tmp.")] == ["tmp.04"]
    assert "To finish, run: ktui topic delete --match 'tmp.*'" in outcome.notes[-1]


@pytest.mark.slow
async def test_interruption_names_the_deleted_topics_and_the_command_that_finishes(
    cluster, executor, monkeypatch
) -> None:
    plan = await executor.plan(DELETION)
    delete = executor.admin.delete
    reports = []

    async def delete_until_interrupted(change, **options):
        if change.name == "tmp.02":
            await asyncio.sleep(1)
            applying.cancel()
        return await delete(change, **options)

    monkeypatch.setattr(executor.admin, "delete", delete_until_interrupted)
    applying = asyncio.create_task(executor.apply(plan, typed="delete 12 topics", report=reports.append))
    with pytest.raises(asyncio.CancelledError):
        await applying
    assert reports[-1].message.startswith(
        f"Interrupted. Deleted: tmp.00, tmp.01. Outcome unknown: tmp.02. Not deleted: {', '.join(NAMES[3:])}. "
        "To finish, run: ktui topic delete --match 'tmp.*'"
    )


def test_long_runs_of_topics_are_shortened_without_hiding_a_gap() -> None:
    progress = BulkProgress(names := [f"t{number:03}" for number in range(100)], "changed", ())
    progress.sent = progress.done = set(names[:60]) - {"t057"}
    assert list(progress.messages())[:2] == [
        "Changed: the plan's 57 topics from t000 to t056, t058, t059.",
        "Not changed: t057, the plan's 40 topics from t060 to t099.",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("is_recreated", [False, True])
async def test_each_batch_of_a_config_change_is_checked_again(
    stage: Stage, monkeypatch, is_recreated
) -> None:
    monkeypatch.setattr(alter_configs, "TOPICS_PER_BATCH", 1)
    first = AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "9999999999"})
    plan = await stage.plan(AlterConfigs((first, replace(first, owner=ConfigOwner.topic("others"))), ("o*",)))

    def recreate(progress) -> None:
        if is_recreated and progress.if_interrupted:
            stage.cluster.put("others", ((1,),), topic_id=b"x" * 16)

    outcome = await stage.operator.apply(plan, typed="change 2 topics", report=recreate)
    assert outcome.is_done is not is_recreated
    assert ("Not changed: others." in outcome.notes) is is_recreated
    assert outcome.is_done or outcome.notes[0].startswith("The next batch was not applied: ")


@pytest.mark.slow
@pytest.mark.parametrize("patterns", [("*",), ("tmp.*", "**")])
async def test_bare_wildcard_is_not_confirmed_by_the_count_alone(cluster, executor, patterns) -> None:
    plan = await executor.plan(replace(DELETION, patterns=patterns))
    assert plan.confirmation.expected == "delete all 12 topics"
    with pytest.raises(GuardError):
        await executor.apply(plan, typed="delete 12 topics")
    assert set(NAMES) <= set(cluster.topics)


@pytest.mark.slow
async def test_deletion_stops_after_a_batch_in_which_every_topic_fails(
    cluster, executor, monkeypatch
) -> None:
    monkeypatch.setattr(delete_topics, "TOPICS_PER_BATCH", 2)
    plan = await executor.plan(DELETION)
    cluster.groups["late"] = {(name, 0): 0 for name in NAMES[1:4]}
    outcome = await executor.apply(plan, typed="delete 12 topics")
    assert [name for name in cluster.topics if name.startswith("tmp.")] == NAMES[1:]
    assert outcome.message == "Deleted 1 of 12 topics."
    assert "The remaining 8 were not attempted" in outcome.notes[-2]
    assert outcome.notes[-1].startswith("To finish")
