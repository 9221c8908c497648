"""`ktui broker may-stop`: what it prints, and its exit codes."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.brokers.safe_to_stop import stop_check
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import (
    HIDDEN_TOPICS,
    NO_TOPICS_RETURNED,
    BrokerState,
    ClusterSnapshot,
    ReadFailure,
)
from ktui.adapters.common.errors import (
    AdapterError,
    AllAddressesFailedError,
    AuthenticationError,
    AuthorizationError,
    ConfigError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
)
from ktui.adapters.problems.limits import NO_LIMITS
from ktui.tui.cli.brokers import safe_to_stop as command
from tests.adapters.brokers.safe_to_stop.fake_brokers import FakeBrokers
from tests.adapters.client.requests.metadata.responses import P, T
from tests.tui.builders import NOW, SETTINGS, broker, kraft, partition, topic

AUDIT = T("audit", (P(0, 3, replicas=(3,), isr=(3,)),), id=None)
HEALTHY = (T("orders", (P(0), P(1)), id=None), AUDIT)
AT_MIN_ISR = (T("orders", (P(0, isr=(1, 2)), P(1, isr=(1, 2))), id=None), AUDIT)


@dataclass
class Cluster:
    brokers: FakeBrokers
    known: ClusterSnapshot
    topics_per_poll: list[Any] = field(default_factory=list)
    """The topics that the brokers report on successive checks."""
    failures: list[AdapterError] = field(default_factory=list)
    """The errors of the first connection attempts."""
    current: ClusterSnapshot | None = None
    """The other brokers' view, if the bootstrap broker is stale."""

    async def snapshot(self) -> ClusterSnapshot:
        return self.known

    async def confirmed_snapshot(self) -> ClusterSnapshot:
        self.known = self.current or self.known
        return await self.snapshot()

    def newest(self) -> ClusterSnapshot:
        if self.topics_per_poll:
            self.brokers.topics = dict.fromkeys((1, 2, 3), self.topics_per_poll.pop(0))
        return replace(self.known, is_partial=False)  # only `snapshot` has a deadline


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    orders = topic("orders", 2, id=None)
    audit = topic("audit", [partition(0, (3,))], id=None)
    made = Cluster(FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY)), kraft([orders, audit]))

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: object) -> AsyncIterator[SimpleNamespace]:
        if made.failures:
            raise made.failures.pop(0)
        yield SimpleNamespace(
            target=target,
            zookeeper=None,
            pool=made.brokers.pool,
            snapshot=made.snapshot,
            newest=made.newest,
            confirmed_snapshot=made.confirmed_snapshot,
        )

    monkeypatch.setattr(command, "open_cluster", open_cluster)
    monkeypatch.setattr(stop_check, "RECHECK_DELAY_S", 0)
    monkeypatch.setattr(command, "RETRY_INTERVAL_S", 0)
    return made


async def may_stop(*ids: int, accept: tuple[str, ...] = (), **options: Any) -> int:
    given = {"rack": None, "margin": 0, "wait_s": None, "as_json": False, **options}
    target = ConnectionConfig(limits=NO_LIMITS.with_accepted_outages(accept))
    return await command.check_safe_to_stop(target, ids, **given)


async def test_safe_to_stop_prints_a_verdict_for_each_node_if_no_ids_are_given(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await may_stop() == 1
    assert capsys.readouterr().out.splitlines() == [
        "broker 1: yes",
        "broker 2: yes",
        "broker 3: no, causes outage",
        "  audit-0 would be offline during the restart: it has no other replica",
        "  to accept this outage, add --accept-outage audit",
        "controller 101: yes, but stop it after the other controllers because it is the active controller",
        "controller 102: yes",
        "controller 103: yes",
    ]


async def test_safe_to_stop_lists_the_partitions_that_would_fall_under_min_isr(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.brokers.topics = dict.fromkeys((1, 2, 3), AT_MIN_ISR)
    assert await may_stop(1) == 1
    assert capsys.readouterr().out.splitlines() == [
        "broker 1: no",
        (
            "  2 partitions of orders would be under min ISR (no acks=all writes, "
            ""
            "no new records for consumers) until broker 3 is back in sync"
        ),
        "    orders-0, orders-1",
    ]
    assert await may_stop(3, accept=("audit",)) == 0


async def test_safe_to_stop_gives_one_verdict_for_stopping_several_brokers_together(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await may_stop(1, 2) == 1
    assert capsys.readouterr().out.splitlines() == [
        "brokers 1 and 2 together: no",
        (
            "  2 partitions of orders would be under min ISR (no acks=all writes, "
            ""
            "no new records for consumers): do not stop these nodes at the same time"
        ),
        "    orders-0, orders-1",
    ]
    assert await may_stop(rack="b") == 0
    assert capsys.readouterr().out == "broker 2: yes\n"


async def test_safe_to_stop_json_includes_the_verdict_and_the_blocking_partitions(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.brokers.topics = dict.fromkeys((1, 2, 3), AT_MIN_ISR)
    assert await may_stop(1, as_json=True) == 1
    assert json.loads(capsys.readouterr().out) == {
        "may_stop": False,
        "answer": "no",
        "nodes": [
            {
                "id": 1,
                "role": "broker",
                "may_stop": False,
                "answer": "no",
                "preconditions": {
                    "metadata": "verified",
                    "controller": "verified",
                    "brokers": "verified",
                    "topics": "verified",
                    "replica-lists": "verified",
                    "reassignments": "verified",
                    "partitions": "violated",
                },
                "unverified": [],
                "blocks": [
                    {
                        "kind": "refuses-writes",
                        "total": 2,
                        "partitions": ["orders-0", "orders-1"],
                        "waits_for": [3],
                        "replaced_voters": [],
                        "non_voters": [],
                        "ready_in_s": None,
                        "not_known": None,
                        "detail": None,
                        "unavoidable": False,
                    }
                ],
                "warnings": [],
                "leaders": 2,
                "is_away": False,
                "is_active_controller": False,
            }
        ],
    }


@pytest.mark.slow
async def test_safe_to_stop_with_wait_exits_0_once_the_broker_becomes_safe_to_stop(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.topics_per_poll = [AT_MIN_ISR] * 6 + [HEALTHY] * 6
    assert await may_stop(1, wait_s=60) == 0
    captured = capsys.readouterr()
    assert captured.out == "broker 1: yes\n"
    assert captured.err == (
        "ktui: note: waiting: broker 1: 2 partitions of orders would be under min ISR "
        "(no acks=all writes, no new records for consumers)"
        " until broker 3 is back in sync\n"
    )


async def test_safe_to_stop_with_wait_exits_1_if_stopping_is_still_unsafe_at_the_timeout(
    cluster: Cluster,
) -> None:
    cluster.brokers.topics = dict.fromkeys((1, 2, 3), AT_MIN_ISR)
    assert await may_stop(1, wait_s=0) == 1


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"ids": (9,)}, "broker or controller 9 does not exist. Known node IDs: 1, 2, 3, 101, 102, 103"),
        ({"rack": "z"}, "no broker is in rack z. Known racks: a, b, c"),
    ],
)
async def test_safe_to_stop_rejects_an_unknown_node_or_rack_and_lists_the_valid_values(
    cluster: Cluster, options: dict[str, Any], message: str
) -> None:
    with pytest.raises(ConfigError, match=message):
        await may_stop(*options.pop("ids", ()), **options)


async def test_safe_to_stop_answers_unknown_if_metadata_cannot_be_read(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    late = ReadFailure("settings", "topics", "timed out after 10 s", NOW)
    cluster.known = replace(cluster.known, is_partial=True, faults=(late,))
    assert await may_stop(1) == 2
    assert capsys.readouterr() == (
        "broker 1: unknown\n"
        "  the cluster metadata is incomplete\n"
        "  not verified: complete metadata, partition availability\n",
        "ktui: could not read settings (topics): timed out after 10 s\n",
    )

    async def refused() -> ClusterSnapshot:
        raise AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs Describe on Cluster")

    monkeypatch.setattr(cluster, "snapshot", refused)
    assert await may_stop() == 2


async def test_safe_to_stop_exits_1_if_it_discovers_a_reassignment_partway_through_the_check(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The list of reassignments arrives only after the first two checks."""
    cluster.brokers.topics = dict.fromkeys((1, 2, 3), AT_MIN_ISR)
    early = [replace(cluster.known, is_partial=True)]

    async def snapshot() -> ClusterSnapshot:
        if early:
            return early.pop()
        cluster.known = kraft([topic("orders", 2, id=None, moving=(0,))])
        return cluster.known

    monkeypatch.setattr(cluster, "snapshot", snapshot)
    assert await may_stop(3) == 1


async def test_safe_to_stop_answers_unknown_for_a_missing_broker_if_metadata_is_incomplete(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    brokers = (broker(1, BrokerState.MISSING), broker(2), broker(3))
    cluster.known = replace(cluster.known, brokers=brokers, is_partial=True)
    assert await may_stop(1) == 2
    assert capsys.readouterr().out.startswith("broker 1: unknown\n")


@pytest.mark.parametrize("place", [HIDDEN_TOPICS, NO_TOPICS_RETURNED])
async def test_safe_to_stop_answers_unknown_if_acls_may_hide_topics(
    cluster: Cluster, place: tuple[str, str], capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.known = replace(
        cluster.known, faults=(ReadFailure(*place, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),)
    )
    assert await may_stop(1) == 2
    assert capsys.readouterr() == (
        "broker 1: unknown\n"
        "  there may be topics that you cannot describe\n"
        "  not verified: topic visibility, partition availability\n",
        "ktui: there may be topics that you cannot describe: needs Describe on Topic\n",
    )
    assert await may_stop(1, as_json=True) == 2
    (node,) = json.loads(capsys.readouterr().out)["nodes"]
    assert (node["may_stop"], node["answer"], node["unverified"]) == (
        False,
        "unknown",
        ["topics", "partitions"],
    )


async def test_safe_to_stop_with_wait_retries_if_the_bootstrap_broker_refuses_connections(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    refused = ConnectError("k:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    cluster.failures = [refused, refused]
    assert await may_stop(1, wait_s=60) == 0
    assert capsys.readouterr().err == f"ktui: note: waiting: {refused}\n"
    cluster.failures = [refused]
    with pytest.raises(ConnectError):
        await may_stop(1)


async def test_safe_to_stop_with_wait_retries_if_any_address_may_return(cluster: Cluster) -> None:
    refused = ConnectError("a:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    nameless = ConnectError("b:9092", ConnectStep.NAME, "does not resolve", FailureKind.OTHER)
    rejected = AuthenticationError("c:9092", ConnectStep.SASL, "the login was refused", FailureKind.SASL)
    cluster.failures = [AllAddressesFailedError([nameless, refused])]
    assert await may_stop(1, wait_s=60) == 0
    for failures in ([nameless, nameless], [refused, rejected]):
        cluster.failures = [AllAddressesFailedError(failures)]
        with pytest.raises(AllAddressesFailedError):
            await may_stop(1, wait_s=60)


async def test_safe_to_stop_with_wait_does_not_retry_failed_authentication(cluster: Cluster) -> None:
    cluster.failures = [
        AuthenticationError("k:9092", ConnectStep.SASL, "the login was refused", FailureKind.SASL)
    ]
    with pytest.raises(AuthenticationError):
        await may_stop(1, wait_s=60)


async def test_safe_to_stop_answers_no_for_a_controller_while_the_quorum_has_no_leader(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.known = replace(cluster.known, quorum=None, controller=None)
    cluster.brokers.quorum_error = NoResponseError("it has no leader")
    assert await may_stop(102) == 1
    assert capsys.readouterr().out.splitlines() == [
        "controller 102: no",
        "  the state of the controllers is unknown",
        "  not verified: active controller",
    ]


async def test_safe_to_stop_with_wait_exits_2_at_once_if_describe_on_cluster_is_denied(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.known = replace(cluster.known, quorum=None, controller=None)
    cluster.brokers.quorum_error = AuthorizationError(
        31, "CLUSTER_AUTHORIZATION_FAILED", "needs Describe on Cluster"
    )
    assert await may_stop(1, wait_s=60) == 2
    assert "needs Describe on Cluster" in capsys.readouterr().err


async def test_safe_to_stop_does_not_count_on_a_dropped_bootstrap_broker(cluster: Cluster) -> None:
    assert await may_stop(1) == 0
    brokers = (broker(1), replace(broker(2), state=BrokerState.MISSING), broker(3))
    cluster.current = replace(cluster.known, brokers=brokers)

    assert await may_stop(1) == 1


async def test_nodes_that_stop_together_get_the_outage_remark(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await may_stop(3, 102) == 1
    assert capsys.readouterr().out.splitlines()[0].endswith("together: no, causes outage")


async def test_safe_to_stop_with_wait_exits_1_at_once_if_the_outage_is_unavoidable(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert await may_stop(3, wait_s=60, as_json=True) == 1
    captured = capsys.readouterr()
    (node,) = json.loads(captured.out)["nodes"]
    assert (node["may_stop"], node["answer"], node["warnings"], captured.err) == (False, "no", [], "")
    assert [(each["partitions"], each["unavoidable"]) for each in node["blocks"]] == [(["audit-0"], True)]
    assert node["preconditions"]["partitions"] == "violated"


async def test_accepted_outage_is_still_listed(cluster: Cluster, capsys: pytest.CaptureFixture[str]) -> None:
    assert await may_stop(3, accept=("aud*",)) == 0
    assert capsys.readouterr().out.splitlines() == [
        "broker 3: yes, with an accepted outage",
        "  accepted: audit-0 would be offline during the restart: it has no other replica",
    ]


async def test_unknown_min_isr_is_not_called_an_outage(
    cluster: Cluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster.known = kraft([topic("orders", 2, id=None, settings=replace(SETTINGS, min_isr=None))])
    assert await may_stop(1) == 2
    headline, *warnings = capsys.readouterr().out.splitlines()
    assert headline == "broker 1: unknown, risks outage"
    assert warnings
