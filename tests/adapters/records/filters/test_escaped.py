"""Text is found however common libraries escape it in JSON."""

import json

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.adapters.records.reading.scan_helpers import Wanted, job, scanned

PHP = r'{"t":"https:\/\/shop\/Z\u00fcrich"}'
GSON = r'{"t":"a\u003db\u0026c \u003ci\u003e it\u0027s"}'
DOTNET = r'{"t":"say \u0022hi\u0022 Z\u00FCrich \u003Ci\u003E"}'


@pytest.mark.parametrize(
    ("text", "written"),
    [
        ('say "hi"', json.dumps({"t": 'say "hi"'})),
        (r"C:\temp\new", json.dumps({"t": r"C:\temp\new"})),
        ("https://shop/Zürich", PHP),
        ("a=b&c", GSON),
        ("<i> it's", GSON),
        ('say "hi"', DOTNET),
        ("Zürich <i>", DOTNET),
        ("a=b", "a=b"),
        ("/", PHP),
    ],
)
@pytest.mark.parametrize("codec", [0, 4])
@pytest.mark.parametrize("condition", ["{}", "value*={}", "value*={} key=k"])
def test_filter_finds_text_regardless_of_json_escaping(
    text: str, written: str, codec: int, condition: str
) -> None:
    typed = condition.format(json.dumps(text, ensure_ascii=False))
    values = [b"something else", written.encode()]
    data = batch([SampleRecord(n, 1, b"k", value, []) for n, value in enumerate(values)], codec=codec)
    assert [record.offset for record in scanned(job(data), Wanted(parse_filter(typed, 0)))[1]] == [1]


def test_byte_prefilter_looks_for_both_the_plain_and_the_json_escaped_search_text() -> None:
    """This includes text whose escaped forms have no three characters in common."""
    assert parse_filter("a/b key=k", 0).needle_sets == ((b"a/b", b"\x02k"), (rb"a\/b", b"\x02k"))
    assert parse_filter("c42-eu", 0).needle_sets == ((b"c42-eu",),)
    assert parse_filter("a/b or .sum>5", 0).needle_sets == ()
