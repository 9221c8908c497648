"""The CSV format of exported tables."""

import csv
import io

import pytest

from ktui.tui.exports.csv_table import csv_line, csv_lines
from tests.support.record_lines import fields_line
from tests.tui.scripted_tail import record


@pytest.mark.parametrize("text", ["=1+1", "+1+1", "-5-A1", "-", "-e5", "-inf", "@SUM(A1)"])
def test_csv_export_escapes_formula_like_text_with_a_leading_apostrophe(text: str) -> None:
    assert csv_line([text, [text, "b"], f"a{text}"]) == f"'{text},'{text} b,a{text}"


def test_csv_export_writes_exact_numbers_and_leaves_unknown_values_empty() -> None:
    cells = [-5, -0.25, 2**63 - 1, 2e7, 0, None, True, False, [1, 2]]
    assert csv_line(cells) == "-5,-0.25,9223372036854775807,20000000,0,,true,false,1 2"


def test_csv_export_round_trips_text_through_a_csv_reader() -> None:
    rows = [[text] for text in ("a,b", 'say "hi"', "two\nlines", "cr\r", " padded ", "\x1b[31m", "日本", "")]
    text = "".join(f"{line}\n" for line in csv_lines(["name"], rows))
    assert list(csv.reader(io.StringIO(text, newline=""))) == [["name"], *rows]


@pytest.mark.parametrize("text", ["-40.00", "-7", "+4915112345678", "-1.5E-7", "-.5", "-" + "9" * 38])
def test_csv_export_does_not_escape_a_signed_number_as_a_formula(text: str) -> None:
    assert csv_line([text]) == text
    assert fields_line(record(0, value=text.encode()), "value", as_csv=True) == f"{text}\n"


@pytest.mark.parametrize("space", ["\t", "\r", "\n"])
def test_csv_export_escapes_a_formula_preceded_by_a_tab_or_line_break(space: str) -> None:
    assert csv_line([f"{space}=1+1"]) == f'"\'{space}=1+1"'


@pytest.mark.parametrize("separator", [";", "\t", "\n"])
def test_csv_export_quotes_a_cell_with_a_formula_after_a_semicolon_tab_or_newline(separator: str) -> None:
    text = f"a{separator}=1+1{separator}b"
    assert csv_line([1, text]) == f'1,"{text}"'
