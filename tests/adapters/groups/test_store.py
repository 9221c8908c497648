import asyncio
import time
from collections.abc import Collection, Mapping

import pytest

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps
from ktui.adapters.groups import store as book_module
from ktui.adapters.groups.consumer_search import TopicConsumerSearch
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupListing,
    GroupType,
    LagStatus,
    Member,
    PartitionOffset,
)
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.groups.unread import FirstRecord
from tests.adapters.groups.store_steps import keys_of, offsets_to_fetch, take_ends, take_list, take_records

Ends = Mapping[TopicPartition, tuple[int, float]]


def listed(name: str, coordinator: int = 1, state: str = "Stable") -> GroupListing:
    return GroupListing(name, coordinator, GroupType.CLASSIC, "consumer", state)


def store_group(
    book: GroupStore,
    name: str,
    seen: GroupDescription | None,
    offsets: CommittedOffsets,
    reason: str | None = None,
) -> None:
    book.take_groups({name: GroupReport(seen, offsets, reason)}, 1.0)


def store_end_offsets(
    book: GroupStore, name: str, ends: Ends, requested: Collection[TopicPartition] | None = None
) -> None:
    """Store end offsets for partitions that all start at 0."""
    starts = dict.fromkeys(ends, 0)
    take_ends(book, book.committed([name]), ends.keys() if requested is None else requested, ends, starts)


def member(name: str, **topics: tuple[int, ...]) -> Member:
    return Member(name, None, "client", "host", topics)


def seen(name: str, *members: Member) -> GroupDescription:
    return GroupDescription(name, "Stable" if members else "Empty", members, "range")


def test_group_details_show_lag_and_owner_per_partition() -> None:
    book = GroupStore()
    ours = member("m", orders=(0, 2))
    store_group(book, "g", seen("g", ours), {("orders", 0): Committed(5), ("orders", 1): Committed(7)})
    detail = book.view.details["g"]
    assert detail.lag is None
    keys = keys_of(book, "g")
    assert keys == {("orders", 0), ("orders", 1), ("orders", 2)}
    store_end_offsets(book, "g", {("orders", 0): (9, 1.0), ("orders", 1): (9, 1.0), ("orders", 2): (3, 1.0)})
    detail = book.view.details["g"]
    assert [(p.index, p.committed, p.lag, p.member) for p in detail.partitions or ()] == [
        (0, 5, 4, ours),
        (1, 7, 2, None),
        (2, None, None, ours),
    ]
    assert (detail.lag, detail.trend, detail.status) == (6, None, None)


def test_lag_is_unknown_if_the_committed_offset_is_beyond_the_log_end() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5), ("t", 1): Committed(10)})
    store_end_offsets(book, "g", {("t", 0): (9, 1.0), ("t", 1): (3, 1.0)})
    detail = book.view.details["g"]
    assert [(p.committed, p.end, p.lag, p.trend, p.status) for p in detail.partitions or ()] == [
        (5, 9, 4, None, None),
        (10, 3, None, None, LagStatus.BEYOND_END),
    ]
    assert (detail.lag, detail.trend, detail.status) == (None, None, LagStatus.BEYOND_END)


def test_commit_made_while_end_offsets_are_requested_is_not_reported_as_beyond_the_log_end() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5)})
    before = book.committed(["g"])
    store_group(book, "g", None, {("t", 0): Committed(12)})
    take_ends(book, before, {("t", 0)}, {("t", 0): (10, 1.0)}, {})
    assert (book.view.details["g"].lag, book.view.details["g"].status) == (5, None)


def test_share_group_lag_comes_from_the_coordinator() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5, reported_lag=3)})
    store_end_offsets(book, "g", {("t", 0): (10, 1.0)})
    (part,) = book.view.details["g"].partitions or ()
    assert (part.committed, part.end, part.lag) == (5, 10, 3)


def test_group_with_steadily_falling_lag_is_ok_and_gets_a_catch_up_estimate() -> None:
    book = GroupStore()
    for number in range(5):
        store_group(book, "g", seen("g", member("m", t=(0,))), {("t", 0): Committed(20 * number)})
        store_end_offsets(book, "g", {("t", 0): (100 + 10 * number, 10.0 * number)})
    detail = book.view.details["g"]
    assert (detail.lag, detail.trend, detail.catch_up_s) == (60, -1.0, 60.0)
    assert detail.status is LagStatus.OK


def test_lag_becomes_unknown_when_the_end_offset_is_missing() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5)}, "not described")
    store_end_offsets(book, "g", {("t", 0): (6, 1.0)})
    assert book.view.details["g"].lag == 1
    store_end_offsets(book, "g", {}, {("t", 0)})
    assert book.view.details["g"].lag is None
    assert book.view.details["g"].reason == "not described"


def test_previous_lag_is_shown_until_end_offsets_are_newer_than_the_commit() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(500)})
    store_end_offsets(book, "g", {("t", 0): (2_000, 1.0)})
    store_group(book, "g", None, {("t", 0): Committed(5_500)})
    assert book.view.details["g"].lag == 1_500
    store_end_offsets(book, "g", {("t", 0): (7_100, 6.0)})
    assert book.view.details["g"].lag == 1_600


def test_details_of_the_oldest_groups_are_evicted_when_the_cache_is_full(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(book_module, "MAX_CACHED_PARTITIONS", 100)
    book = GroupStore()
    for number in range(110):
        store_group(book, f"g{number}", None, {("t", 0): Committed(5)})
    assert len(book.view.details) <= 100
    assert "g0" not in book.view.details
    assert "g109" in book.view.details


def test_details_of_a_deleted_group_are_removed_from_the_cache() -> None:
    book = GroupStore()
    take_list(book, 1, (listed("a"), listed("b")), [1])
    for name in ("a", "b"):
        store_group(book, name, None, {("t", 0): Committed(5)})
    requested = book.committed(["a", "b"])
    take_list(book, 1, (listed("b"),), [1])
    take_ends(book, requested, {("t", 0)}, {("t", 0): (10, 1.0)}, {("t", 0): 0})
    assert book.view.details.keys() == {"b"}


def test_lag_of_an_off_screen_group_is_published_once_end_offsets_arrive() -> None:
    book = GroupStore()
    take_list(book, 1, (listed("a", state="Empty"),), [1])
    book.take_groups({"a": GroupReport(None, {("t", 0): Committed(5)})}, 1.0, shows=False)
    assert not book.view.details
    for at in (0.0, 60.0):
        store_end_offsets(book, "a", {("t", 0): (10, at)})
    detail = book.view.details["a"]
    assert (detail.lag, detail.status, [lag for _, lag in detail.lag_history]) == (5, LagStatus.STOPPED, [5])


def test_ten_minutes_of_lag_history_are_kept_for_off_screen_groups(monkeypatch: pytest.MonkeyPatch) -> None:
    book = GroupStore()
    now = 1_000_000.0
    take_list(book, 1, (listed("a", state="Empty"),), [1])
    for minute in range(15):
        monkeypatch.setattr(time, "time", lambda at=now + 60 * minute: at)
        book.take_groups({"a": GroupReport(None, {("t", 0): Committed(5)})}, time.time(), shows=False)
        store_end_offsets(book, "a", {("t", 0): (10 + minute, 60.0 * minute)})
    assert [lag for _, lag in book.view.details["a"].lag_history] == list(range(10, 20))


def test_first_unread_record_is_fetched_once_during_a_consumer_stall() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5), ("t", 1): Committed(10)})
    now = time.monotonic()
    store_end_offsets(book, "g", {("t", 0): (10, now - 1), ("t", 1): (10, now - 1)})
    place = PartitionOffset("t", 0, 5)
    assert offsets_to_fetch(book, ["g"]) == {place}
    written_ms = round(1_000 * (time.time() - 90))
    take_records(book, ["g"], {place: FirstRecord(5, written_ms, 10)})
    detail = book.view.details["g"]
    assert detail.behind_s == pytest.approx(90, abs=2)
    assert [part.behind_s for part in detail.partitions or ()] == [detail.behind_s, 0.0]
    store_end_offsets(book, "g", {("t", 0): (12, now), ("t", 1): (10, now)})
    assert offsets_to_fetch(book, ["g"]) == set()


def test_time_lag_is_interpolated_from_earlier_end_offsets_without_fetching_a_record() -> None:
    book = GroupStore()
    now = time.monotonic()
    for end, at in ((100, now - 10), (200, now - 5), (300, now)):
        store_group(book, "g", None, {("t", 0): Committed(150)})
        store_end_offsets(book, "g", {("t", 0): (end, at)})
    assert offsets_to_fetch(book, ["g"]) == set()
    assert book.view.details["g"].behind_s == pytest.approx(7.5, abs=1)


def test_transaction_markers_are_not_lag() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5)})
    store_end_offsets(book, "g", {("t", 0): (6, 1.0)})
    (place,) = offsets_to_fetch(book, ["g"])
    take_records(book, ["g"], {place: FirstRecord(6, None, 6)})
    detail = book.view.details["g"]
    assert (detail.lag, detail.behind_s, detail.status) == (0, 0.0, LagStatus.OK)
    store_end_offsets(book, "g", {("t", 0): (8, 2.0)})
    assert book.view.details["g"].lag == 3


def test_group_at_the_last_stable_offset_is_reported_as_blocked_by_an_open_transaction() -> None:
    book = GroupStore()
    store_group(book, "g", None, {("t", 0): Committed(5)})
    store_end_offsets(book, "g", {("t", 0): (9, 1.0)})
    (place,) = offsets_to_fetch(book, ["g"])
    take_records(book, ["g"], {place: FirstRecord(5, 1_000, 5)})
    assert book.view.details["g"].status is LagStatus.OPEN_TRANSACTION


def test_search_for_the_consumers_of_a_topic_returns_partial_results_while_it_runs() -> None:
    readers = TopicConsumerSearch("t")
    readers.begin(1)
    readers.add(1, 10, {"a"}, None)
    result = readers.result({1: 12, 2: 3})
    assert (result.names, result.checked, result.of, result.is_complete) == ({"a"}, 10, 15, False)
    readers.add(1, 2, {"b"}, "no right")
    readers.end(1)
    readers.begin(2)
    readers.end(2)
    result = readers.result({1: 12, 2: 3})
    assert (result.names, result.checked, result.is_complete, result.reasons) == (
        {"a", "b"},
        15,
        True,
        ("no right",),
    )
    readers.begin(1)
    readers.add(1, 12, {"b"}, None)
    assert readers.result({1: 12, 2: 3}).names == {"a", "b"}
    readers.end(1)
    assert readers.result({1: 12, 2: 3}).names == {"b"}


@pytest.mark.extended
def test_offset_cache_stays_bounded_while_topics_are_created_and_deleted() -> None:
    book = GroupStore()
    take_list(book, 1, (listed("g"),), [1])
    kept = set()
    for day in range(5_000):
        key = (f"tmp-{day}", 0)
        store_group(book, "g", None, {key: Committed(1)})
        store_end_offsets(book, "g", {key: (5, float(day))})
        kept.add(book._ranges.count)
    assert max(kept) <= 1_100
    assert {len(table) for table in (book._reports, book._series, book._series["g"])} == {1}


@pytest.mark.slow
def test_group_store_keeps_no_state_for_removed_groups_and_coordinators(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(book_module, "_MAX_ORPHAN_RANGES", 50)
    book = GroupStore()
    now = time.monotonic()
    for number in range(150):
        name = f"g-{number}"
        broker = number // 10
        take_list(book, broker, (listed(name, broker),), [broker], now + 10 * number)
        store_group(book, name, None, {("t", number): Committed(1)})
        store_end_offsets(book, name, {("t", number): (5, float(number))})
    tables = [book.view.by_name, book.view.details, book._reports, book._series, *vars(book._lists).values()]
    assert max(len(table) for table in tables if isinstance(table, Mapping)) <= 2
    assert book._ranges.count <= 55


def test_group_with_more_partitions_than_the_cache_limit_is_still_shown(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(book_module, "MAX_CACHED_PARTITIONS", 10)
    book = GroupStore()
    for name in ("one", "two"):
        store_group(book, name, None, {("t", index): Committed(5) for index in range(11)})
        assert name in book.view.details
    assert book.view.details.keys() == {"two"}
    book.visible = frozenset({"two", "three"})
    store_group(book, "three", None, {("t", index): Committed(5) for index in range(11)})
    assert book.view.details.keys() == {"two", "three"}


def test_background_poll_does_not_overwrite_the_details_of_an_on_screen_group() -> None:
    book = GroupStore()
    book.visible = frozenset({"g"})
    ours = seen("g", member("m", t=(0,)))
    store_group(book, "g", ours, {("t", 0): Committed(5)})
    book.take_groups({"g": GroupReport(None, {("t", 0): Committed(4)})}, 2.0, shows=False)
    store_end_offsets(book, "g", {("t", 0): (10, 1.0)})
    assert (book.view.details["g"].description, book.view.details["g"].lag) == (ours, 5)


def test_time_lag_includes_the_time_that_the_host_was_asleep(monkeypatch: pytest.MonkeyPatch) -> None:
    clocks = [1_000.0, 1_700_000_000.0]
    monkeypatch.setattr(time, "monotonic", lambda: clocks[0])
    monkeypatch.setattr(time, "time", lambda: clocks[1])
    book = GroupStore()
    place = PartitionOffset("t", 0, 5)

    def poll(passed_s: float, slept_s: float = 0.0, end: int = 10) -> float | None:
        clocks[0], clocks[1] = clocks[0] + passed_s, clocks[1] + passed_s + slept_s
        store_group(book, "g", None, {("t", 0): Committed(5)})
        store_end_offsets(book, "g", {("t", 0): (end, clocks[0])})
        if offsets_to_fetch(book, ["g"]):
            take_records(book, ["g"], {place: FirstRecord(5, 1_700_000_000_000 - 60_000, 10)})
        return book.view.details["g"].behind_s

    assert poll(0) == 60
    assert poll(40) == 100
    assert poll(5, slept_s=8 * 3_600, end=1_000_000) == 8 * 3_600 + 105
    assert book.view.details["g"].trend is None


def test_search_for_a_topics_consumers_keeps_the_groups_of_a_dead_coordinator_until_the_next_scan() -> None:
    readers = TopicConsumerSearch("t")
    for broker, name in ((1, "a"), (2, "b")):
        readers.begin(broker)
        readers.add(broker, 1, {name}, None)
        readers.end(broker)
    assert readers.result({2: 2}).names == {"a", "b"}
    readers.begin(2)
    readers.add(2, 2, {"b"}, None)
    readers.end(2)
    assert readers.result({2: 2}).names == {"b"}


async def test_group_store_publishes_a_burst_of_updates_in_a_few_batches() -> None:
    book = GroupStore()
    seen = []

    def poll(number: int) -> Steps[None]:
        yield
        yield from book.groups_in_steps(
            {"g": GroupReport(None, {("t", 0): Committed(number)})}, float(number)
        )
        seen.append(book.view.revision)

    await asyncio.gather(*(book.write(poll(number)) for number in range(1, 21)))
    (part,) = book.view.details["g"].partitions or ()
    assert part.committed == 20
    assert 3 <= len(set(seen)) <= 6


async def test_group_store_accepts_updates_after_a_queued_update_is_cancelled() -> None:
    book = GroupStore()

    def poll(number: int) -> Steps[None]:
        yield
        yield from book.groups_in_steps(
            {"g": GroupReport(None, {("t", 0): Committed(number)})}, float(number)
        )

    first, second = (asyncio.create_task(book.write(poll(number))) for number in (1, 2))
    await asyncio.sleep(0)
    second.cancel()
    await asyncio.wait((first, second))
    await book.write(poll(3))
    assert [part.committed for part in book.view.details["g"].partitions or ()] == [3]


@pytest.mark.parametrize(("first_record", "lost"), [(6, 0), (5, 1)], ids=["marker", "record"])
def test_expired_transaction_marker_does_not_count_as_a_lost_record(first_record: int, lost: int) -> None:
    book = GroupStore()
    key = ("t", 0)
    store_group(book, "g", None, {key: Committed(5)})
    store_end_offsets(book, "g", {key: (6, time.monotonic())})
    (place,) = offsets_to_fetch(book, ["g"])
    take_records(book, ["g"], {place: FirstRecord(first_record, None, 6)})
    for _ in range(2):
        take_ends(book, book.committed(["g"]), [key], {key: (6, time.monotonic())}, {key: 6})
    assert book.view.details["g"].lost == lost
