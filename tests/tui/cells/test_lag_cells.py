from __future__ import annotations

import pytest

from ktui.adapters.groups.model import LagStatus
from ktui.tui.cells.lag_cells import NONE, catch_up_cell, status_cell
from tests.tui.made_up_groups import detail, part


@pytest.mark.parametrize(("behind_s", "words"), [(3.0, ("keeps up", NONE)), (90.0, ("late", "never"))])
def test_a_group_that_keeps_up_is_not_said_to_catch_up_never(behind_s: float, words: tuple[str, str]) -> None:
    group = detail("billing", part(0, 900, 1_000, trend=2.0, status=LagStatus.OK, behind_s=behind_s))
    assert (status_cell(group).text, catch_up_cell(group).text) == words
