"""The refusals and warnings of unregistering a broker."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.operations.unregister_broker import (
    UnregisterBroker,
    _offline_partitions,
    _offline_warnings,
    _plan_warnings,
)
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import RequestError, UnknownOutcomeError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, partition, topic


async def test_zookeeper_cluster_has_no_registration_to_remove() -> None:
    change = UnregisterBroker(9)
    with pytest.raises(RequestError, match="ZooKeeper"):
        await operation_for(change).recheck(SimulatedCluster(mode=Mode.ZOOKEEPER).admin, change)


def test_only_the_offline_partitions_of_the_broker_are_named() -> None:
    topics = kraft(
        [topic("a", [partition(0, [9], []), partition(1, [8], []), partition(2, [1, 7], [1])])]
    ).topics
    (warning,) = _offline_warnings(9, _offline_partitions(9, topics))
    assert ": a-0." in warning
    assert not list(_offline_warnings(7, _offline_partitions(7, topics)))


@pytest.mark.parametrize(
    ("broker", "code"), [(1, ErrorCode.INVALID_REQUEST), (5, ErrorCode.BROKER_ID_NOT_REGISTERED)]
)
async def test_broker_must_be_registered_and_down(stage, broker, code) -> None:
    with pytest.raises(RequestError) as caught:
        await stage.plan(UnregisterBroker(broker))
    assert caught.value.code == code


@pytest.mark.parametrize("takes_effect", [False, True])
async def test_outcome_follows_the_registration(stage, takes_effect) -> None:
    stage.cluster.fenced.add(1_001)
    stage.cluster.takes_effect = takes_effect
    outcome = await stage.operator.apply(await stage.plan(UnregisterBroker(1_001)), typed="1001")
    assert outcome.is_done is takes_effect


@pytest.mark.parametrize("is_lost", [False, True])
async def test_response_is_the_only_evidence_before_kafka_4(stage, is_lost) -> None:
    stage.cluster.release = "3.9"
    stage.cluster.disconnects_after = {ApiKey.UNREGISTER_BROKER} if is_lost else set()
    with pytest.raises(UnknownOutcomeError) if is_lost else nullcontext():
        assert (await stage.do(UnregisterBroker(9))).is_done


@pytest.mark.parametrize("release", ["3.9", "4.4"])
async def test_polling_stops_once_there_is_nothing_more_to_learn(stage, release) -> None:
    stage.cluster.on_change = stage.cluster.log.clear
    stage.cluster.release = release
    await stage.do(UnregisterBroker(9))
    assert [api for api, _ in stage.cluster.requests].count(ApiKey.DESCRIBE_CLUSTER) == 1


@pytest.mark.parametrize(
    ("share", "warns"), [(None, False), (Mock(replicas=0), False), (Mock(replicas=2), True)]
)
def test_plan_warns_about_replicas_that_stay_assigned(share, warns) -> None:
    assert ("still has" in " ".join(_plan_warnings(UnregisterBroker(9), share))) is warns
