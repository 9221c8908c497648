"""A partition with unknown lag does not hide the lag of the others."""

import pytest

from ktui.tui.cells.lag_cells import lag_cell
from tests.tui.group_builders import detail, part


@pytest.mark.parametrize(("committed", "text"), [(10, "≥490"), (500, "?")])
def test_known_lag_is_a_lower_bound(committed: int, text: str) -> None:
    offline = part(1, 500, None)
    assert lag_cell(detail("g", part(0, committed, 500), offline)).text == text
