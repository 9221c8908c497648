"""Inspection of one group on a stub broker: its requests, and inconsistent responses."""

from array import array
from collections.abc import Mapping
from contextlib import nullcontext
from typing import Any

import pytest

from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.errors import FailureKind, RequestError
from ktui.adapters.groups.history import log_reader
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import Committed
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.why import inspection
from ktui.adapters.groups.why.facts import GroupFacts
from ktui.adapters.groups.why.inconclusive import is_inconclusive
from ktui.adapters.groups.why.inspection import GroupInspection
from ktui.adapters.groups.why.rules import diagnose_lag
from tests.adapters.client.connections.stub import METADATA, running
from tests.adapters.groups import coordinators
from tests.adapters.groups.coordinators import (
    COMMITTED,
    LIST,
    RANGES,
    TOPIC,
    Coordinator,
    pool_of,
    snapshot_of,
)
from tests.support.patience import PATIENCE_S

DESCRIBE_CONFIGS = 32
READS_ONLY = {*RANGES, METADATA, DESCRIBE_CONFIGS}


class Purging(Coordinator):
    """A coordinator whose group commits records and deletes them immediately."""

    def _offsets(self, name: str) -> Mapping[str, Any]:
        response = super()._offsets(name)
        for part in response["topics"][0]["partitions"]:
            part["committed_offset"] += sum(self.fetched.values())
        return response


class Resigning(Coordinator):
    """A broker that still lists the group but no longer coordinates it."""

    def _offsets(self, name: str) -> Mapping[str, Any]:
        return {"group_id": name, "error_code": ErrorCode.NOT_COORDINATOR}


async def poll_group(broker: Coordinator) -> GroupFacts:
    async with running(broker):
        brokers = {1: broker.address}
        pool = pool_of(brokers)
        try:
            return await GroupInspection(pool, lambda: snapshot_of(brokers), "g", timeout_s=5).poll()
        finally:
            await pool.close()


async def test_absence_of_the_group_is_confirmed_once_and_not_at_every_poll() -> None:
    broker = Coordinator([])
    requests = []
    respond = broker.responses[LIST]
    broker.responses[LIST] = lambda request: requests.append(request) or respond(request)
    async with running(broker):
        brokers = {1: broker.address}
        pool = pool_of(brokers)
        watching = GroupInspection(pool, lambda: snapshot_of(brokers), "g", timeout_s=PATIENCE_S)
        for total in (2, 3, 4):
            # As in the console, only the first poll is the user's.
            with (
                automatic() if requests else nullcontext(),
                pytest.raises(RequestError, match="does not exist"),
            ):
                await watching.poll()
            assert len(requests) == total
        await pool.close()


@pytest.mark.slow
async def test_purging_consumed_records_is_not_diagnosed_as_record_loss(monkeypatch: Any) -> None:
    monkeypatch.setattr(coordinators, "START", COMMITTED + 3)
    assert [str(one.cause) for one in diagnose_lag(await poll_group(Purging(["g"])))] == ["no-members"]
    causes = {str(one.cause) for one in diagnose_lag(await poll_group(Coordinator(["g"])))}
    assert causes == {"no-members", "records-lost"}


async def test_lag_diagnosis_is_inconclusive_if_the_coordinator_changes_during_the_poll() -> None:
    facts = await poll_group(Resigning(["g"]))
    assert (diagnose_lag(facts), is_inconclusive(facts)) == ((), True)


@pytest.mark.slow
async def test_commit_time_is_read_from_the_offsets_topic_after_a_long_gap_between_polls(
    monkeypatch: Any,
) -> None:
    log = [(1_000_000, COMMITTED)]

    async def read_past(*_: object, **__: object) -> GroupLog:
        commits = Commits(*(array("q", column) for column in zip(*log, strict=True)))
        return GroupLog("g", {(TOPIC, 0): commits}, whole_from=0, read_at=log[-1][0])

    monkeypatch.setattr(inspection, "read_group_log", read_past)
    monkeypatch.setattr(inspection, "MAX_POLL_GAP_S", -1.0)
    broker = Coordinator(["g"])
    async with running(broker):
        brokers = {1: broker.address}
        pool = pool_of(brokers)
        try:
            watching = GroupInspection(pool, lambda: snapshot_of(brokers), "g", timeout_s=PATIENCE_S)
            await watching.poll()
            log.append((2_000_000, COMMITTED + 1))
            monkeypatch.setattr(coordinators, "COMMITTED", COMMITTED + 1)
            facts = await watching.poll()
        finally:
            await pool.close()
    assert facts.partitions[0].moved_at == 2_000
    assert facts.partitions[0].watched_s < facts.watched_s


async def test_group_inspection_sends_only_read_requests() -> None:
    broker = Coordinator(["g"])
    facts = await poll_group(broker)
    assert max(part.watched_s for part in facts.partitions) < PATIENCE_S
    assert set(broker.keys()) <= READS_ONLY


@pytest.mark.parametrize("lag", [0, 5])
async def test_the_lag_of_a_share_group_is_the_one_that_its_coordinator_reports(
    monkeypatch: pytest.MonkeyPatch, lag: int
) -> None:
    async def read_groups(*_: object) -> dict[str, GroupReport]:
        return {"g": GroupReport(None, {(TOPIC, 0): Committed(COMMITTED, lag)})}

    monkeypatch.setattr(inspection, "read_groups", read_groups)
    (part,) = (await poll_group(Coordinator(["g"]))).partitions
    assert (part.lag, part.unread is None) == (lag, not lag)


@pytest.mark.parametrize(
    ("code", "kind"),
    [
        (ErrorCode.GROUP_AUTHORIZATION_FAILED, FailureKind.DENIED),
        (ErrorCode.UNSUPPORTED_VERSION, FailureKind.UNSUPPORTED),
    ],
)
async def test_unread_offsets_and_history_have_the_kind_of_the_error(
    code: ErrorCode, kind: FailureKind, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Rejecting(Coordinator):
        def _offsets(self, name: str) -> Mapping[str, Any]:
            return {"group_id": name, "error_code": code}

    async def reject(*_: object) -> None:
        raise error_for_code(code)

    monkeypatch.setattr(log_reader, "_locate_group_log", reject)
    facts = await poll_group(Rejecting(["g"]))
    assert [reason.kind for reason in facts.unknown.values()] == [kind, kind]
