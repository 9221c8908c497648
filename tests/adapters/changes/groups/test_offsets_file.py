"""Offsets as kafka-consumer-groups writes and reads them, and as spreadsheets save them."""

from pathlib import Path

import pytest

from ktui.adapters.changes.groups.offsets_file import format_offsets_csv, read_offsets
from ktui.adapters.common.errors import ConfigError

OFFSETS = {("orders", 0): 5, ("orders", 10): 7, ("pay", 2): 0}


def test_offsets_csv_has_a_group_column_only_for_multiple_groups() -> None:
    assert format_offsets_csv({"billing": OFFSETS}) == "orders,0,5\norders,10,7\npay,2,0\n"
    assert format_offsets_csv({"a,b": {("t", 1): 2}, "c": {("t", 0): 3}}) == '"a,b",t,1,2\nc,t,0,3\n'


@pytest.mark.parametrize(
    "groups",
    [
        ("billing",),
        ("a,b", 'quoted "c"', "d;e"),
        ("report", "report ", " x"),
        ("#1", "a\nb"),
    ],
)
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
        ("inv,0,950\ninv,1,1,200\n", "a", "line 2: the row has 4 cells, but line 1 has 3"),
        (
            "inv,0,1,950\ninv,1,1,200\n",
            "a",
            "line 1: the row names group 'inv' and topic 0. Remove thousands",
        ),
        ("topic,partition,offset,note\ninv,1,1,200,\n", "a", "line 2: the row has 5 cells, but line 1 has 4"),
        ('inv,0,"1,200"', "a", "a spreadsheet has formatted or rounded the number"),
        ("inv;0;1.000", "a", "a spreadsheet has formatted or rounded the number"),
        ("inv,0,5\ninv;1;6\n", "a", "line 2: the row has 1 cell, but line 1 has 3"),
        ("inv 0 5\ninv,1,6\n", "a", "line 1: expected topic,partition,offset"),
        ("a,inv,0,5\n,inv,1,6\n", "a", "line 2: the group is empty"),
        ("a,inv,0,5\nA,inv,1,6\n", "a", "line 2: group 'A' differs from 'a' only in case"),
        (
            "topic,partition,current-offset,new-offset\n",
            "a",
            "'current-offset' and 'new-offset' could each be",
        ),
        ("topic,partition,lag\ninv,0,5", "a", "line 1: the header has no column named offset"),
        ("inv,0,5\ntopic,offset,partition\ninv,6,1", "a", "line 2: this header does not match"),
        ('topic,partition,offset,note\ninv,0,5,"x\ninv,1,6,\n', "a", "line 2: invalid CSV"),
        (
            "TOPIC PARTITION CURRENT-OFFSET\ninv 0 -",
            "a",
            "line 2: the offset is '-', which Kafka's tools print",
        ),
        ("in v,0,5", "a", "line 1: 'in v' is not a valid topic name"),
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
        read_offsets(file, list(groups))
    assert str(file) in str(caught.value)
    assert message in str(caught.value)


@pytest.mark.parametrize(
    "text",
    [
        "inv,0,950\n,,\ninv,1,1200\n,,\n",
        "Offsets before the release,,\n,,\nTopic,Partition,Offset\ninv,0,950\ninv,1,1200",
        "Offsets before the release\ninv,0,950\ninv,1,1200",
        "# 5 Jan\ninv,0,950\n#inv,1,7\ninv,1,1200.0",
        "inv,0.0,950.0\ninv,1.0,1200.0",
        '# Ann, "before" the release\ninv,0,950\ninv,1,1200',
        'inv,0,950\n# was,"5\ninv,1,1200\n# to 7"',
        'topic,partition,offset,note\ninv,0,950,"see\n#12"\ninv,1,1200,',
        "# topic,offset,partition\ninv,950,0\ninv,1200,1",
        "sep=;\npartition;topic;offset\n0;inv;950\n1;inv;1200",
        'topic,partition,offset,note\ninv,0,950,"two\nlines"\ninv,1,1200,',
        "Consumer group\tTopic\tPartition\tOffset\ng\tinv\t0\t950\ng\tinv\t1\t1200\nother\tinv\t2\t5",
        "GROUP,TOPIC,PARTITION,CURRENT-OFFSET,LOG-END-OFFSET,LAG\ng,inv,0,950,990,40\ng,inv,1,1200,1200,0",
        "\nGROUP   TOPIC   PARTITION  NEW-OFFSET  \ng   inv   0    950\ng   inv   1   1200  \n",
        "topic,partition,offset\ninv,0,950\ntopic,partition,offset\ninv,1,1200",
    ],
)
def test_offsets_as_people_save_them_give_the_clean_result(tmp_path: Path, text: str) -> None:
    (file := tmp_path / "offsets.csv").write_text(text)
    assert read_offsets(file, ["g"]) == {"g": {("inv", 0): 950, ("inv", 1): 1200}}
