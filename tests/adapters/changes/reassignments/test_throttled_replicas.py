"""Throttled replica lists: adding entries, removing entries and detecting malformed lists."""

import pytest

from ktui.adapters.changes.reassignments.throttled_replicas import (
    add_entries,
    entries_to_keep,
    has_empty_entry,
    remove_entries,
)


@pytest.mark.parametrize(
    ("now", "after"),
    [
        (None, "0:1,0:2"),
        ("", "0:1,0:2"),
        ("0:1", "0:1,0:2"),
        ("5:1, 0:2", "5:1,0:2,0:1"),
        (",5:1", "5:1,0:1,0:2"),
        ("*", "*"),
    ],
)
def test_add_throttled_replica_entries_merges_with_the_existing_list(now: str | None, after: str) -> None:
    assert add_entries(now, ("0:1", "0:2")) == after


@pytest.mark.parametrize(
    ("now", "after"), [("0:1,5:1", "5:1"), ("0:1", None), (None, None), ("*", "*"), (",5:1", "5:1")]
)
def test_remove_throttled_replica_entries_keeps_the_other_entries(now: str | None, after: str | None) -> None:
    assert remove_entries(now, {"0:1"}) == after


@pytest.mark.parametrize(
    ("value", "is_so"), [(",0:1", True), ("0:1,,0:2", True), ("0:1,0:2", False), ("*", False), ("", False)]
)
def test_empty_entry_in_a_throttled_replicas_list_is_detected(value: str, is_so: bool) -> None:
    assert has_empty_entry(value) is is_so


def test_throttle_entries_of_a_superseded_reassignment_are_dropped() -> None:
    assert entries_to_keep("0:1,10:1", "orders", {("orders", 0), ("others", 10)}) == {"10:1"}
