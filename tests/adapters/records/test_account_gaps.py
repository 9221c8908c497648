"""The gaps that follow from a tail's positions and from the way it ended."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.client.doubt import Doubt, Verdict
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.query_spec import RecordQuery
from ktui.adapters.records.tail_snapshot import (
    PartitionerEvidence,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailSnapshot,
    TailState,
)
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Offset, Since

SEARCH = TailSpec("t", EARLIEST, follows=False)
FOLLOW = replace(SEARCH, follows=True)
LAST = replace(SEARCH, start=LastRecords(5))
COUNT = replace(SEARCH, query=RecordQuery(count_by=()))
PARTITION_0 = Filter(partitions=frozenset({0}))
UNREAD = {"is_scanned": False}
OFFLINE = {**UNREAD, "blocked_reason": "no leader."}


def view(*places: dict, spec=SEARCH, stopped=StopReason.END, **fields) -> TailSnapshot:
    """Return a read of offsets 500 to 900, with these differences in each partition."""
    positions = [
        replace(PartitionPosition(index, 500, 900, 900, True, log_start=500), **place)
        for index, place in enumerate(places)
    ]
    return TailSnapshot(
        spec, TailState.ENDED if stopped else TailState.READING, places=positions, stopped=stopped, **fields
    )


GAPS = {
    "partition 1 cannot be read: no leader": ("unavailable", view({}, OFFLINE, stopped=None)),
    "partition 0 could not be read to the end": ("unavailable", view(OFFLINE, stopped=StopReason.FAILED)),
    "partition 0 could not": ("unavailable", view({"blocked_reason": "no leader"}, spec=FOLLOW)),
    "topic t is gone": (
        "topic-deleted",
        view(OFFLINE, UNREAD, stopped=StopReason.DELETED, message="Topic t is gone."),
    ),
    "IDs differ": ("failed", view(UNREAD, stopped=StopReason.FAILED, message="IDs differ")),
    "noSQL": ("failed", view({}, stopped=StopReason.FAILED, message="NoSQL")),
    "reading failed": ("failed", view(stopped=StopReason.FAILED)),
    "reading stopped": ("stopped", view({}, stopped=StopReason.INTERRUPT)),
    "reading stopped before": (
        "stopped",
        view(topics=(view({}, stopped=StopReason.INTERRUPT),), stopped=StopReason.INTERRUPT),
    ),
    "reading has not started": ("unread", view(stopped=None)),
    "reading has not finished": (
        "stopped",
        view({}, spec=replace(SEARCH, query=RecordQuery(latest_per_key=True)), stopped=None),
    ),
    "the end of partition 0 ": ("unread", view({"position": None})),
    "the end of partitions 0, 1, 2, 3, 4, 5 and 10 more ": ("unread", view(*[UNREAD] * 16)),
    "the metadata may be stale": ("metadata-disputed", view({}, doubt=Doubt(Verdict.DISPUTED, "why"))),
    "partition 1 was truncated": ("truncated", view({}, {**UNREAD, "was_truncated": True})),
    "3 offsets in partition 1 are blocked": (
        "open-transaction",
        view({}, {**UNREAD, "held_back": 3}, counts=TailCounts(held_back=3)),
    ),
    "3 offsets in partition 1 were deleted": (
        "records-deleted",
        view({}, {"lost": 3}, counts=TailCounts(lost=3)),
    ),
    "2 batches in partition 1 ": ("corrupt", view({}, {"damaged": 2}, counts=TailCounts(damaged=2))),
    "7 offsets in partition 0 ": ("corrupt", view({"offsets": OffsetAccount(unreadable=7)})),
    "some keys or values": ("undecoded", view(UNREAD, has_undecoded=True, stopped=StopReason.MAX)),
    "offset 3 no longer exists in partition 0, which starts at offset 500": (
        "start-deleted",
        view({"missing_start": 3}),
    ),
    "the start offset no longer": ("start-deleted", view({"missing_start": 3}, {"missing_start": 4})),
    "the start offset is past": ("start-past-end", view({"missing_start": 999}, {"missing_start": 998})),
    "offset 999 is past the end of partitions 0, 1$": (
        "start-past-end",
        view(*({"missing_start": int("999")} for _ in range(2))),
    ),
    "offset 500 has no record in partition 0,": ("start-compacted", view({"is_start_compacted": True})),
    "fewer than the last 5 records were read in partition 0,": (
        "start-unknown",
        view(
            *({"start": 600, "seen": seen} for seen in (4, 5, 6)),
            {},
            {"start": 400},
            {"start": None, "log_start": 0},
            {"log_start": None},
            {"start": 600, "damaged": 1},
            spec=LAST,
        ),
    ),
}


@pytest.mark.parametrize("reason", GAPS)
def test_each_cause_leaves_exactly_one_gap(reason: str) -> None:
    kind, read = GAPS[reason]
    (gap,) = read.account.gaps
    assert read.account.of_kind(kind) == [gap]
    assert re.match(reason, gap.clause)
    assert (
        read.is_complete
        == (read.account.conclusion == "Reached the end.")
        == (kind in ("start-past-end", "start-compacted"))
    )


@pytest.mark.parametrize(
    "read",
    [
        view({"blocked_reason": "no leader"}),
        view({}, {**OFFLINE, "is_read": False}),
        view({}, spec=FOLLOW, stopped=StopReason.INTERRUPT),
        view(UNREAD, stopped=StopReason.MAX),
        view({}, spec=LAST, stopped=StopReason.MAX),
        view({}, spec=COUNT, stopped=None),
        view({}, spec=replace(SEARCH, query=RecordQuery(latest_per_key=True))),
    ],
)
def test_records_that_were_not_requested_leave_no_gap(read: TailSnapshot) -> None:
    assert (read.account.gaps, read.account.conclusion) == ((), "All records were read.")


@pytest.mark.parametrize(
    ("read", "scope"),
    [
        (view({"start": 600, "seen": 5}, spec=LAST), "the last 5 records of each partition"),
        (view({"start": 600}, spec=LAST, stopped=StopReason.MAX), "the last 5 records of each partition"),
        (view(topics=(view({}), view({"start": 600})), spec=LAST), "the last 5 records of each partition"),
        (view({"start": 600}, spec=replace(SEARCH, start=Since(0, "noon"))), "the records since noon"),
        (view({}, {"is_read": False}, spec=replace(SEARCH, filter=PARTITION_0)), "partition 0"),
        (
            view(
                {"start": 600},
                {"is_read": False},
                spec=replace(SEARCH, start=Offset(600), filter=PARTITION_0),
            ),
            "the records from offset 600 (partition 0)",
        ),
    ],
)
def test_conclusion_names_the_range_of_a_partial_read(read: TailSnapshot, scope: str) -> None:
    assert read.account.gaps == ()
    assert read.account.conclusion == f"Reached the end. The read covered only {scope}."


@pytest.mark.parametrize(
    ("places", "is_as_requested"),
    [
        ([UNREAD], True),
        ([{"held_back": 2}], True),
        ([{"position": None}], False),
        ([OFFLINE], False),
        ([], False),
    ],
)
def test_time_limit_excuses_only_what_following_for_longer_would_have_read(places, is_as_requested) -> None:
    held_back = sum(place.get("held_back", 0) for place in places)
    read = view(*places, spec=FOLLOW, stopped=StopReason.TIME, counts=TailCounts(held_back=held_back))
    assert (read.is_complete, read.account.is_as_requested) == (False, is_as_requested)


@pytest.mark.parametrize("matched", [0, 1])
def test_only_a_match_confirms_an_inferred_partition(matched: int) -> None:
    spec = replace(SEARCH, partitioner="auto")
    account = view(
        {}, {}, {}, spec=spec, evidence=PartitionerEvidence(partition=1), counts=TailCounts(matched=matched)
    ).account
    assert (account.gaps[0].partitions, account.is_read_through) == ((0, 2), bool(matched))
    assert account.conclusion.endswith("inferred partition.")
    assert "but" in replace(account, gaps=(*view(UNREAD).account.gaps, *account.gaps)).conclusion


@pytest.mark.parametrize(
    "read", [view({"is_read": False}), view(UNREAD, stopped=StopReason.MAX), view({}, has_undecoded=True)]
)
def test_absence_is_uncertain_unless_every_record_was_examined(read: TailSnapshot) -> None:
    assert not read.account.is_read_through


@pytest.mark.parametrize(
    ("places", "expected"),
    [
        ([], False),
        ([{}], True),
        ([{"start": 499}], True),
        ([{}, {"start": 501}], False),
        ([{"start": None}], False),
        ([{"log_start": None}], False),
    ],
)
def test_read_starts_at_the_beginning_only_if_every_partition_is_known_to(places, expected) -> None:
    for read in (view(*places), view(topics=(view({}), view(*places)))):
        assert read.account.starts_at_beginning is expected


def test_search_combines_the_offsets_and_doubts_of_its_topics() -> None:
    place = {"offsets": OffsetAccount(1, 2, 3, 4)}
    account = view(
        topics=(view(place), view(place, place, doubt=Doubt(Verdict.UNCONFIRMED, "alone")))
    ).account
    assert (account.offsets, account.conclusion) == ((3, 6, 9, 12, 0), "Reached the end.")


def test_unavailable_partition_counts_as_read_once_its_position_has_moved() -> None:
    places = [{**OFFLINE, "position": position} for position in range(499, 502)]
    assert view(
        *places, {**UNREAD, "position": 500}, {"blocked_reason": "x", "position": 500}
    ).account.partitions_read == (0, 2, 3, 4)


def test_gap_names_its_topic_only_in_a_search_of_several() -> None:
    (alone,) = view().account.gaps
    (named,) = view(topics=(view(),)).account.gaps
    assert (alone.message, named.message) == ("Reading has not started.", "t: Reading has not started.")
    assert named.clause == f"in t, {alone.clause}"
    assert (alone.repeats([alone.reason]), alone.repeats(["a", "z"])) == (True, False)


def test_note_counts_the_results_that_are_older_than_the_start() -> None:
    assert view({}).account.older_note is None
    assert view({}, counts=TailCounts(older=2)).account.older_note.startswith("2 results are older")
