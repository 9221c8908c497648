import json
from functools import partial

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.lines import JsonLineParser, TextLineParser, parse_header
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.records.writing.singly import parse_line


def test_produce_uses_an_input_line_as_the_value_byte_for_byte() -> None:
    assert parse_line(TextLineParser(), b" \xff\x00 caf\xc3\xa9 ", 3) == NewRecord(
        b" \xff\x00 caf\xc3\xa9 ", number=3
    )
    assert parse_line(TextLineParser(), b"", 1) == NewRecord(b"")


def test_produce_ends_the_key_at_the_first_separator() -> None:
    lines = TextLineParser(separator=b"::", headers=(("a", b"1"),), partition=4)
    assert parse_line(lines, b"k::v::w", 7) == NewRecord(b"v::w", b"k", (("a", b"1"),), 4, number=7)
    assert parse_line(lines, b"::v", 1) == NewRecord(b"v", b"", (("a", b"1"),), 4)
    with pytest.raises(ConfigError, match="line 8: the key separator '::' is missing"):
        parse_line(lines, b"value", 8)


def test_bom_and_carriage_return_are_stripped_from_produce_input_lines() -> None:
    lines = TextLineParser(separator=b":")
    assert parse_line(lines, b"\xef\xbb\xbfc1:42\r", 1) == NewRecord(b"42", b"c1")
    assert parse_line(lines, b"\xef\xbb\xbfc1:4\r2", 2) == NewRecord(b"4\r2", b"\xef\xbb\xbfc1", number=2)
    kept = TextLineParser(separator=b":", keeps_bytes=True)
    assert parse_line(kept, b"\xef\xbb\xbfc1:42\r", 1) == NewRecord(b"42\r", b"\xef\xbb\xbfc1")
    assert parse_line(JsonLineParser(), b"\xef\xbb\xbf" + written() + b"\r", 1) == NewRecord(b"v", b"k")


def test_produce_rejects_classic_mac_line_endings() -> None:
    with pytest.raises(
        ConfigError, match=r"Mac spreadsheets use as line endings\. .* `tr '\\r' '\\n'`, or use"
    ):
        parse_line(TextLineParser(), b"a;1\rb;2\rc;3\r", 1)
    assert parse_line(TextLineParser(keeps_bytes=True), b"a\rb", 1) == NewRecord(b"a\rb")


def test_produce_skips_a_blank_line_when_a_key_separator_is_set() -> None:
    assert parse_line(TextLineParser(separator=b":"), b"\r", 3) is None
    assert parse_line(TextLineParser(separator=b":"), b"  ", 3) is None
    assert parse_line(TextLineParser(separator=b"\t"), b"\t", 3) == NewRecord(b"", b"", number=3)
    assert parse_line(TextLineParser(), b"\r", 3) == NewRecord(b"", number=3)


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be"])
def test_produce_refuses_utf_16_input_at_the_first_line(encoding: str) -> None:
    line = "\ufeffc1:42\r\n".encode(encoding).split(b"\n")[0]
    for lines in (TextLineParser(), TextLineParser(separator=b":"), JsonLineParser()):
        with pytest.raises(
            ConfigError, match=r"the input is UTF-16\. Save it as UTF-8, for example with `iconv"
        ):
            parse_line(lines, line, 1)
    assert parse_line(TextLineParser(keeps_bytes=True), line, 1) == NewRecord(line)


@pytest.mark.slow
def test_produce_accepts_an_exported_json_line_that_is_much_longer_than_its_record() -> None:
    many = {"value": [{"a_long_name": number} for number in range(100_000)], "value_type": "Many"}
    line = written(decoded=many)
    assert len(line) < JsonLineParser().max_line_bytes(200_000)
    assert parse_line(JsonLineParser(), line, 1) == NewRecord(b"v", b"k")


def written(**fields: object) -> bytes:
    """Return a line as `ktui tail --json` writes it."""
    base = {
        "topic": "orders", "partition": 3, "offset": 17, "timestamp": 1_700_000_000_123,
        "timestamp_type": "create", "key": "k", "value": "v", "headers": [], "size": 70,
    }  # fmt: skip
    return json.dumps(base | fields).encode()


def test_json_produce_input_distinguishes_null_empty_and_binary_values() -> None:
    read = partial(parse_line, JsonLineParser())
    assert read(written(), 1) == NewRecord(b"v", b"k")
    assert read(written(key=None, value=None), 1) == NewRecord(None, None)
    assert read(written(key="", value=""), 1) == NewRecord(b"", b"")
    assert read(written(value={"base64": "/wAK"}), 1) == NewRecord(b"\xff\x00\n", b"k")
    assert read(written(value="\u0000é\U0001f600"), 1) == NewRecord("\u0000é\U0001f600".encode(), b"k")
    pairs = [["a", "1"], ["a", None], ["", ""], ["b", {"base64": "/w=="}]]
    assert read(written(headers=pairs), 1) == NewRecord(
        b"v", b"k", (("a", b"1"), ("a", None), ("", b""), ("b", b"\xff"))
    )


def test_produce_can_keep_the_partition_and_timestamp_of_a_json_input_line() -> None:
    lines = JsonLineParser(keeps_partition=True, keeps_timestamp=True)
    assert parse_line(lines, written(), 1) == NewRecord(b"v", b"k", (), 3, 1_700_000_000_123)
    assert parse_line(lines, written(timestamp=-1), 1) == NewRecord(b"v", b"k", (), 3, None)
    assert parse_line(JsonLineParser(partition=0, keeps_partition=True), written(), 1) == NewRecord(
        b"v", b"k", (), 0
    )


def test_produce_options_replace_the_key_and_add_to_the_headers_of_a_json_input_line() -> None:
    lines = JsonLineParser(key=b"mine", headers=(("by", b"me"),))
    assert parse_line(lines, written(headers=[["a", "1"]]), 1) == NewRecord(
        b"v", b"mine", (("a", b"1"), ("by", b"me"))
    )


def test_produce_skips_blank_json_lines() -> None:
    assert parse_line(JsonLineParser(), b"  \r", 1) is None


@pytest.mark.parametrize(
    ("line", "why"),
    [
        (b"{", "each record must be on a single line .use `jq -c`"),
        (b'{"a": ', "invalid JSON"),
        (
            b'{"topic": "t", "tstype": "create", "ts": 1, "headers": [], "key": "k", "payload": "v"}',
            r"`kcat -J` output, which corrupts binary.*all text, .* with `jq -c '\{key, value: \.payload\}'`",
        ),
        (written(masked=["value"]), "the value was masked when it was read"),
        (b"[" * 100_000, "invalid JSON"),
        (b"[1]", "expected a JSON object"),
        (b"\xff", "invalid JSON"),
        (b"{}", '"value" is missing'),
        (b'{"value": "100", "currency": "EUR"}', 'field "currency" is not part of .* and would be lost'),
        (b'{"value": "1", "value": "2"}', 'the field "value" appears twice'),
        (written(value=1), '"value" must be a string, null or'),
        (written(value={"base64": "*"}), "is not valid base64"),
        (written(value={"base64": "aaaa", "x": 1}), '"value" must be a string'),
        (written(key=[]), '"key" must be a string'),
        (written(value="\ud800"), "an unpaired surrogate"),
        (written(headers={"a": "b"}), '"headers" must be a list of .name, value. pairs'),
        (written(headers=[["a"]]), '"headers" must be a list of .name, value. pairs'),
        (written(headers=[[None, "b"]]), "a header has no name"),
        (written(headers=[[{"base64": "/w=="}, "b"]]), "not valid UTF-8"),
        (written(partition=-1), '"partition" must be an integer'),
        (written(timestamp=True), '"timestamp" must be an integer'),
    ],
)
def test_invalid_json_input_line_is_reported_with_its_number_and_reason(line: bytes, why: str) -> None:
    with pytest.raises(ConfigError, match=f"line 5: .*{why}"):
        parse_line(JsonLineParser(keeps_partition=True, keeps_timestamp=True), line, 5)


def test_produce_header_option_must_have_the_form_name_equals_value() -> None:
    assert parse_header("a=b=c") == ("a", b"b=c")
    assert parse_header("a=") == ("a", b"")
    for invalid in ("a", "=b", ""):
        with pytest.raises(ConfigError, match="NAME=VALUE"):
            parse_header(invalid)
    with pytest.raises(
        ConfigError, match=r"'trace = 1': the name starts or ends with a space\. Use trace=VALUE"
    ):
        parse_header("trace = 1")
