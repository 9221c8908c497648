"""Which groups without members are standbys, and what it costs to find out."""

import time
from dataclasses import replace
from math import inf

import pytest

from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.standby import Checkpointed, StandbyMarker, as_standby
from ktui.adapters.mirror import checkpoints
from ktui.adapters.mirror.checkpoints import mark_standby_groups
from ktui.adapters.mirror.incoming import NO_FLOWS
from ktui.adapters.mirror.poller import FlowPoller
from ktui.adapters.records.decoding.mirror_records import Checkpoint, FailedTask
from ktui.adapters.records.reading.compacted_log import CompactedLog, LogEntry
from ktui.tui.cells.lag_cells import is_behind, status_cell
from tests.tui.builders import NOW, kraft, small, topic

CHECKPOINTED = {"billing": Checkpointed("eu", {("invoices", 0): 5}, NOW - 7200, is_complete=False)}


def stopped(*topics: str, **fields) -> GroupDetail:
    parts = (
        GroupPartition(name, 0, 5, 9, None, status=LagStatus.STOPPED, lag=4, lost=0, behind_s=7200)
        for name in topics
    )
    return GroupDetail("billing", partitions=tuple(parts), read_at=NOW, **fields)


@pytest.mark.parametrize(
    ("detail", "source"),
    [
        pytest.param(stopped("eu.orders"), "eu", id="default-policy"),
        pytest.param(stopped("invoices"), "eu", id="identity-policy"),
        pytest.param(stopped("eu.orders", stopped_at=NOW - 7150), "eu", id="synced-after-the-checkpoint"),
        pytest.param(stopped("eu.orders", last_member_at=NOW - 9000), "eu", id="failed-back"),
        pytest.param(stopped("eu.orders", last_member_at=NOW - 600), None, id="failed-over-and-died"),
        pytest.param(stopped("eu.orders", stopped_at=NOW - 600), None, id="died-before-ktui-started"),
        pytest.param(stopped("eu.orders", "orders"), None, id="active-active"),
        pytest.param(replace(stopped("eu.orders"), name="other"), None, id="no-checkpoint"),
    ],
)
def test_group_is_marked_as_a_standby_if_only_mirror_maker_commits_its_offsets(detail, source):
    assert as_standby(detail, CHECKPOINTED).standby_of == source


def test_lag_of_a_mirror_maker_standby_group_is_shown_but_not_reported_as_a_problem():
    view = GroupsSnapshot(details={"billing": stopped("eu.orders")})
    marker = StandbyMarker()
    marked = marker.mark(view, CHECKPOINTED)
    detail = marked.details["billing"]
    assert (detail.lag, status_cell(detail).text, is_behind(detail)) == (4, "standby", False)
    assert [len(GroupProblems().detect(each, small())) for each in (view, marked)] == [1, 0]
    assert marker.mark(replace(view, revision=1), CHECKPOINTED).details["billing"] is detail


@pytest.mark.parametrize(
    ("translated", "is_latest", "source"),
    [(5, True, "eu"), (8, True, "eu"), (2, True, None), (2, False, "eu")],
)
async def test_group_is_not_marked_as_a_standby_if_it_has_consumed_beyond_the_latest_checkpoint(
    translated, is_latest, source, monkeypatch
):
    async def read_compacted(*_: object) -> CompactedLog[Checkpoint]:
        checkpoint = Checkpoint("billing", "eu.orders", 0, 9, translated)
        return CompactedLog((LogEntry(checkpoint, 1, is_latest),), is_latest)

    monkeypatch.setattr(checkpoints, "read_compacted", read_compacted)
    topics = kraft([topic("eu.checkpoints.internal")]).topics
    marked = await mark_standby_groups(None, topics, ["billing"], {"billing": stopped("eu.orders")})
    assert marked["billing"].standby_of == source
    part = GroupPartition("eu.orders", 0, 5, 5, None, status=LagStatus.OK, lag=0, lost=0)
    caught_up = {"billing": GroupDetail("billing", partitions=(part,), read_at=NOW)}
    assert (await mark_standby_groups(None, topics, ["billing"], caught_up))["billing"].standby_of == source


async def test_mirror_monitoring_sends_no_requests_if_the_cluster_has_no_mirror_maker_topics():
    snapshot = kraft([topic(name) for name in ("orders", "eu.orders", "heartbeats", "app.heartbeats")])
    view = GroupsSnapshot(details={"billing": stopped("eu.orders")})
    unusable_client = None
    poller = FlowPoller(unusable_client, lambda: snapshot, lambda: view)
    assert await poller._poll(snapshot.topics) is NO_FLOWS
    assert (
        await mark_standby_groups(unusable_client, snapshot.topics, ["billing"], view.details) == view.details
    )


async def test_live_group_stops_being_a_standby_once_newer_checkpoints_do_not_explain_its_offset(monkeypatch):
    translated = 5
    committed = 5

    async def read_compacted(_, name: str, *__: object) -> CompactedLog[Checkpoint]:
        assert name == "eu_checkpoints_internal"
        return CompactedLog((LogEntry(Checkpoint("billing", "eu_orders", 0, 9, translated), 1, True),), True)

    def view() -> GroupsSnapshot:
        detail = stopped("eu_orders")
        parts = (replace(detail.partitions[0], committed=committed),)
        return GroupsSnapshot(details={"billing": replace(detail, partitions=parts, read_at=time.time() + 1)})

    def source() -> str | None:
        return StandbyMarker().mark(view(), poller._view.checkpointed).details["billing"].standby_of

    async def poll() -> str | None:
        poller._examined_at = -inf
        poller._view = await poller._poll(snapshot.topics)
        return source()

    monkeypatch.setattr(checkpoints, "read_compacted", read_compacted)
    snapshot = kraft([topic("eu_checkpoints_internal")])
    poller = FlowPoller(None, lambda: snapshot, view)
    assert await poll() == "eu"
    translated = committed = 6
    assert (source(), await poll()) == ("eu", "eu")
    committed = 8
    assert await poll() is None
    translated = 8
    assert await poll() == "eu"


@pytest.mark.parametrize(("has_masks", "message"), [(False, "card 4111"), (True, "***")])
async def test_masks_hide_the_message_in_the_problem_of_a_failed_task(has_masks, message, monkeypatch):
    async def read_failures(*_: object) -> tuple[FailedTask, ...]:
        return (FailedTask("c", 0, "org.example.DataException: card 4111"),)

    monkeypatch.setattr("ktui.adapters.mirror.poller.read_failures", read_failures)
    snapshot = kraft([topic("mm2-status.eu.internal"), topic("eu.checkpoints.internal")])
    poller = FlowPoller(None, lambda: snapshot, GroupsSnapshot, lambda: has_masks)
    (problem,) = (await poller._poll(snapshot.topics)).problems()
    assert problem.reason == f"task 0 of c failed: DataException: {message}"
