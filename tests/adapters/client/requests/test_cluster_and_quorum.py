from typing import Any
from uuid import UUID

import pytest

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.describe_cluster import (
    DescribedBroker,
    describe_cluster,
    read_controller_cluster_id,
)
from ktui.adapters.client.requests.describe_quorum import NotQuorumLeaderError, describe_quorum
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, ProtocolError, RequestError
from tests.adapters.client.connections.scripted_link import ScriptedLink, scripted
from tests.adapters.client.requests.metadata.responses import metadata_response

KEYS = [{"api_key": 3, "min_version": 0, "max_version": 12}]


@pytest.mark.parametrize("version", [3, 4])
async def test_api_versions_returns_ranges_and_features(version: int) -> None:
    link = scripted(
        18,
        version,
        {
            "api_keys": KEYS,
            "supported_features": [{"name": "metadata.version", "min_version": 1, "max_version": 33}],
            "finalized_features_epoch": 7,
            "finalized_features": [
                {"name": "metadata.version", "min_version_level": 30, "max_version_level": 30}
            ],
        },
    )
    response = await api_versions(link)
    assert response.ranges == {3: VersionRange(0, 12)}
    assert response.supported_features == {"metadata.version": VersionRange(1, 33)}
    assert (response.finalized_features, response.finalized_epoch) == ({"metadata.version": 30}, 7)
    assert link.sent[0].read().client_software_name == "kafka-ktui"


async def test_finalized_features_are_ignored_if_api_versions_has_no_features_epoch() -> None:
    features = [{"name": "metadata.version", "min_version_level": 30, "max_version_level": 30}]
    response = await api_versions(scripted(18, 3, {"api_keys": KEYS, "finalized_features": features}))
    assert (response.finalized_features, response.finalized_epoch) == ({}, None)


async def test_api_versions_before_v3_returns_no_features() -> None:
    response = await api_versions(scripted(18, 2, {"api_keys": KEYS}))
    assert (response.ranges, response.finalized_features) == ({3: VersionRange(0, 12)}, {})


BROKERS = [
    {"broker_id": 1, "host": "one", "port": 9092},
    {"broker_id": 2, "host": "two", "port": 9093, "rack": "r"},
]


async def test_describe_cluster_v2_reports_fenced_brokers() -> None:
    described = [BROKERS[0], BROKERS[1] | {"is_fenced": True}]
    response = await describe_cluster(scripted(60, 2, {"cluster_id": "c", "brokers": described}))
    assert response.brokers == (
        DescribedBroker(1, "one", 9092, None),
        DescribedBroker(2, "two", 9093, "r", True),
    )
    assert (response.cluster_id, response.reports_fenced, response.operations) == ("c", True, None)


@pytest.mark.parametrize("version", [0, 1])
async def test_describe_cluster_before_v2_does_not_report_fenced_brokers(version: int) -> None:
    permissions = {"cluster_authorized_operations": 1 << 8}
    link = scripted(60, version, {"cluster_id": "c", "brokers": BROKERS, **permissions})
    response = await describe_cluster(link, include_operations=True)
    assert [broker.id for broker in response.brokers] == [1, 2]
    assert (response.reports_fenced, response.operations) == (False, {AclOperation.DESCRIBE})


@pytest.mark.parametrize("version", [1, 2])
async def test_cluster_id_of_a_controller_is_unknown_if_describe_cluster_is_denied_or_unsupported(
    version: int,
) -> None:
    response = {"cluster_id": "c", "brokers": [], "endpoint_type": 2}
    assert await read_controller_cluster_id(scripted(60, version, response)) == "c"
    refused = response | {"cluster_id": "", "error_code": 31}
    assert await read_controller_cluster_id(scripted(60, version, refused)) is None
    assert await read_controller_cluster_id(ScriptedLink({3: VersionRange(0, 9)}, [])) is None


async def test_describe_cluster_falls_back_to_metadata_before_kafka_2_8() -> None:
    link = ScriptedLink({3: VersionRange(0, 9)}, [metadata_response(9, [])])
    response = await describe_cluster(link)
    assert response.brokers == (DescribedBroker(1, "one", 9092, None), DescribedBroker(2, "two", 9092, "r2"))
    assert response.cluster_id == "cluster"
    assert link.sent[0].read().topics == ()


def quorum_response(version: int, **partition: Any) -> dict[str, Any]:
    leader = {"replica_id": 101, "log_end_offset": 50}
    follower = {"replica_id": 102, "log_end_offset": 47}
    lost = {"replica_id": 103, "log_end_offset": -1}
    if version >= 1:
        leader |= {"last_caught_up_timestamp": 10_000, "last_fetch_timestamp": 10_000}
        follower |= {"last_caught_up_timestamp": 9_500, "last_fetch_timestamp": 9_900}
        lost |= {"last_caught_up_timestamp": -1, "last_fetch_timestamp": -1}
    fields = {
        "leader_id": 101,
        "leader_epoch": 9,
        "high_watermark": 48,
        "current_voters": [leader, follower, lost],
        "observers": [{**follower, "replica_id": 1, "log_end_offset": 50}],
    }
    body: dict[str, Any] = {
        "topics": [{"topic_name": "__cluster_metadata", "partitions": [fields | partition]}]
    }
    if version >= 2:
        body["nodes"] = [{"node_id": 101, "listeners": [{"name": "C", "host": "::1", "port": 9093}]}]
    return body


@pytest.mark.parametrize("version", [0, 1, 2])
async def test_describe_quorum_returns_the_leader_and_the_lag_of_each_replica(version: int) -> None:
    link = scripted(55, version, quorum_response(version))
    response = await describe_quorum(link)
    quorum = response.quorum
    assert (quorum.leader_id, quorum.leader_epoch, quorum.high_watermark) == (101, 9, 48)
    assert [(v.id, v.log_end_offset, v.lag_records) for v in quorum.voters] == [
        (101, 50, 0),
        (102, 47, 3),
        (103, None, None),
    ]
    ages = [v.caught_up_age_s for v in quorum.voters]
    assert ages == ([0, 0.5, None] if version else [None, None, None])
    assert [(o.id, o.lag_records) for o in quorum.observers] == [(1, 0)]
    assert response.listeners == ({101: {"C": Address("::1", 9093)}} if version == 2 else {})
    assert [v.endpoint for v in quorum.voters] == (["[::1]:9093", None, None] if version == 2 else [None] * 3)
    requested = link.sent[0].read().topics
    assert [(topic.topic_name, [p.partition_index for p in topic.partitions]) for topic in requested] == [
        ("__cluster_metadata", [0])
    ]


@pytest.mark.parametrize("version", [0, 2])
async def test_describe_quorum_sent_to_a_follower_raises_an_error_with_the_leader_id(version: int) -> None:
    with pytest.raises(NotQuorumLeaderError) as caught:
        await describe_quorum(scripted(55, version, quorum_response(version, error_code=6, leader_id=102)))
    assert (caught.value.leader_id, caught.value.leader_epoch, caught.value.is_retriable) == (102, 9, True)


async def test_describe_quorum_without_a_leader_raises_not_quorum_leader() -> None:
    with pytest.raises(NotQuorumLeaderError) as caught:
        await describe_quorum(scripted(55, 1, quorum_response(1, leader_id=-1)))
    assert caught.value.leader_id is None
    with pytest.raises(NotQuorumLeaderError):
        await describe_quorum(scripted(55, 1, {"error_code": 41}))


async def test_describe_quorum_raises_a_distinct_error_for_each_kind_of_failure() -> None:
    with pytest.raises(AuthorizationError, match="needs Describe on Cluster"):
        await describe_quorum(
            scripted(55, 2, {"error_code": 31, "error_message": "Cluster authorization failed."})
        )
    with pytest.raises(RequestError, match="timed out on the cluster"):
        await describe_quorum(scripted(55, 1, {"error_code": 7}))
    with pytest.raises(ProtocolError):
        await describe_quorum(scripted(55, 1, {}))


async def test_describe_quorum_returns_each_replicas_directory_id_and_time_since_its_last_fetch() -> None:
    body = quorum_response(2)
    (observer,) = body["topics"][0]["partitions"][0]["observers"]
    observer["replica_directory_id"] = UUID(int=255)

    quorum = (await describe_quorum(scripted(55, 2, body))).quorum

    assert [(each.directory_id, each.fetch_age_s) for each in (*quorum.voters, *quorum.observers)] == [
        (None, 0),
        (None, 0.1),
        (None, None),
        ("AAAAAAAAAAAAAAAAAAAA_w", 0.1),
    ]
