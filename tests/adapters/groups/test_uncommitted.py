"""Partitions without a committed offset make a group's totals lower bounds, and can be stuck only if assigned."""

import random
import time

import pytest

from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups import lag
from ktui.adapters.groups import store as store_module
from ktui.adapters.groups.health import may_be_stuck
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupListing,
    GroupType,
    LagStatus,
    Member,
)
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.groups.uncommitted import find_uncommitted
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.recordings.derived.group_codec import decode_group, encode_group
from ktui.tui.cells.lag_cells import lag_cell
from tests.adapters.groups.store_steps import keys_of, take_ends, take_list
from tests.adapters.groups.watched_group import Clock
from tests.tui.builders import kraft, partition, topic

SNAPSHOT = kraft([topic("orders", [partition(index, (1, 2, 3)) for index in range(4)]), topic("other")])
RANGES = {"consumed": (0, 10), "unread": (3, 10), "never written": (0, 0), "expired": (10, 10)}


@pytest.mark.parametrize("seed", range(12))
def test_only_uncommitted_partitions_that_may_hold_records_qualify_the_lag(seed: int) -> None:
    kinds = ["consumed", *random.Random(seed).choices([*RANGES, "offline"], k=3)]
    states = {("orders", index): kind for index, kind in enumerate(kinds)}
    offsets = {key: Committed(10) for key, kind in states.items() if kind == "consumed"}
    store = GroupStore()
    report = GroupReport(GroupDescription("g", "Empty", (), ""), offsets)
    run_steps_sync(store.groups_in_steps({"g": report}, time.time(), topics=SNAPSHOT.topics))
    ranges = {key: RANGES[states[key]] for key in keys_of(store, "g") if states[key] in RANGES}
    # The poller reads a log start only where one of these offsets is before the end.
    unchanged = run_steps_sync(store.unchanged_offsets_in_steps(["g"]))["g"]
    starts = {key: start for key, (start, end) in ranges.items() if unchanged[key].offset < end}
    take_ends(
        store, store.committed(["g"]), states, {key: (end, 1.0) for key, (_, end) in ranges.items()}, starts
    )

    detail = store.view.details["g"]
    expected = tuple(key for key, kind in states.items() if kind in ("unread", "offline"))
    assert detail.uncommitted == decode_group(encode_group(detail)).uncommitted == expected
    assert (lag_cell(detail).text, detail.status) == ("?" if expected else "0", LagStatus.OK)
    assert ProblemDetector().check(SNAPSHOT, store.view, now=time.time()).counted_problems == ()


def test_hidden_or_unread_offsets_are_not_missing() -> None:
    seen = GroupDescription("g", "Stable", (Member("m", None, "c", "h", {"orders": (0,)}),), "range")
    reports = (
        GroupReport(seen, {}),
        GroupReport(seen, None),
        GroupReport(seen, {}, hidden=frozenset({"orders"})),
    )
    assert [len(run_steps_sync(find_uncommitted(each, SNAPSHOT.topics))) for each in reports] == [4, 0, 0]


@pytest.mark.parametrize(
    ("assigned", "has_offset", "per_s", "is_stuck"),
    [((0, 1), True, 1, True), ((0,), True, 1, False), ((0, 1), False, 1, False), ((0, 1), True, 0, False)],
)
def test_off_screen_group_is_stuck_if_records_arrive_in_an_assigned_partition_that_it_never_commits(
    monkeypatch, assigned, has_offset, per_s, is_stuck
) -> None:
    clock = Clock()
    for module in (lag, store_module):
        monkeypatch.setattr(module, "time", clock)
    store = GroupStore()
    offsets = {("orders", 0): Committed(10)} if has_offset else {}
    seen = GroupDescription("g", "Stable", (Member("m", None, "c", "h", {"orders": assigned}),), "range")
    take_list(store, 1, (GroupListing("g", 1, GroupType.CLASSIC, "consumer", "Stable"),), [1])
    for at in range(0, 420, 20):
        clock.now += 20
        is_described = not offsets or (at and may_be_stuck(store.view.details["g"]))
        reports = {"g": GroupReport(seen if is_described else None, offsets)}
        run_steps_sync(store.groups_in_steps(reports, clock.now, shows=False, topics=SNAPSHOT.topics))
        ends = {("orders", 0): (10, clock.now), ("orders", 1): (10 + per_s * at, clock.now)}
        take_ends(store, store.committed(["g"]), ends, ends, {})

    assert (
        "group-stuck:g" in ProblemDetector().check(SNAPSHOT, store.view, now=clock.now).by_key
    ) == is_stuck
