"""Filters in the syntax of other tools, or copied from a record, are parsed or rejected with a reason."""

import json
import random
from datetime import timedelta, timezone
from itertools import chain

import pytest

from ktui.adapters.records.filters.conditions import (
    AllOf,
    AnyContains,
    AnyMatches,
    AnyOf,
    Condition,
    InTimeRange,
    Negation,
)
from ktui.adapters.records.filters.parser import parse_filter
from tests.adapters.records.filters.sample_records import NOW, record

VALUE = (
    b'{"@timestamp": "2026-01-01T00:00:00Z", "order-id": 7, "id": {"$oid": "x"}, "customer": "c42", "amount": 294,'
    b' "status": "failed", "note": "a = b", "items": [{"sku": "A1"}, {"sku": "B2"}]}'
)


@pytest.mark.parametrize(
    ("typed", "means"),
    [
        ("key = c42", "key=c42"),
        ("key in (c1,c42)", "key=c42"),
        ("amount IN (1, 294)", "amount=294"),
        ('.note in ("x, y", "a = b")', '.note = "a = b"'),
        ("status not in (paid, late)", "status=failed"),
        ("partition in (3, 4)", "partition=3,4"),
        ("key==c42", "key=c42"),
        ("Key == 'c42'", "key=c42"),
        ("key != c48", "!key=c48"),
        ("key!=c48", "!key=c48"),
        ("key ~ ^c", "key~^c"),
        ("key =~ ^c", "key~^c"),
        ("key !~ ^d", "!key~^d"),
        ("value *= failed", "value*=failed"),
        ("header.trace == abc-1", "header.trace=abc-1"),
        ("headers.trace != abc", "!header.trace=abc"),
        ("partition = 4", "partition=4"),
        ("partition = 0, 4 - 6", "partition=0,4-6"),
        ("time >= -5m", "time>=-5m"),
        ('.amount > 1 AND .customer == "c42"', '.amount > 1 .customer == "c42"'),
        ('.amount > 1&&.customer=="c42"', '.amount > 1 .customer == "c42"'),
        ("key=c48 || key=c42", "key=c48 or key=c42"),
        ("key=c48 OR key=c42", "key=c48 or key=c42"),
        ("amount > 100", ".amount > 100"),
        ("amount>100", ".amount > 100"),
        ("$.amount > 100", ".amount > 100"),
        ("value.amount > 100", ".amount > 100"),
        ("status=failed", '.status == "failed"'),
        ("status = failed", '.status == "failed"'),
        ("status <> late", '.status != "late"'),
        ("status ^= fail", '.status ~ "^fail"'),
        ("status *= ail", '.status ~ "ail"'),
        ("order-id == 7", '."order-id" == 7'),
        ('"order-id" == 7', '."order-id" == 7'),
        ('.["order-id"] == 7', '."order-id" == 7'),
        ("['order-id'] == 7", '."order-id" == 7'),
        (".@timestamp >= 2025-12-31", '."@timestamp" >= "2025-12-31"'),
        ('.id.$oid == "x"', '.id."$oid" == "x"'),
        ('"status":"failed"', '..status == "failed"'),
        ('"status": failed', '..status == "failed"'),
        ("Headers.trace", "header.trace"),
        ("!TOMBSTONE", "!tombstone"),
        ("!value = NULL", "!value=null"),
        ('"sku": "B2", "amount": 294,', '..sku == "B2" ..amount == 294'),
        ("items[1].sku = B2", '.items[1].sku == "B2"'),
        (".items[*].sku == B2", '.items[].sku == "B2"'),
        (".items.sku == B2", '.items[0].sku == "B2" or .items[1].sku == "B2"'),
        ("items.1.sku = B2", '.items[1].sku == "B2"'),
        ('.amount == "294"', ".amount == 294"),
        (".amount > .5", ".amount > 0.5"),
        ('.amount > 1 and.customer=="c42"', '.amount > 1 .customer == "c42"'),
        ("status != OR and key=c42", '.status != "OR" key=c42'),
        ('"a = b"', "'a = b'"),
    ],
)
def test_filter_accepts_spaces_around_operators_and_aliases_such_as_double_equals(
    typed: str, means: str
) -> None:
    """The typed filter and its canonical form match, and the negation does not."""
    one = record(value=VALUE)
    assert parse_filter(typed, NOW).matches(one)
    assert parse_filter(means, NOW).matches(one)
    if "partition" not in typed:
        assert not parse_filter(f"!({typed})", NOW).matches(one)


@pytest.mark.parametrize(
    ("typed", "at"),
    [
        ("time>=2023-11-14 13:00Z", 1_699_966_800_000),
        ("time >= 2023-11-14 13:00:00.5+01:00", 1_699_963_200_500),
        ("time > 1699966800000", 1_699_966_800_001),
        ("time >= 2023-11-14 13:00 UTC", 1_699_966_800_000),
        ("time >= 1h ago", NOW - 3_600_000),
        ('time >= "2023-11-14 13:00"', 1_699_966_800_000),
    ],
)
def test_time_filter_accepts_times_that_contain_spaces(typed: str, at: int) -> None:
    assert parse_filter(typed, NOW).conditions == (InTimeRange(since=at),)
    assert parse_filter(f"{typed} key=c42 and failed", NOW).since == at


def test_filter_time_without_a_zone_uses_the_display_zone() -> None:
    berlin = timezone(timedelta(hours=1))
    assert parse_filter("time>=2023-11-14 14:00", NOW, berlin).since == 1_699_966_800_000


@pytest.mark.parametrize(
    ("typed", "reason"),
    [
        (".amount > 1,000", "without digit separators"),
        (".amount > 1 000", "quote the whole value"),
        (".amount > 5k", "expected"),
        ("100 < amount", "invalid syntax"),
        (".amount => 5", "> after ="),
        (".status failed", "between the field and"),
        ("status = payment failed", "quote the whole value"),
        ("status=failed or late", "expected a full condition"),
        ("key is c42", "expected an operator"),
        ("key=c4*", r"key\*="),
        ("key=c42, amount>5", "join conditions"),
        ("key=", "expected a value"),
        ("key= value*=x", "expected a value"),
        ("status = and key=c42", "expected a value"),
        ("partition 0", "expected an operator"),
        ("key=a key=b", 'join the key conditions with "or"'),
        ("partition=0 partition=1", "list the partitions together"),
        ("partition=0 or key=c42", 'cannot be combined with "or"'),
        ("time<-5m time>=-1m", "the time range is empty"),
        ("time >= 2023-11-14 13:00 pm", "12"),
        ("time >= 2023-11-14 1", "quote the whole value"),
        ("offset >= 5", "--from"),
        ("timestamp >= -5m", "time>="),
        ("not found", "!found"),
        ("a|b", "invalid syntax"),
        ("http://x/y?a=b", "invalid syntax"),
        ("[ERROR]", "quotes"),
        ('{"a": 1', "quotes"),
        ("it's", "quotes"),
        ("“failed”", "quotes"),
        ("status=“failed”", "quoted string"),
        ('"status"failed', "unexpected character"),
        ("error (a,b)", "invalid syntax"),
        (".a or", 'expected a condition after "or"'),
        ("and .a", 'expected a condition before "and"'),
        ("()", "empty parentheses"),
        ("x )", "unmatched closing parenthesis"),
        ("!" * 1_000 + "x", "nested too deeply"),
        ("not " * 1_000 + ".a", "nested too deeply"),
    ],
)
def test_ambiguous_filters_are_rejected_with_a_short_reason(typed: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason) as refused:
        parse_filter(typed, NOW)
    assert len(str(refused.value)) < 200


@pytest.mark.parametrize("typed", ["Zürich", "value*=Zürich", '"in Zürich \U0001f600"'])
def test_filter_finds_non_ascii_text_written_literally_or_as_json_unicode_escapes(typed: str) -> None:
    text = "in Zürich \U0001f600"
    escaped = json.dumps(text)
    for value in (
        text,
        escaped,
        escaped.replace("00fc", "00FC").replace("ud83d", "uD83D").replace("de00", "DE00"),
    ):
        assert parse_filter(typed, NOW).matches(record(value=value.encode())), value
    assert not parse_filter(typed, NOW).matches(record(value=b"in Zurich"))


PIECES = [
    "key", "value", "time", "partition", "header.a", "tombstone", "amount", ".a", "..a", "$.a", ".", "[", "]", "[]",
    "(", ")", "!", "=", "==", "!=", "<", ">", "~", "*=", "&&", "||", "and", "or", "not", '"x"', '"', "'", ":", ",",
    "5", "-5m", "c42", "{", "}", "\\", " ", " ", " ",
]  # fmt: skip


def texts_of(condition: Condition) -> list[bytes]:
    match condition:
        case AnyContains(part) if not isinstance(condition, AnyMatches):
            return [part]
        case Negation(inner):
            return texts_of(inner)
        case AllOf(parts) | AnyOf(parts):
            return list(chain.from_iterable(map(texts_of, parts)))
    return []


@pytest.mark.slow
def test_unquoted_operators_in_random_filters_are_never_treated_as_search_text() -> None:
    chance = random.Random(11)
    understood = 0
    for _ in range(1_500):
        typed = "".join(chance.choices(PIECES, k=chance.randint(1, 8)))
        try:
            wanted = parse_filter(typed, NOW)
        except ValueError:
            continue
        understood += 1
        wanted.matches(record(value=VALUE))
        texts = b" ".join(chain.from_iterable(map(texts_of, wanted.conditions)))
        if '"' not in typed and "'" not in typed:
            assert not set(texts) & set(b"=<>~!*|()[]{}"), typed
    assert understood > 150


def random_filter(chance: random.Random, depth: int) -> tuple[str, bool]:
    """Return a filter, and whether a record with the key k and the value {"n": 5, "s": "x y"} matches it."""
    kind = chance.randint(0, 3) if depth else 3
    blank = chance.choice(["", " "])
    if kind == 3:
        return chance.choice(
            [
                (f"key{blank}={blank}k", True),
                (f"key{blank}!={blank}k", False),
                (f"n{blank}>{blank}4", True),
                (f".n{blank}<={blank}4", False),
                (f's{blank}=={blank}"x y"', True),
                ("tombstone", False),
                ("'x y'", True),
            ]
        )
    left, holds = random_filter(chance, depth - 1)
    if kind == 2:
        return f"{chance.choice(['!', 'not '])}({left})", not holds
    right, holds_too = random_filter(chance, depth - 1)
    if kind == 1:
        return f"({left}{chance.choice([' or ', ' OR ', '||', ' || '])}{right})", holds or holds_too
    return f"({left}{chance.choice([' ', ' and ', ' AND ', '&&'])}{right})", holds and holds_too


@pytest.mark.slow
def test_random_boolean_filter_expressions_evaluate_to_their_known_truth_values() -> None:
    chance = random.Random(5)
    one = record(key=b"k", value=b'{"n": 5, "s": "x y"}')
    results = set()
    for _ in range(200):
        typed, holds = random_filter(chance, 3)
        assert parse_filter(typed, NOW).matches(one) is holds, typed
        results.add(holds)
    assert results == {True, False}


def test_filter_operator_precedence_is_the_and_keyword_then_the_or_keyword_then_a_space() -> None:
    one = record(value=VALUE)
    assert parse_filter("amount=294 or amount=1 and amount=2", NOW).matches(one)
    assert not parse_filter("amount=294 or amount=1 amount=2", NOW).matches(one)
