"""Offsets as kafka-consumer-groups writes and reads them, and as spreadsheets save them."""

from __future__ import annotations

from pathlib import Path

import pytest

from ktui.adapters.changes.groups.offsets_file import format_offsets_csv, read_offsets
from ktui.adapters.common.errors import ConfigError

OFFSETS = {("orders", 0): 5, ("orders", 10): 7, ("pay", 2): 0}


def test_offsets_csv_has_a_group_column_only_for_multiple_groups() -> None:
    assert format_offsets_csv({"billing": OFFSETS}) == "orders,0,5\norders,10,7\npay,2,0\n"
    assert format_offsets_csv({"a,b": {("t", 1): 2}, "c": {("t", 0): 3}}) == '"a,b",t,1,2\nc,t,0,3\n'


@pytest.mark.parametrize("groups", [("billing",), ("a,b", 'quoted "c"', "d;e"), ("report", "report ", " x")])
def test_offsets_csv_round_trips_group_names_with_commas_quotes_and_spaces(
    tmp_path: Path, groups: tuple[str, ...]
) -> None:
    file = tmp_path / "offsets.csv"
    offsets = {
        group: {key: at + number for key, at in OFFSETS.items()} for number, group in enumerate(groups)
    }
    file.write_text(format_offsets_csv(offsets))
    assert read_offsets(file, groups) == offsets


def test_offsets_import_prints_a_notice_when_it_skips_rows_of_unselected_groups(tmp_path: Path) -> None:
    file = tmp_path / "offsets.csv"
    file.write_text("billing,orders,0,5\nother,orders,0,6\n")
    notes: list[str] = []
    assert read_offsets(file, ["other"], notes.append) == {"other": {("orders", 0): 6}}
    assert notes == [f"{file}: ignoring the offsets of group 'billing' (first at line 1)"]


@pytest.mark.parametrize(
    ("text", "groups", "message"),
    [
        ("orders,0,5\norders,x,5\n", "a", "line 2: invalid partition 'x': expected a whole number"),
        ("orders,0,5\n\norders,1,1.2E+09\n", "a", "line 3: invalid offset '1.2E+09'"),
        ("orders,0,-1\n", "a", "line 1: invalid offset '-1'"),
        ("orders 0 5\n", "a", "line 1: expected topic,partition,offset"),
        ("orders,0,5\norders,0,6\n", "a", "line 2: an earlier line has a different offset for orders-0"),
        (
            "orders,0,5\n",
            "ab",
            "line 1: with multiple groups, each line must be group,topic,partition,offset",
        ),
        ("a,orders,0,5\n", "ab", "has no offsets for b"),
        ("", "a", "has no offsets for a"),
    ],
)
def test_invalid_offsets_file_error_names_the_line(
    tmp_path: Path, text: str, groups: str, message: str
) -> None:
    file = tmp_path / "offsets.csv"
    file.write_text(text)
    with pytest.raises(ConfigError) as caught:
        read_offsets(file, groups)
    assert str(file) in str(caught.value)
    assert message in str(caught.value)
