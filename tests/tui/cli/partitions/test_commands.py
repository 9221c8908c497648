"""Which partitions `ktui partition cancel` and `reassign` apply to."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.reassignments.request import (
    ReassignmentRequest,
    parse_assignments,
    parse_partitions,
)
from ktui.adapters.changes.reassignments.throttle import ThrottleStatus
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import NO_TOPICS_RETURNED, ClusterSnapshot, ReadFailure
from ktui.adapters.common.errors import ConfigError, FailureKind, RequestError
from ktui.tui.cli.partitions import changing as partition_changing
from ktui.tui.cli.partitions.reading import reassignments_document, throttle_notes
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import NOW, kraft, partition, topic


@pytest.fixture
def kafka(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> SimulatedCluster:
    kafka = SimulatedCluster()
    with_orders(kafka)
    operator = ChangeExecutor(
        kafka.admin,
        ConnectionConfig(),
        paths=ChangePaths(tmp_path / "audit", tmp_path),
        patience=WaitPolicy(0.05, 0.005),
    )
    rows = [partition(index, (1, 2), (1, 2)) for index in range(2)]

    async def snapshot() -> ClusterSnapshot:
        return kraft([topic("orders", rows), topic("others", rows[:1])])

    @asynccontextmanager
    async def open_cluster(_target: ConnectionConfig, **_: bool) -> AsyncIterator[SimpleNamespace]:
        yield SimpleNamespace(operator=operator, snapshot=snapshot, wait_until_reachable=snapshot)

    monkeypatch.setattr(partition_changing, "open_cluster", open_cluster)
    return kafka


@pytest.mark.parametrize("named", [("orders",), ("orders:0",), ()])
async def test_reassignment_cancel_skips_partitions_that_are_not_being_reassigned(
    kafka: SimulatedCluster, named: tuple[str, ...], capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.moving = {("orders", 0): ((3,), (1,))}
    assert await partition_changing.cancel(ConnectionConfig(), named) == 0
    assert kafka.moving == {}
    assert "Cancelled the reassignment of 1 partition." in "".join(capsys.readouterr())


@pytest.mark.parametrize("named", [("orders", "orders:1"), ("orders:1", "orders")])
async def test_cancel_applies_to_the_whole_topic_even_if_one_of_its_partitions_is_also_given(
    kafka: SimulatedCluster, named: tuple[str, ...]
) -> None:
    kafka.moving = {("orders", 0): ((3,), (1,)), ("orders", 1): ((3,), (1,))}
    assert await partition_changing.cancel(ConnectionConfig(), named) == 0
    assert kafka.moving == {}


async def test_cancelling_reassignments_of_one_topic_leaves_those_of_other_topics_running(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.moving = {("orders", 0): ((3,), (1,))}
    assert await partition_changing.cancel(ConnectionConfig(), ("others",)) == 0
    assert "No reassignments are running." in "".join(capsys.readouterr())
    with pytest.raises(RequestError, match="Topic nobody does not exist"):
        await partition_changing.cancel(ConnectionConfig(), ("nobody",))
    assert kafka.moving


async def test_leader_election_exits_1_if_acls_hide_every_topic(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    async def snapshot() -> ClusterSnapshot:
        return kraft(
            [],
            faults=(
                ReadFailure(*NO_TOPICS_RETURNED, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),
            ),
        )

    @asynccontextmanager
    async def open_cluster(_target: ConnectionConfig, **_: bool) -> AsyncIterator[SimpleNamespace]:
        yield SimpleNamespace(snapshot=snapshot)

    monkeypatch.setattr(partition_changing, "open_cluster", open_cluster)
    assert await partition_changing.elect(ConnectionConfig(), ()) == 1
    assert capsys.readouterr() == (
        "",
        "ktui: No topics are visible. Listing topics requires Describe on Topic.\n",
    )


@pytest.mark.parametrize("is_in_a_file", [True, False])
async def test_reassign_ignores_plan_entries_for_topics_that_were_not_requested(
    is_in_a_file: bool, kafka: SimulatedCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "moves.json"
    rows = [{"topic": name, "partition": 0, "replicas": [3, 1]} for name in ("orders", "others")]
    file.write_text(json.dumps({"version": 1, "partitions": rows}))
    wanted = (
        ReassignmentRequest(("orders",), file=str(file))
        if is_in_a_file
        else ReassignmentRequest(("orders",), moves=("orders:0=3:1", "others:0=3:1"))
    )
    await partition_changing.reassign(ConnectionConfig(), wanted, throttle=None, is_real=True, waits=False)
    assert "Started reassigning 1 partition." in capsys.readouterr().out


@pytest.mark.parametrize(
    "wanted",
    [
        ReassignmentRequest(("Orders",), moves=("orders:0=3:1",)),
        ReassignmentRequest(("orders", "Orders"), moves=("orders:0=3:1",)),
    ],
)
async def test_reassign_fails_if_the_requested_topic_is_missing_from_the_assignments(
    wanted: ReassignmentRequest,
) -> None:
    with pytest.raises(ConfigError, match=r"No assignment matches topic Orders.*topics: orders\."):
        await partition_changing.reassign(
            ConnectionConfig(), wanted, throttle=None, is_real=True, waits=False
        )


@pytest.mark.parametrize("word", ["", " ", ":0"])
def test_partition_commands_refuse_an_empty_topic_argument(word: str) -> None:
    """An unset shell variable produces such an argument."""
    with pytest.raises(ConfigError, match="has no topic name"):
        parse_partitions((word,))


def test_reassign_rejects_two_assignments_for_the_same_partition() -> None:
    with pytest.raises(ConfigError, match="orders-0 is assigned twice"):
        parse_assignments(("orders:0=1", "orders:1=1", "orders:0=2"))


async def test_reassign_with_no_wait_exits_4_if_kafka_rejects_some_partitions(
    kafka: SimulatedCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    kafka.fill()
    kafka.copies_slowly = True
    kafka.uncancellable = {("others", 0)}
    kafka.moving = {("others", 0): ((3,), (1,))}
    wanted = ReassignmentRequest(moves=("orders:0=3:1", "others:0=3:1"))
    assert (
        await partition_changing.reassign(
            ConnectionConfig(), wanted, throttle=None, is_real=True, waits=False
        )
        == 4
    )
    output = "".join(capsys.readouterr())
    assert "Started reassigning 1 partition." in output
    assert "Could not reassign others-0" in output


async def test_empty_reassignment_file_changes_nothing(
    kafka: SimulatedCluster, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "moves.json"
    file.write_text('{"version": 1, "partitions": []}')
    wanted = ReassignmentRequest(file=str(file))
    assert (
        await partition_changing.reassign(
            ConnectionConfig(), wanted, throttle=None, is_real=True, waits=False
        )
        == 0
    )
    assert "No reassignment is needed" in capsys.readouterr().out


def test_throttle_report_lists_throttled_brokers_and_brokers_that_could_not_be_checked() -> None:
    throttled = ThrottleStatus({2: 5000, 1: None}, ("mv",), unread=(3,), down=(4,), damaged={"mv": ",0:1"})
    assert reassignments_document((), throttled) == {
        "reassignments": [],
        "throttles": {"1": None, "2": 5000},
        "throttles_not_known": [3, 4],
    }
    notes = list(throttle_notes(throttled, is_moving=False))
    assert notes[:2] == [
        "broker 1 is throttled to an unknown rate",
        "broker 2 is throttled to 5,000 bytes per second",
    ]
    assert any("could not check whether broker 3 is throttled" in note for note in notes)
    assert any("broker 4 is down" in note for note in notes)
    assert any("topic mv contains an empty entry (,0:1)" in note for note in notes)
    assert list(throttle_notes(ThrottleStatus({}, (), down=(4,)), is_moving=False)) == []
