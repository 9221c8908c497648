from typing import Any

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.topic_partitions import ElrPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, NotSupportedError
from ktui.adapters.polling import topic_details
from ktui.adapters.polling.topic_details import TopicDetails, fetch_topic_details
from tests.adapters.client.fake_cluster import FakeCluster
from tests.support.clusters.tables import build_table

LEADERS = (1, 2, 1, -1)
TOPIC = Topic(
    "orders",
    None,
    False,
    build_table(Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate(LEADERS)),
)


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> FakeCluster:
    async def eligible(link: Any, names: object) -> object:
        rows = (
            ElrPartition(0, 1, 0, (1, 2), (1, 2), (), ()),
            ElrPartition(3, -1, 0, (1, 2), (), (), (2,), 5),
        )
        return {"orders": rows}

    async def configs(*_: object, batch: int) -> object:
        values = {
            "b": ConfigValue("b", "2", ConfigSource.DEFAULT, False, False, None, None),
            "a": ConfigValue("a", "1", ConfigSource.TOPIC, False, False, None, None),
        }
        return {"orders": values}

    monkeypatch.setattr(topic_details, "describe_partitions_by_topic", eligible)
    monkeypatch.setattr(KafkaClient, "configs_of_topics", configs)
    return FakeCluster({"orders": list(LEADERS)})


async def details(cluster: FakeCluster) -> TopicDetails:
    return await fetch_topic_details(cluster, TOPIC, timeout_s=1)


async def test_offsets_in_the_topic_details_are_requested_from_the_partition_leaders(
    cluster: FakeCluster,
) -> None:
    result = await details(cluster)
    assert sorted(cluster.receivers(ApiKey.LIST_OFFSETS)) == [1, 1, 2, 2]
    assert result.earliest == {0: 0, 1: 1, 2: 2}
    assert result.latest == {0: 100, 1: 101, 2: 102}
    assert result.eligible_leaders == {0: (), 3: (2,)}
    assert [value.name for value in result.configs or ()] == ["a", "b"]
    assert [value.name for value in result.overrides] == ["a"]
    assert result.faults == ()


async def test_topic_details_omit_only_the_offsets_of_partitions_with_an_unresponsive_leader(
    cluster: FakeCluster,
) -> None:
    cluster.failing = {2: NoResponseError("no answer in 1 s")}
    result = await details(cluster)
    assert result.latest == {0: 100, 2: 102}
    assert [(fault.what, fault.where, fault.reason) for fault in result.faults] == [
        ("offsets", "orders, broker 2", "no answer in 1 s"),
    ]


async def test_topic_details_include_all_offsets_even_if_a_leader_has_just_moved(
    cluster: FakeCluster,
) -> None:
    cluster.leaders["orders"][2] = 3
    details_now = await details(cluster)
    assert (details_now.latest, details_now.faults) == ({0: 100, 1: 101, 2: 102}, ())


async def test_topic_details_include_the_missing_permission_if_list_offsets_is_denied(
    cluster: FakeCluster,
) -> None:
    cluster.denied = {"orders"}
    assert [(fault.where, fault.reason) for fault in (await details(cluster)).faults] == [
        (f"orders, broker {broker}", "needs Describe on topic orders") for broker in (1, 2)
    ]


async def test_topic_details_show_an_error_for_a_denied_request_but_not_for_an_unsupported_one(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def unknown(link: Any, names: object) -> object:
        raise NotSupportedError("older than 3.8")

    async def denied(*_: object, batch: int) -> object:
        raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs DescribeConfigs on topic orders")

    monkeypatch.setattr(topic_details, "describe_partitions_by_topic", unknown)
    monkeypatch.setattr(KafkaClient, "configs_of_topics", denied)
    result = await details(cluster)
    assert result.eligible_leaders is None
    assert result.configs is None
    assert result.overrides == ()
    assert [(fault.what, fault.reason) for fault in result.faults] == [
        ("configuration", "needs DescribeConfigs on topic orders")
    ]
