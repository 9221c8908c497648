"""`ktui status --groups` observes only the lagging groups."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.groups import lag
from ktui.adapters.groups.history.commit_patterns import CommitPatternReader, GroupCommitPatterns
from ktui.adapters.groups.model import LagStatus, LastActive
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import ProblemKind, Severity
from ktui.tui.cli.status.groups import check_groups
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import ReceivedRequest, running
from tests.adapters.groups.coordinators import (
    DESCRIBE,
    LIST,
    NO_TAGS,
    TOPIC,
    Coordinator,
    pool_of,
    read,
    snapshot_of,
)
from tests.adapters.groups.problem_builders import detail, part
from tests.adapters.groups.requests.assignments import assignment

NOW = 1_800_000_000.0
MEMBER = {"member_id": "m", "client_id": "app", "client_host": "/h"}


class WithMembers(Coordinator):
    """A coordinator whose `live` groups have one member, which is assigned the first partition."""

    def __init__(self, names: list[str], live: frozenset[str]) -> None:
        super().__init__(names)
        self._live = live
        groups = [
            {
                "group_id": name,
                "protocol_type": "consumer",
                "group_state": self._state(name),
                "group_type": "classic",
            }
            for name in names
        ]
        self.responses[LIST] = lambda request: NO_TAGS + response(LIST, 5, {"groups": groups})
        self.responses[DESCRIBE] = self._members

    def _state(self, name: str) -> str:
        return "Stable" if name in self._live else "Empty"

    def _members(self, request: ReceivedRequest) -> bytes:
        names = [str(name) for name in read(request).groups]
        self.described.update(names)
        member = {**MEMBER, "member_assignment": assignment((TOPIC, (0,)))}
        groups = [
            {
                "group_id": name,
                "group_state": self._state(name),
                "protocol_type": "consumer",
                "members": [member] if name in self._live else [],
            }
            for name in names
        ]
        return NO_TAGS + response(DESCRIBE, request.version, {"groups": groups})


@pytest.mark.slow
async def test_group_that_makes_no_progress_is_reported_as_stuck_only_if_it_has_members(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(lag, "MIN_WINDOW_S", 0.1)
    coordinator = WithMembers(["left", "read"], frozenset({"read"}))
    async with running(coordinator):
        brokers = {1: coordinator.address}
        pool = pool_of(brokers)
        snapshot = snapshot_of(brokers)
        cluster: Any = SimpleNamespace(pool=pool, target=SimpleNamespace(timeout_s=5.0, name=None))
        seen = await check_groups(cluster, snapshot, 0.5)
        await pool.close()
    problems = ProblemDetector().check(snapshot, seen, now=NOW)
    assert [(one.kind, one.subject.group) for one in problems.problems if one.subject.group] == [
        (ProblemKind.GROUP_STUCK, "read"),
        (ProblemKind.GROUP_BEHIND, "left"),
        (ProblemKind.GROUP_BEHIND, "read"),  # A note for the partitions that are not assigned.
    ]
    assert "groups" not in problems.not_known
    assert coordinator.described["left"] == 1 < coordinator.described["read"]


@pytest.mark.parametrize(("stopped_s", "expected"), [(60, []), (600, [Severity.NOTE])])
async def test_group_that_stopped_minutes_before_the_check_is_listed(
    monkeypatch, stopped_s, expected
) -> None:
    unread = part(member=None, status=LagStatus.STOPPED, behind_s=600)
    group = replace(detail("dead", unread, members=()), last_member_at=None, read_at=NOW)
    log = GroupCommitPatterns({}, last_active=LastActive(NOW - stopped_s, None))
    monkeypatch.setattr(GroupReader, "details", AsyncMock(return_value={"dead": group}))
    monkeypatch.setattr(CommitPatternReader, "__call__", AsyncMock(return_value=log))
    coordinator = WithMembers(["dead"], frozenset())
    async with running(coordinator):
        brokers = {1: coordinator.address}
        pool = pool_of(brokers)
        snapshot = snapshot_of(brokers)
        cluster: Any = SimpleNamespace(pool=pool, target=SimpleNamespace(timeout_s=5.0, name=None))
        seen = await check_groups(cluster, snapshot)
        await pool.close()
    problems = ProblemDetector().check(snapshot, seen, now=NOW).problems
    assert [one.severity for one in problems if one.subject.group] == expected
