"""Merging the group lists of all brokers in the store."""

import asyncio
import time

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.group_lists import MISSING_GROUP_TIMEOUT_S
from ktui.adapters.groups.model import Committed, GroupListing, GroupType
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.adapters.groups.store import GroupStore
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.groups.coordinators import LAG, LIST, NO_TAGS, OFFSET_FETCH, Coordinator
from tests.adapters.groups.poller_helpers import watching
from tests.adapters.groups.store_steps import take_list
from tests.support.virtual_time import run_virtual, seconds_until

FAULT = ReadFailure("list of groups", "broker 2", "did not answer", 1.0)
FAULT_OF_1 = ReadFailure("list of groups", "broker 1", "did not answer", 1.0)


def listed(name: str, coordinator: int = 1) -> GroupListing:
    return GroupListing(name, coordinator, GroupType.CLASSIC, "consumer", "Stable")


def test_groups_of_all_coordinators_are_merged_and_sorted() -> None:
    book = GroupStore()
    take_list(book, 2, (listed("b", 2), listed("a", 2)), [1, 2])
    assert not book.view.is_listed
    take_list(book, 1, (listed("c"),), [1, 2])
    assert book.view.is_listed
    assert [group.name for group in book.view.listed] == ["a", "b", "c"]
    before = book.view
    take_list(book, 1, (listed("c"),), [1, 2])
    assert book.view is before


def test_groups_of_an_unresponsive_coordinator_are_kept_and_marked_stale() -> None:
    book = GroupStore()
    take_list(book, 1, (listed("a"),), [1, 2])
    take_list(book, 2, (listed("b", 2),), [1, 2])
    book.fail_list(2, FAULT, [1, 2])
    assert [group.name for group in book.view.listed] == ["a", "b"]
    assert (book.view.stale_coordinators, book.view.faults) == ({2}, (FAULT,))
    take_list(book, 1, (listed("a"), listed("b", 1)), [1, 2])
    assert book.view.by_name["b"].coordinator == 1
    book.clear_fault("list of groups", "broker 2")
    take_list(book, 2, (), [1, 2])
    assert (book.view.stale_coordinators, book.view.faults) == (frozenset(), ())


def test_groups_of_a_dead_coordinator_stay_listed_until_the_others_had_time_to_load_them() -> None:
    book = GroupStore()
    now = time.monotonic()
    for broker, groups in ((1, (listed("g"), listed("h"))), (2, ()), (3, ())):
        take_list(book, broker, groups, [1, 2, 3], now)
    book.take_groups({"g": GroupReport(None, {("t", 0): Committed(5)}, None)}, 1.0)
    book.fail_list(1, FAULT_OF_1, [1, 2, 3])
    take_list(book, 2, (), [2, 3], now + 10)
    assert (book.view.by_name.keys(), book.view.stale_coordinators) == ({"g", "h"}, {1})
    assert book.view.faults == ()
    assert [book.awaits_list(broker) for broker in (2, 3)] == [True, True]
    take_list(book, 2, (), [2, 3], now + 21)
    assert [book.awaits_list(broker) for broker in (2, 3)] == [False, True]
    book.fail_list(3, FAULT, [2, 3])  # It still loads them.
    take_list(book, 3, (listed("g", 3),), [2, 3], now + 22)
    assert book.view.by_name.keys() == {"g", "h"}
    take_list(book, 2, (), [2, 3], now + 71)
    take_list(book, 3, (listed("g", 3),), [2, 3], now + 71)
    assert [(group.name, group.coordinator) for group in book.view.listed] == [("g", 3)]
    assert book.view.details.keys() == {"g"}
    assert (book.view.stale_coordinators, book.awaits_list(2)) == (frozenset(), False)


def test_known_groups_are_kept_while_no_broker_is_up() -> None:
    book = GroupStore()
    take_list(book, 1, (listed("a"),), [1])
    book.fail_list(1, FAULT_OF_1, [])
    assert ([group.name for group in book.view.listed], book.view.is_listed) == (["a"], True)
    assert not GroupStore().view.is_listed


def test_vanished_group_is_dropped_after_a_timeout_even_if_one_broker_never_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    book = GroupStore()
    now = time.monotonic()
    take_list(book, 1, (listed("a"),), [1, 2], now)
    book.fail_list(2, FAULT, [1, 2])
    take_list(book, 1, (), [1, 2], now)
    assert book.view.by_name.keys() == {"a"}
    monkeypatch.setattr(time, "monotonic", lambda: now + MISSING_GROUP_TIMEOUT_S + 1)
    book.fail_list(2, FAULT, [1, 2])
    assert book.view.listed == ()


@pytest.mark.parametrize("steps_before", range(6))
def test_broker_failure_during_a_group_list_merge_loses_no_groups(
    steps_before: int,
) -> None:
    book = GroupStore()
    take_list(book, 1, (listed("a"),), [1, 2])
    steps = book.list_in_steps(1, (listed("a"), listed("b")), [1, 2])
    for _ in zip(range(steps_before), steps, strict=False):
        pass
    book.fail_list(2, FAULT, [1, 2])
    run_steps_sync(steps)
    assert (list(book.view.by_name), book.view.is_listed, book.view.stale_coordinators) == (
        ["a", "b"],
        True,
        {2},
    )


@pytest.mark.slow
@pytest.mark.parametrize("error", [0, ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS])
def test_group_that_no_broker_lists_keeps_its_lag_unless_its_coordinator_confirms_the_deletion(
    monkeypatch: pytest.MonkeyPatch, error: int
) -> None:
    async def lags_after_vanishing() -> dict[str, int | None]:
        old = Coordinator(["g"])
        new = Coordinator([])
        async with watching(old, new) as poller:
            poller.set_interest(GroupInterest(has_list=True, groups=frozenset({"g"})))
            await seconds_until(lambda: any(each.lag for each in poller.view.details.values()))
            old.responses[LIST] = new.responses[LIST]
            groups = [{"group_id": "g", "error_code": error}]
            old.responses[OFFSET_FETCH] = NO_TAGS + response(OFFSET_FETCH, 8, {"groups": groups})
            poller.refresh()
            await asyncio.sleep(45 if error else 3)
            return {name: poller.view.details[name].lag for name in poller.view.by_name}

    assert run_virtual(lags_after_vanishing(), monkeypatch) == ({"g": LAG} if error else {})
