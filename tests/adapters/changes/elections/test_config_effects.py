"""The partitions that a new min ISR or unclean elections would affect. Broker 0 is a valid leader."""

from unittest.mock import Mock

import pytest

from ktui.adapters.changes.elections.config_effects import (
    check_min_isr_write,
)
from ktui.adapters.changes.operations.alter_config import AlterConfig, AlterConfigOperation
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import NoResponseError

MIN_ISR = "min.insync.replicas"
ALL = ConfigOwner.all_brokers()
TIMEOUT = NoResponseError("timed out")


@pytest.fixture
def put(cluster):
    """Return a function that creates the topic `a`, with one partition on the brokers 0 to 2."""

    def put(leader, isr, eligible=(), last_known=()) -> ConfigOwner:
        cluster.put("a", ((0, 1, 2),))
        cluster.edit("a", isr=isr, leader=leader)
        rows[0] |= {"leader_id": leader, "eligible_leader_replicas": eligible, "last_known_elr": last_known}
        return ConfigOwner.topic("a")

    rows = [{"partition_index": 0}]
    response = {"topics": [{"name": "a", "partitions": rows}], "next_cursor": None}
    cluster.configs |= {"a": {MIN_ISR: "1"}}
    cluster.intercept(ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda _: response)
    return put


async def test_unreadable_metadata_is_not_taken_for_a_healthy_cluster(cluster) -> None:
    cluster.before_request = Mock(side_effect=TIMEOUT)
    _, (refusal,) = await check_min_isr_write(cluster.admin, ALL, is_overridden=False)
    assert "timed out" in refusal.message


@pytest.mark.parametrize("leader", [-1, 0, 1])
async def test_eligible_replica_is_a_warning_while_there_is_a_leader(cluster, put, leader) -> None:
    warnings, refusals = await check_min_isr_write(
        cluster.admin, put(leader, (), [2], [1]), is_overridden=False
    )
    assert ("a-0 on broker 2" in " ".join(warnings)) is (leader != -1)
    assert ["start broker 2," in each.message for each in refusals] == [True] * (leader == -1)


@pytest.mark.parametrize("leader", [-1, 0, 1])
async def test_unreadable_eligibility_refuses_only_for_an_offline_partition(cluster, put, leader) -> None:
    cluster.disconnects_after = {ApiKey.DESCRIBE_TOPIC_PARTITIONS}
    warnings, refusals = await check_min_isr_write(cluster.admin, put(leader, ()), is_overridden=False)
    assert (len(warnings), len(refusals)) == (1, leader == -1)


async def test_advice_names_only_the_brokers_that_offline_partitions_need(cluster, put) -> None:
    rows = [
        {
            "partition_index": index,
            "leader_id": leader,
            "eligible_leader_replicas": [index + 5],
            "last_known_elr": [],
        }
        for index, leader in enumerate((-1, 0, 1))
    ]
    response = {"topics": [{"name": "a", "partitions": rows}], "next_cursor": None}
    cluster.intercept(ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda _: response)
    _, (refusal,) = await check_min_isr_write(cluster.admin, put(-1, ()), is_overridden=False)
    assert "start broker 5," in refusal.message


async def test_release_without_eligible_leaders_has_none_to_lose(cluster, put) -> None:
    cluster.release = "3.6"
    assert await check_min_isr_write(cluster.admin, put(-1, ()), is_overridden=False) == ((), ())


async def test_other_configs_pass_the_recheck_during_an_outage(cluster, put) -> None:
    await AlterConfigOperation().recheck(cluster.admin, AlterConfig(put(-1, (), [2]), {"retention.ms": "-1"}))
    assert {api for api, _ in cluster.requests} <= {ApiKey.METADATA}
