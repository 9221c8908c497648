"""Builds consumer groups for tests of the UI."""

from collections.abc import Iterable
from dataclasses import replace

from ktui.adapters.groups.model import (
    NO_THROUGHPUT,
    Committed,
    GroupDescription,
    GroupDetail,
    GroupListing,
    GroupPartition,
    GroupThroughput,
    GroupType,
    LagStatus,
    Member,
    TopicConsumers,
)
from ktui.adapters.groups.snapshot import GroupsSnapshot
from tests.tui.builders import NOW

READER = Member("m-1", None, "billing-1", "10.0.0.7", {"orders": (0, 1, 2), "payments": (5,)})
OTHER = Member("m-2", "static-2", "billing-2", "10.0.0.8", {"orders": (3, 5)})


def listed(name: str, state: str = "Stable", **changes: object) -> GroupListing:
    values: dict[str, object] = {
        "coordinator": 1, "type": GroupType.CLASSIC, "protocol": "consumer", "state": state, **changes,
    }  # fmt: skip
    return GroupListing(name=name, **values)  # type: ignore[arg-type]


def part(index: int, committed: int | None, end: int | None, **changes: object) -> GroupPartition:
    lag = None if committed is None or end is None else Committed(committed).lag(end)
    values: dict[str, object] = {
        "topic": "orders", "member": READER, "lag": lag, "start": 0, "lost": None if lag is None else 0,
        "behind_s": 0.0 if lag == 0 else None, **changes,
    }  # fmt: skip
    return GroupPartition(index=index, committed=committed, end=end, **values)  # type: ignore[arg-type]


def detail(name: str, *parts: GroupPartition, members: Iterable[Member] = (READER,)) -> GroupDetail:
    members = tuple(members)
    seen = GroupDescription(name, "Stable" if members else "Empty", members, "range" if members else "")
    return GroupDetail(name, seen, parts, None, NOW)


BILLING = detail(
    "billing",
    part(
        0, 900, 1_000, trend=-2.0, status=LagStatus.OK, behind_s=40.0, throughput=GroupThroughput(12.0, 10.0)
    ),
    part(1, 1_000, 1_000, trend=0.0, status=LagStatus.OK, throughput=NO_THROUGHPUT),
    members=(READER, OTHER),
)
ARCHIVER = replace(
    detail(
        "archiver",
        part(
            0,
            10,
            5_010,
            member=None,
            trend=12.0,
            status=LagStatus.STOPPED,
            behind_s=7_200.0,
            throughput=GroupThroughput(0.0, 12.0),
        ),
        members=(),
    ),
    lag_history=tuple((step, 200 * step) for step in range(26)),
)


LOST = detail(
    "lost",
    part(0, 5, 9),
    part(1, 10, 3, lag=None, lost=None, behind_s=None, status=LagStatus.BEYOND_END, member=None),
    members=(),
)


def view(*groups: GroupListing, **changes: object) -> GroupsSnapshot:
    shown = groups or (
        listed("archiver", "Empty", protocol=""),
        listed("billing"),
        listed("connect-x", protocol="connect"),
    )
    values: dict[str, object] = {
        "revision": 1,
        "is_listed": True,
        "listed": shown,
        "by_name": {group.name: group for group in shown},
        "details": {"billing": BILLING, "archiver": ARCHIVER},
        **changes,
    }
    return GroupsSnapshot(**values)  # type: ignore[arg-type]


def topic_consumers(*names: str, **changes: object) -> TopicConsumers:
    values: dict[str, object] = {"checked": 3, "of": 3, "is_complete": True, **changes}
    return TopicConsumers("orders", frozenset(names), **values)  # type: ignore[arg-type]
