"""Controllers that ktui cannot query are neither up nor down, unless there is other evidence."""

import asyncio

import pytest

from ktui.adapters.brokers.safe_to_stop.observation import node_statuses
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.problems.node_states import NodeCondition, voter_health
from ktui.adapters.problems.model import SuggestedAction
from tests.adapters.live.proxied_cluster import Proxied
from tests.support.network.distant_cluster import HOST, Values

pytestmark = pytest.mark.slow

VOTERS = (7, 8, 9)


def with_voters(monkeypatch: pytest.MonkeyPatch, *, stopped: int | None = None) -> Proxied:
    """Return a cluster whose quorum is led by 9, and whose controllers all refuse connections."""

    def replica(node: int) -> Values:
        at, offset = (1000, 10) if node == stopped else (100_000, 500)
        times = {"last_fetch_timestamp": at, "last_caught_up_timestamp": at}
        return {"replica_id": node, "log_end_offset": offset, **times}

    cluster = Proxied(monkeypatch)
    replicas = {"current_voters": [*map(replica, VOTERS)], "observers": [*map(replica, cluster.ids)]}
    partition = {"leader_id": 9, "leader_epoch": 1, "high_watermark": 500, **replicas}
    response = {
        "nodes": [{"node_id": i, "listeners": [{"name": "C", "host": HOST, "port": i}]} for i in VOTERS],
        "topics": [{"topic_name": "__cluster_metadata", "partitions": [partition]}],
    }
    cluster.overrides = {(broker, ApiKey.DESCRIBE_QUORUM): response for broker in cluster.ids}
    cluster.dial_errors = {voter: ConnectionRefusedError() for voter in VOTERS}
    return cluster


def test_rolling_restart_shows_no_unreachable_controller_as_up(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = with_voters(monkeypatch)

    async def scenario() -> None:
        cluster.lose_quorum()
        await asyncio.sleep(10)

    cluster.watch(scenario)
    snapshot = cluster.states[-1].snapshot
    assert [(probe.responds, probe.is_silent) for probe in snapshot.controllers] == [(None, True)] * 3
    assert not [node for node in node_statuses(snapshot) if node.is_controller]


@pytest.mark.parametrize(
    ("closing", "condition", "step"),
    [
        pytest.param({8, 9}, NodeCondition.DOWN, SuggestedAction.START, id="other-security"),
        pytest.param(set(), NodeCondition.LAGGING, SuggestedAction.INVESTIGATE, id="firewall"),
    ],
)
def test_voter_that_refuses_is_down_only_if_others_accept_connections(
    monkeypatch: pytest.MonkeyPatch, closing: set[int], condition: NodeCondition, step: SuggestedAction
) -> None:
    cluster = with_voters(monkeypatch, stopped=7)
    cluster.closing = closing
    for voter in closing:
        del cluster.dial_errors[voter]
    cluster.watch(lambda: asyncio.sleep(2))
    state = cluster.states[-1]
    assert voter_health(state.snapshot, state.snapshot.quorum.voters[0]).condition is condition
    assert [(each.key, each.next) for each in state.problems.counted_problems] == [
        ("controller-missing:7", step)
    ]
