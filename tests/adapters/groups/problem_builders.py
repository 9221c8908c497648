"""Builds group snapshots and finds their problems."""

from collections.abc import Sequence

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.model import (
    GroupDescription,
    GroupDetail,
    GroupListing,
    GroupPartition,
    GroupType,
    LagStatus,
    Member,
    Stall,
)
from ktui.adapters.groups.problems import GroupProblems
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.problems.model import (
    Problem,
)

NOW = 10_000.0
MEMBER = Member("m", None, "reports-1", "10.0.0.7", {"orders": tuple(range(10))})
LONG = Stall(600.0, 5.0)


def part(index: int = 0, status: LagStatus | None = LagStatus.STALLED, **changes: object) -> GroupPartition:
    values: dict[str, object] = {
        "committed": 50, "end": 150, "member": MEMBER, "trend": 2.0, "status": status, "lag": 100, "start": 0,
        "lost": 0, "behind_s": 700.0, "stall": LONG, **changes,
    }  # fmt: skip
    return GroupPartition("orders", index, **values)  # type: ignore[arg-type]


def detail(name: str, *parts: GroupPartition, members: Sequence[Member] = (MEMBER,)) -> GroupDetail:
    seen = GroupDescription(name, "Stable" if members else "Empty", tuple(members), "range")
    at = NOW if members else None
    steady_since = NOW - 2_000 if members else None
    return GroupDetail(name, seen, parts, None, NOW, steady_since=steady_since, last_member_at=at)


def view(*details: GroupDetail, **changes: object) -> GroupsSnapshot:
    listed = tuple(GroupListing(one.name, 1, GroupType.CLASSIC, "consumer", "Stable") for one in details)
    values: dict[str, object] = {
        "is_listed": True, "listed": listed, "by_name": {one.name: one for one in listed},
        "details": {one.name: one for one in details}, **changes,
    }  # fmt: skip
    return GroupsSnapshot(**values)  # type: ignore[arg-type]


def found(*details: GroupDetail, snapshot: ClusterSnapshot | None = None) -> list[Problem]:
    return GroupProblems().detect(view(*details), snapshot or ClusterSnapshot())
