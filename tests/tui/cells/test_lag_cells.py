from __future__ import annotations

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.tui.cells.lag_cells import NONE, catch_up_cell, status_cell
from tests.tui.group_builders import detail, part


@pytest.mark.parametrize(("behind_s", "words"), [(3.0, ("keeping up", NONE)), (90.0, ("lagging", "never"))])
def test_only_a_lagging_group_is_shown_as_never_catching_up(behind_s: float, words: tuple[str, str]) -> None:
    group = detail("billing", part(0, 900, 1_000, trend=2.0, status=LagStatus.OK, behind_s=behind_s))
    assert (status_cell(group).text, catch_up_cell(group).text) == words


@pytest.mark.parametrize("committed", [995, 1_000])
def test_empty_group_is_not_shown_as_caught_up(committed: int) -> None:
    group = detail("billing", part(0, committed, 1_000, status=LagStatus.OK, behind_s=1.0), members=())
    assert status_cell(group).text == "no members"


def test_group_with_unknown_time_lag_is_not_shown_as_caught_up() -> None:
    assert status_cell(detail("billing", part(0, 5, 1_000, status=LagStatus.OK, trend=2.0))).text == "…"


def test_group_whose_unread_records_were_all_deleted_is_not_shown_as_caught_up() -> None:
    overtaken = part(0, 5, 1_000, status=LagStatus.OK, lag=0, lost=995, behind_s=0.0)
    assert status_cell(detail("billing", overtaken)).text == "RECORDS LOST"
