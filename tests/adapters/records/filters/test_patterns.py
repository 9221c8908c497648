"""Wildcards and regular expressions without a field, and the suggestions for a filter that matched nothing."""

import gzip
import json

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.filters.wider import suggest_wider
from ktui.adapters.records.matching import matcher
from ktui.tui.resources.records import tail_filter
from ktui.tui.views.records.tail.filter_stack import FilterStack
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record

RECORDS = [
    record(0, b"ord-300", b'{"status":"FAILED","note":"No Funds"}'),
    record(1, b"word-3", json.dumps({"city": "in\nZürich"}).encode()),
    record(2, None, None, headers=(("source", b"ord-41"), ("empty", None))),
    record(3, (4711).to_bytes(8), gzip.compress(b'{"order":"ord-399"}')),
    record(4, "item\u3000x".encode(), b"", headers=(("n", (81_234).to_bytes(4)),)),
    record(5, b"item", b"x"),
]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("ord-3*", [0, 3]), ("*ord-3", [1]), ("*ord-3*", [0, 1, 3]), ("ord*1", [2]), ("Zür*", [1]), ("47*", [3]),
        ("fail*", []), ("status*FAILED", []), ("!ord*", [1, 4, 5]), ("812*", [4]), (r"~^\d{5}$", [4]),
        (r"~^ord-\d+$", [0, 2]), ("~(?i)failed", [0]), ('~"No F"', [0]), ("!~ord", [4, 5]),
        ("(~-41$) or ~399", [2, 3]), ("status ~FAIL", [0]), ("note ~FAIL", []),
        ("key=item\u3000x", [4]), ("key=item x", [5]), ("key=item\xa0and\xa0x", [5]), ("key=item\tvalue=x", [5]),
    ],
)  # fmt: skip
async def test_pattern_matches_the_displayed_key_value_or_header(
    text: str, expected: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 0)
    assert offsets(await search(text, RECORDS)) == expected


@pytest.mark.parametrize("text", ["*", "a * b", "~", "~(", "100 ~ x", "*=x"])
def test_incomplete_pattern_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="invalid"):
        parse_filter(text, 0)


@pytest.mark.parametrize("word", ["ord-3", "ord-3*", "~ord", "item\u3000x"])
def test_single_word_after_a_topic_is_an_exact_key(word: str) -> None:
    assert parse_filter(tail_filter(word), 0).exact_key == word.encode()


@pytest.mark.parametrize(
    "text",
    [
        "key=ord-30",
        'key="ord-30*"',
        'key="o*00"',
        'key="~0$"',
        "failed",
        "fail*",
        '"no funds"',
        "key^=ORD-30",
    ],
)
def test_suggested_filter_replaces_the_one_that_missed_and_finds_the_record(text: str) -> None:
    missed = parse_filter(text, 0)
    suggestion = suggest_wider(missed)
    assert suggestion is not None
    wider = FilterStack().add(missed).add(parse_filter(suggestion.text, 0)).combined
    assert [list(filter(each.matches, RECORDS)) for each in (missed, wider)] == [[], RECORDS[:1]]


@pytest.mark.parametrize(
    "text", ["", "4711", "!failed", "~(?i)failed", "key=a .n > 1", "key:int32=5", "tombstone"]
)
def test_nothing_is_suggested_if_neither_case_nor_an_exact_key_explains_the_miss(text: str) -> None:
    assert suggest_wider(parse_filter(text, 0)) is None


@pytest.mark.parametrize("key", ["10\xa0€", "a\t#1", "5\u202f%"])
def test_unquoted_key_keeps_a_symbol_after_a_pasted_space(key: str) -> None:
    assert parse_filter(f"key={key}", 0).exact_key == key.encode()


@pytest.mark.parametrize("key", ["a\xa0", "\u3000a", "a\t", "a\xa0b\xa0"])
def test_key_with_a_pasted_space_at_either_end_needs_quotes(key: str) -> None:
    assert parse_filter(f'key="{key}"', 0).exact_key == key.encode()
    with pytest.raises(ValueError, match=r"U\+"):
        parse_filter(f"key={key}", 0)


@pytest.mark.parametrize("text", ["key\xa0=\xa0a", "key=a\t.paid", "key=a\t&& b", "key=a \n", "key=a\n\t"])
def test_whitespace_that_lays_out_a_filter_is_not_part_of_the_key(text: str) -> None:
    assert parse_filter(text, 0).exact_key == b"a"
