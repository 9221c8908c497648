from dataclasses import replace

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cells.lag_cells import NONE, catch_up_cell, is_keeping_up, status_cell, time_lag_cell
from ktui.tui.views.groups.rows import time_lag_sort_value
from ktui.tui.views.groups.view import _group_states
from tests.tui.group_builders import detail, listed, part


@pytest.mark.parametrize(("behind_s", "words"), [(3.0, ("keeping up", NONE)), (90.0, ("lagging", "never"))])
def test_group_with_growing_lag_is_labelled_as_lagging_only_if_its_time_lag_is_high(
    behind_s: float, words: tuple[str, str]
) -> None:
    group = detail("billing", part(0, 900, 1_000, trend=2.0, status=LagStatus.OK, behind_s=behind_s))
    assert (status_cell(group).text, catch_up_cell(group).text) == words


@pytest.mark.parametrize("committed", [995, 1_000])
def test_group_status_reports_the_lack_of_members_even_if_the_lag_is_zero(committed: int) -> None:
    group = detail("billing", part(0, committed, 1_000, status=LagStatus.OK, behind_s=1.0), members=())
    assert status_cell(group).text == "no members"


def test_group_status_is_an_ellipsis_while_the_time_lag_is_unknown() -> None:
    assert status_cell(detail("billing", part(0, 5, 1_000, status=LagStatus.OK, trend=2.0))).text == "…"


def test_group_status_reports_lost_records_if_they_were_deleted_before_being_consumed() -> None:
    overtaken = part(0, 5, 1_000, status=LagStatus.OK, lag=0, lost=995, behind_s=0.0)
    assert status_cell(detail("billing", overtaken)).text == "RECORDS LOST"


@pytest.mark.parametrize("is_assigned", [True, False])
def test_group_is_not_keeping_up_while_an_assigned_partition_has_no_offset(is_assigned: bool) -> None:
    assigned = [part(1, None, 500)] if is_assigned else []
    group = detail("billing", part(0, 9, 9, status=LagStatus.OK), *assigned)
    group = replace(group, uncommitted=(("orders", 1),))
    assert status_cell(group).text == ("lag unknown" if is_assigned else "keeping up")
    assert is_keeping_up(group) is not is_assigned


@pytest.mark.parametrize(("known_s", "text"), [(3_600.0, "1h+"), (3.0, "?"), (0.0, "?")])
def test_time_lag_is_a_lower_bound_if_the_end_offset_of_a_committed_partition_is_unknown(
    known_s: float, text: str
) -> None:
    unreachable = part(1, 100, None)
    group = detail("billing", part(0, 100, 500, behind_s=known_s), unreachable)
    assert [time_lag_cell(one).text for one in (group, unreachable, part(2, None, 5))] == [text, "?", ""]
    assert group.behind_s is None
    assert time_lag_sort_value(group) == (None if text == "?" else (known_s, 0))


def test_filters_and_exports_distinguish_an_empty_group_without_lag_from_a_stopped_one() -> None:
    idle = detail("billing", part(0, 9, 9, status=LagStatus.OK), members=())
    stopped = detail("billing", part(0, 1, 9, status=LagStatus.STOPPED), members=())
    states = [
        _group_states(listed("billing", "Empty"), GroupsSnapshot(details={"billing": each}))
        for each in (idle, stopped)
    ]
    assert ["no consumers" in map(str.lower, each) for each in states] == [False, True]
    assert status_cell(idle).text == "no members"
