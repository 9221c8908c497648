"""Builds the facts of a group at one point in time, from produce rates and commit patterns."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.groups.model import Member
from ktui.adapters.groups.why.facts import GroupFacts, OffsetMove, PartitionFacts, Roster, UnreadRecord
from ktui.adapters.groups.why.history import GroupPartitionHistory

NOW: Final = 1_000_000.0
TOPIC: Final = "orders"


def member(name: str = "reader", *indexes: int, session_s: float | None = 10.0) -> Member:
    return Member(f"{name}-id", None, name, "10.0.0.1", {TOPIC: indexes}, session_s)


def end_offset_samples(per_s: float, for_s: float = 320.0) -> tuple[OffsetMove, ...]:
    """Return a partition's end offset every 5 s, starting at 0."""
    steps = int(for_s / 5)
    return tuple(OffsetMove(NOW - for_s + 5 * step, round(5 * step * per_s)) for step in range(steps + 1))


def commits(every_s: float, per_s: float, for_s: float = 300.0, until: float = NOW) -> tuple[OffsetMove, ...]:
    """Return the commits of a member that consumes `per_s` records per second."""
    steps = int(for_s / every_s)
    return tuple(
        OffsetMove(until - for_s + every_s * step, round(every_s * step * per_s)) for step in range(steps + 1)
    )


def part(
    index: int = 0, *, ends: Sequence[OffsetMove] = (), moves: Sequence[OffsetMove] = (), **given: Any
) -> PartitionFacts:
    """Build a partition's facts. The last end offset and commit are current, and the next record is still unread."""
    end = given.pop("end", ends[-1].offset if ends else None)
    committed = given.pop("committed", moves[-1].offset if moves else None)
    history = GroupPartitionHistory(0.0)
    history.take_past(moves)
    made = PartitionFacts(TOPIC, index, committed, given.pop("start", 0), end, given.pop("stable", end))
    defaults = {"ends": tuple(ends), "seen_from": NOW - 600, "owner": member("reader", index), "jump": None}
    return replace(history.add_to(made, NOW), **{**defaults, **given})


def unread(offset: int, age_s: float, key: bytes | None = b"k") -> UnreadRecord:
    return UnreadRecord(offset, NOW - age_s, key)


def group(*parts: PartitionFacts, **given: Any) -> GroupFacts:
    """Build a stable group whose members own its partitions."""
    owners = {one.owner.id: one.owner for one in parts if one.owner is not None}
    members = given.pop("members", tuple(owners.values()))
    rosters = (Roster(NOW - 600, {one.id: one.client_id for one in members}),)
    return GroupFacts(
        "billing", NOW, partitions=parts, members=members,
        **{"state": "Stable" if members else "Empty", "rosters": rosters, **given},
    )  # fmt: skip
