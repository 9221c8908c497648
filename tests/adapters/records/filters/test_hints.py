"""Hints for valid filters that use the syntax of other tools."""

import pytest

from ktui.adapters.records.filters.hints import syntax_hint
from ktui.adapters.records.filters.parser import parse_filter


@pytest.mark.parametrize(
    ("typed", "advice"),
    [
        ("status:failed", "write status=failed"),
        ("status: failed", "write status=failed"),
        ("key:c42", "write key=c42"),
        ("partition: 0", "write partition=0"),
        ("!(customer.name:x)", "write customer.name=x"),
        ("status is failed", "as in status=failed"),
        ("key=c42,c43", "write key=c42 or key=c43"),
        ("amount>5 key=c42|c43", "write key=c42 or key=c43"),
        ("msg ~ /time.?out/i", "as ~(?i)time.?out"),
        ("key~/^c/", "as ~^c"),
        ("value~/x/ or header.a~/y/", "as ~x"),
    ],
)
def test_filter_in_the_syntax_of_another_tool_gets_a_hint(typed: str, advice: str) -> None:
    doubt = syntax_hint(parse_filter(typed, 0))
    assert doubt is not None
    assert doubt.endswith(advice)


@pytest.mark.parametrize(
    "typed", ["", "c42", "http://x/y", "13:00", "status=failed", "key=c42", "key~^/a/b$", "payment late"]
)
def test_ordinary_record_filters_get_no_syntax_hint(typed: str) -> None:
    assert syntax_hint(parse_filter(typed, 0)) is None
