"""The plan of a change to a group's configs."""

import pytest

from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.errors import NotSupportedError, RequestError
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster

RESET = "share.auto.offset.reset"
TIMEOUT = "consumer.session.timeout.ms"


@pytest.mark.parametrize(
    ("group", "kind", "key", "expected"),
    [
        ("billing", "consumer", TIMEOUT, None),
        ("billing", "classic", TIMEOUT, "has no effect"),
        ("billing", "consumer", RESET, "has no effect"),
        ("billing", "share", RESET, "has not started to consume"),
        ("biling", "share", RESET, "does not exist"),
    ],
)
async def test_group_config_plan_warns_if_the_config_would_have_no_effect_on_the_group(
    cluster: SimulatedCluster, operator_of: Make, group: str, kind: str, key: str, expected: str | None
) -> None:
    with_groups(cluster).group_types["billing"] = kind
    plan = await operator_of().plan(AlterConfig(ConfigOwner.group(group), {key: "1"}))
    assert [str(expected) in warning for warning in plan.warnings] == ([True] if expected else [])


async def test_an_unknown_group_config_is_refused(cluster: SimulatedCluster, operator_of: Make) -> None:
    with_groups(cluster)
    with pytest.raises(RequestError, match="not a group config"):
        await operator_of().plan(AlterConfig(ConfigOwner.group("billing"), {"retention.ms": "1"}))


@pytest.mark.slow
async def test_group_config_change_reports_that_kafka_4_0_is_required_if_the_cluster_is_older(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_groups(cluster)
    cluster.release = "3.9"
    with pytest.raises(NotSupportedError, match=r"Kafka 4\.0"):
        await operator_of().plan(AlterConfig(ConfigOwner.group("billing"), {RESET: "earliest"}))
    assert not cluster.changes
