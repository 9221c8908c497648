"""The columns of a tail grow with its records."""

from __future__ import annotations

import pytest

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.tail.lines import TailLineFormatter
from ktui.widgets.text.cells import plain
from tests.support.records import record


@pytest.mark.parametrize("rows", [3, 12, 40])
def test_json_column_grows_with_its_values_at_any_screen_height(rows: int) -> None:
    formatter = TailLineFormatter(Decoder(), TimeFormatter(), 80, 0.0)
    for first in (10_000, 1_000_000):
        records = [record(key=b"k", value=b'{"n":%d}' % (first + row)) for row in range(rows)]
        formatter.widen(records)
        assert plain(formatter.line(records[0])).split()[-1] == str(first)
