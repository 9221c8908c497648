"""A restore by a principal that may create and write to a topic, but read no configs."""

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.restores.request import TIMESTAMP_TYPE, RestoreTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.backups import stored, write_backup
from tests.support.clusters.simulated.cluster import SimulatedCluster

pytestmark = pytest.mark.slow

COMPACT = {"cleanup.policy": "compact"}
FOREVER = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
NO_CONFIGS = {"configs": None, "inherited_configs": None}


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return cluster


@pytest.fixture
def executor(cluster, paths) -> ChangeExecutor:
    return ChangeExecutor(cluster.admin, cluster.target, paths=paths)


@pytest.mark.parametrize(
    ("header", "given", "overrides"),
    [
        (NO_CONFIGS, COMPACT, COMPACT),
        (NO_CONFIGS, FOREVER, FOREVER),
        ({"inherited_configs": FOREVER}, {}, FOREVER),
        ({"inherited_configs": FOREVER | COMPACT}, {}, COMPACT),
    ],
)
async def test_new_topic_is_filled_and_inherits_nothing_that_could_lose_records(
    cluster, executor, tmp_path, header, given, overrides
) -> None:
    plan = await executor.plan(
        RestoreTopic(write_backup(tmp_path / "file", [stored(0)], **header), "copy", configs=given)
    )
    outcome = await executor.apply(plan, typed="yes")
    assert (outcome.state, cluster.topics["copy"][0].values()) == (OutcomeState.DONE, [b"v"])
    assert cluster.configs["copy"] == overrides | {TIMESTAMP_TYPE: "CreateTime"}


@pytest.mark.parametrize("given", [{}, {"cleanup.policy": "delete", "retention.ms": "-1"}])
async def test_plan_refuses_a_size_limit_that_nobody_can_check(executor, tmp_path, given) -> None:
    path = write_backup(tmp_path / "file", [stored(0)], **NO_CONFIGS)
    (refusal,) = (await executor.plan(RestoreTopic(path, "copy", configs=given))).refusals
    assert "--config retention.bytes=-1" in refusal.message


async def test_note_blames_the_missing_configs_on_the_backup(executor, tmp_path) -> None:
    trailer = {"notes": ["Reading the configs requires DescribeConfigs on the topic."]}
    path = write_backup(tmp_path / "file", [stored(0)], trailer, **NO_CONFIGS)
    plan = await executor.plan(RestoreTopic(path, "copy", configs=COMPACT))
    assert [warning for warning in plan.warnings if "configs" in warning] == [
        "The backup lacks the topic's configs, because it was made without DescribeConfigs."
    ]
