import pytest

from ktui.adapters.records.filters.parser import parse_filter
from tests.adapters.records.filters.sample_records import NOW, record


@pytest.mark.parametrize(
    "text",
    [
        "",
        "c42",
        "abc-1",
        "key=c42",
        "key:hex=633432",
        "key^=c4",
        "key*=4",
        r"key~^c\d+$",
        r'key~"^c\d+$"',
        "value*=customer",
        r"value~amount.*\d{3}",
        "header.trace",
        "header.trace=abc-1",
        "header.trace*=bc",
        "header.trace~^abc",
        "partition=0,3-5",
        "time>=-5m time<-30s",
        f"time>={NOW - 60_000}",
        '.customer == "c42"',
        ".customer == 'c42' and .tags[0] ~ 'a'",
        ".amount > 100 and .amount <= 120",
        '.total > 100 and .total == 150.25 and .total == "150.25"',
        '.tags[0] == "a" and not .missing and .old == null',
        '(.amount < 3 or .customer ~ "^c") and key=c42',
        "!key=other",
        "!.amount > 200 key=c42 partition=4",
        "key=c42 and value*=amount and .amount == 120.0",
        "'abc-1' \"customer\"",
    ],
)
def test_each_kind_of_filter_condition_accepts_a_matching_record(text: str) -> None:
    wanted = parse_filter(text, NOW)
    assert wanted.matches(record())
    assert wanted.text == text


@pytest.mark.parametrize(
    "text",
    [
        "c43",
        "key=c4",
        "key=null",
        "tombstone",
        "value=null",
        "key~^4",
        "header.none",
        "header.empty=x",
        "partition=0-3",
        "time>=-30s",
        "time<-5m",
        ".customer == 42",
        ".customer > 5",
        ".total == 150",
        ".amount > 120",
        '.tags == "c"',
        ".tags[2]",
        ".old",
        "!key=c42",
        "key=c42 .amount < 100",
    ],
)
def test_each_kind_of_filter_condition_rejects_a_non_matching_record(text: str) -> None:
    assert not parse_filter(text, NOW).matches(record())


def test_keyless_tombstone_matches_null_conditions_but_not_json_field_conditions() -> None:
    bare = record(key=None, value=None, headers=())
    assert parse_filter("key=null tombstone", NOW).matches(bare)
    assert parse_filter("!key*=c", NOW).matches(bare)
    assert not parse_filter(".amount", NOW).matches(bare)
    assert not parse_filter(".amount", NOW).matches(record(value=b"no json"))


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("key~(", "invalid regular expression"),
        ('key="x', "quote"),
        ("key:int32=x", "32-bit integer"),
        ("key:hex=0", "not valid hex"),
        ("key:uuid=x", "UUID"),
        ("key:bytes=x", "valid formats are"),
        ("key<5", "not <"),
        ("value^=x", "value supports"),
        ("time=5", "time"),
        ("time>=soon", "not a valid time"),
        ("partition=x", "invalid partition list"),
        ("partition=5-3", "range"),
        (".a ==", "expected"),
        (".a == [1]", "expected"),
        ('.a ~ "("', "invalid regular expression"),
        (".a ~ =5", "quote a value"),
        ("(.a", "parenthesis"),
        ("(" * 60 + ".a" + ")" * 60, "nested"),
        ("!", "expected a condition"),
        ("!partition=3", "cannot be negated"),
    ],
)
def test_invalid_filters_are_rejected_with_a_reason(text: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_filter(text, NOW)


def test_parsed_filter_exposes_its_required_bytes_exact_key_partitions_and_start_time() -> None:
    assert parse_filter("key=c42 key~order", NOW).needles == (b"order", b"\x06c42")
    assert parse_filter("!key=c42", NOW).needles == ()
    assert parse_filter("key~(?i)order", NOW).needles == ()
    wanted = parse_filter("key=c42 partition=1-3 partition=3,4 time>=-5m time>=-1m", NOW)
    assert wanted.exact_key == b"c42"
    assert wanted.partitions == {3}
    assert wanted.since == NOW - 60_000
    assert parse_filter("key^=c42", NOW).exact_key is None
