"""`ktui status` never shows unknown values as zero, or stale data as current."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import (
    NO_BROKER,
    NO_TOPICS_RETURNED,
    ClusterSnapshot,
    Controller,
    ReadFailure,
)
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectStep, FailureKind
from ktui.tui.cli.status import command as status
from ktui.tui.cli.status.json import (
    count_unhealthy_partitions,
    status_document,
    unhealthy_partitions,
)
from ktui.tui.cli.status.text import status_lines
from tests.support.calls import calls_of
from tests.tui.builders import NOW, kraft, large, partition, small, topic, without_broker_2
from tests.tui.cli.status.exit_codes import status_exit_code

REFUSED = ConnectError("one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)


def test_status_shows_all_totals_as_unknown_if_acls_hide_every_topic() -> None:
    blind = kraft(
        [],
        faults=(ReadFailure(*NO_TOPICS_RETURNED, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),),
    )
    document = status_document(blind, limit=None)
    assert set(document["counts"].values()) == {None}
    assert document["problems_total"] is None
    assert {broker["replicas"] for broker in document["brokers"]} == {None}
    assert "Partitions  unknown" in status_lines(blind, limit=None)
    assert status_document(kraft([]), limit=None)["counts"]["partitions"] == 0


def test_status_shows_replication_health_as_unknown_if_metadata_has_no_replica_lists() -> None:
    leader_only = replace(partition(0, (1,)), replicas=(), isr=())
    counts = status_document(kraft([topic("orders", [leader_only])]), limit=None)["counts"]
    unknown = [name for name, count in counts.items() if count is None]
    assert unknown == ["under_min_isr", "at_min_isr", "under_replicated", "not_preferred_leader", "stalled"]


@pytest.mark.parametrize(("epoch", "shown"), [(None, "2"), (12, "2  epoch 12")])
def test_status_shows_the_controller_epoch_only_if_it_is_reported(epoch: int | None, shown: str) -> None:
    snapshot = replace(small(), controller=Controller(2, epoch, "metadata"))
    assert f"Controller  {shown}  (source: metadata)" in status_lines(snapshot, limit=None)


def test_status_uses_the_singular_for_one_topic() -> None:
    one = kraft([topic("orders", [partition(0, (1, 2, 3))])])
    assert "Partitions  1 in 1 topic" in status_lines(one, limit=None)


def test_status_shows_brokers_as_not_responding_and_exits_1_if_none_responds() -> None:
    unanswered = replace(small(), faults=(ReadFailure(*NO_BROKER, "silent", NOW, blocks=True),))
    lines = status_lines(unanswered, limit=None)
    assert "Brokers     0 of 3 responding; the details below may be out of date" in lines
    assert sum("not responding" in line for line in lines) == 3
    assert status_exit_code(small()) == 0
    assert status_exit_code(unanswered) == 1


def test_status_never_exits_0_if_metadata_is_incomplete() -> None:
    partial = replace(
        small(), is_partial=True, faults=(ReadFailure("reassignments", "cluster", "late", NOW),)
    )
    assert status_exit_code(partial) == 2
    assert status_exit_code(replace(partial, controller=None)) == 2
    assert status_document(partial, limit=None)["complete"] is False
    assert status_document(small(), limit=None)["complete"] is True
    lines = status_lines(partial, limit=None)
    assert "INCOMPLETE: timed out before all data was read. Try a longer --timeout." in lines
    assert "  reassignments (cluster): late" in lines
    assert status_exit_code(replace(without_broker_2(small()), is_partial=True)) == 1


def test_status_watch_prints_an_error_instead_of_stale_data_if_the_cluster_is_unreachable(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    silences: list[AdapterError | None] = [None, REFUSED]
    cluster = SimpleNamespace()

    async def snapshot(needs: object) -> ClusterSnapshot:
        if not silences:
            raise asyncio.CancelledError
        cluster.connection_error = silences.pop(0)
        return kraft([])

    async def skip_prefetch(_: ConnectionConfig) -> None:
        """Do nothing, because the broker does not exist."""

    @asynccontextmanager
    async def open_cluster(_: ConnectionConfig, **__: object) -> AsyncIterator[SimpleNamespace]:
        yield cluster

    cluster.has_checked_ensemble = False
    cluster.snapshot = snapshot
    monkeypatch.setattr("ktui.tui.cli.status.command.open_cluster", open_cluster)
    monkeypatch.setattr("ktui.tui.cli.status.command.prefetch_metadata", skip_prefetch)
    monkeypatch.setattr(status, "run_command", lambda work: asyncio.run(work()))
    with pytest.raises(asyncio.CancelledError):
        status.status.main(["-b", "one:9092", "--json", "--watch", "0.2"], standalone_mode=False)
    captured = capsys.readouterr()
    assert len(captured.out.splitlines()) == 1
    assert captured.err.startswith("ktui: one:9092: connect: connection refused")


def test_status_lists_unhealthy_partitions_in_order_of_severity() -> None:
    replicas = (1, 2, 3)
    rows = [
        partition(0, replicas),
        partition(1, replicas, (1, 2)),
        partition(2, replicas, (1,)),
        partition(3, replicas, (3,), leader=-1),
        partition(4, (2,), (2,), leader=-1),
    ]
    snapshot = kraft([topic("a", rows), topic("b", rows[:3]), topic("calm")])
    reported = [(str(which), topic.name, row.index) for topic, row, which in unhealthy_partitions(snapshot)]
    assert reported == [
        ("offline", "a", 3), ("offline", "a", 4), ("under-min-isr", "a", 2), ("under-min-isr", "b", 2),
        ("at-min-isr", "a", 1), ("at-min-isr", "b", 1),
    ]  # fmt: skip
    assert count_unhealthy_partitions(snapshot) == len(reported)
    assert "Problems    6 partitions, showing the worst 2" in status_lines(snapshot, limit=2)


@pytest.mark.slow
def test_status_lists_the_twenty_worst_partitions_without_visiting_every_partition() -> None:
    snapshot = without_broker_2(large(1_000, 20))
    assert snapshot.topics.health.unhealthy  # Cache the count, which all callers share.
    assert calls_of(lambda: status_lines(snapshot, limit=20)) < snapshot.topics.partition_count
