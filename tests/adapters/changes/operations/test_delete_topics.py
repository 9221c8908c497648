"""The plan to delete several topics."""

import asyncio
import re
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.delete_topics import DeleteTopics, write_warnings
from ktui.adapters.changes.plan import TopicImpact
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.adapters.changes.operations.group_stage import Stage
from tests.support.clusters.simulated.cluster import SimulatedCluster

BOTH = DeleteTopics((DeleteTopic("orders"), DeleteTopic("others")))


@pytest.mark.slow
@pytest.mark.parametrize(("sizes", "total"), [([5, 7], 12), ([5, None], None)])
async def test_total_size_is_known_only_if_every_size_is(stage: Stage, sizes, total) -> None:
    stage.cluster.admin.bytes_on_disk = AsyncMock(side_effect=sizes)
    await stage.do(BOTH)
    assert (stage.audited["partitions"], stage.audited["size_bytes"]) == (3, total)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "leaderless", "ending"),
    [
        (0, (), "size unknown   20 offsets"),
        (10, (), "0 bytes   no records"),
        (10, (1,), "size unknown   offsets unknown"),
    ],
)
async def test_plan_tells_an_empty_topic_from_an_unreadable_one(
    stage: Stage, first, leaderless, ending
) -> None:
    for log in stage.cluster.partitions():
        log.size = 0
    stage.cluster.put("orders", ((1,), (2,)), leaderless=leaderless)
    stage.cluster.fill(first=first)
    assert (await stage.plan(BOTH)).facts[0] == f"orders   2 partitions   {ending}"


@pytest.mark.parametrize(
    ("age_s", "words"),
    [
        (-60.5, ["future"]),
        (-60, ["minute"]),
        (59.5, ["minute"]),
        (60, ["hour"]),
        (3_599, ["hour"]),
        (3_600, ["day"]),
        (86_399, ["day"]),
        (86_400, []),
    ],
)
def test_warning_names_the_shortest_period_that_includes_the_last_write(age_s, words) -> None:
    warnings = write_warnings(TopicImpact(1, 1, last_write_ms=1_000_000_500), 1_000_000.5 + age_s)
    assert re.findall("future|minute|hour|day", "".join(warnings)) == words


@pytest.mark.slow
@pytest.mark.parametrize("has_backup", [False, True])
async def test_plan_names_the_backups_if_there_are_any(stage, tmp_path, has_backup) -> None:
    topics = (DeleteTopic(one.name, backup_directory=tmp_path if has_backup else None) for one in BOTH.topics)
    plan = await stage.plan(DeleteTopics(tuple(topics)))
    assert (str(tmp_path) in plan.undo) is has_backup
    files = [fact.partition("   backup ")[2] for fact in plan.facts]
    assert files == [str(one.backup) if has_backup else "" for one in plan.definitions]


@pytest.mark.slow
async def test_interrupted_wait_for_the_quota_keeps_the_definition_of_a_topic_that_is_deleted(paths) -> None:
    cluster = SimulatedCluster()
    for name in ("first", "second"):
        cluster.create(name)
    cluster.reject_next(ApiKey.DELETE_TOPICS, 0, ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target, paths=paths)
    plan = await executor.plan(DeleteTopics((DeleteTopic("first"), DeleteTopic("second"))))
    reports = []

    def interrupt_the_wait(progress) -> None:
        reports.append(progress)
        if progress.cancel_wait:
            applying.cancel()

    applying = asyncio.create_task(executor.apply(plan, typed="delete 2 topics", report=interrupt_the_wait))
    with pytest.raises(asyncio.CancelledError):
        await applying
    assert list(cluster.topics) == ["second"]
    assert any("first" in path.name for path in paths.definitions.rglob("*"))
    assert "were not deleted" not in reports[-1].message
