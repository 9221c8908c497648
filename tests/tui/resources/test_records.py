"""The key or filter after the topic in `:tail TOPIC …`."""

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.tui.resources.records import tail_filter
from tests.support.searches import offsets, search
from tests.tui.scripted_tail import record


@pytest.mark.parametrize(
    "key", ["YWJjZA==", "YWJjZGU=", "+/8=", "<id@host>", "a*b", "f(x)", '{"id":1}', "a||b", "a\\b="]
)
def test_tail_treats_a_word_that_is_not_a_filter_as_a_record_key(key: str) -> None:
    assert parse_filter(tail_filter(key), 0).exact_key == key.encode()


@pytest.mark.parametrize(
    "text", ["", "status=PAID", "amount>100", "!c42", "(a)", "key=", "key~(", "partition=x", ".a=", "a = "]
)
def test_tail_does_not_turn_valid_or_mistyped_filters_into_key_searches(text: str) -> None:
    assert tail_filter(text) == text.strip()


@pytest.mark.parametrize("value", [b'{"v": 1}', b"text", None])
async def test_filter_on_a_field_that_no_record_has_gets_a_hint_to_search_by_key(
    value: bytes | None,
) -> None:
    records = [record(0, key=b"acct=7", value=value), record(1, key=b"other", value=value)]
    run = await search(tail_filter("acct=7"), records)
    assert any('key="acct=7"' in hint for hint in run.view().hints)
    assert offsets(await search('key="acct=7"', records)) == [0]


async def test_filter_on_an_existing_field_gets_no_key_search_suggestion() -> None:
    run = await search("acct=7", [record(0, value=b'{"acct": 8}')])
    assert not any("key=" in hint for hint in run.view().hints)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("offset>100", "--from"),
        ("timestamp>1h", "time>="),
        ("size>1MB", "expected a number"),
        ("at>-1h", "a date"),
        ("status=PAID,NEW", "quoted string"),
        ("name~(a", "regular expression"),
    ],
)
def test_error_for_an_invalid_filter_suggests_searching_by_key(text: str, advice: str) -> None:
    with pytest.raises(ValueError, match=advice) as raised:
        parse_filter(tail_filter(text), 0)
    assert parse_filter(str(raised.value).rpartition(" ")[2], 0).exact_key == text.encode()
