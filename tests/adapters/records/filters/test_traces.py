"""A trace ID is found in every header format that carries it."""

import json
from uuid import UUID

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.filters.traces import Trace, extract_traces
from tests.support.records import record

TRACE = "0bf92f3577b34da6a3ce929d0e0e4736"
SPAN = "00f067aa0ba902b7"
REQUEST = UUID("8a1c2f0e-0001-4d6b-9c55-0f3a7be2d910")


def is_found(typed: str, name: str, value: bytes | None) -> bool:
    """Evaluate the filter, and check that the preceding byte search agrees."""
    wanted = parse_filter(f"trace:id={typed}", 0)
    holds = wanted.holds(record(headers=(("other", b"x"), (name, value))))
    assert not holds or any(all(needle in (value or b"") for needle in way) for way in wanted.needle_sets)
    return holds


@pytest.mark.parametrize("typed", [TRACE, TRACE.upper(), TRACE[1:], f"00-{TRACE}-{'1' * 16}-01"])
@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("traceparent", f"00-{TRACE}-{SPAN}-01"),
        ("TraceParent", f"00-{TRACE.upper()}-{SPAN}-00"),
        ("b3", f"{TRACE}-{SPAN}-1-{SPAN}"),
        ("X-B3-TraceId", TRACE),
        ("uber-trace-id", f"{TRACE[1:]}:{SPAN}:0:1"),
        ("uber-trace-id", f"{TRACE}%3A{SPAN}%3A0%3A1"),
        ("correlationId", TRACE),
        ("correlationId", f"{TRACE} "),
        ("X-Request-ID", f"00-{TRACE}-{SPAN}-01"),
    ],
)
def test_a_trace_id_is_found_in_every_header_format(typed: str, name: str, value: str) -> None:
    assert is_found(typed, name, value.encode())
    assert is_found(typed, name, json.dumps(value).encode())


@pytest.mark.parametrize("is_ascii", [False, True])
@pytest.mark.parametrize("id", ["order-1", "zürich-7", "shop\\7"])
def test_trace_id_in_a_json_string_header_is_extracted_without_its_quotes(id: str, is_ascii: bool) -> None:
    header = ("correlationId", json.dumps(id, ensure_ascii=is_ascii).encode())
    assert list(extract_traces([header])) == [Trace("correlationId", id)]
    assert is_found(id, *header)


@pytest.mark.parametrize("value", ['"', '"a"b"', r'"\ud800"'])
def test_trace_id_keeps_its_quotes_if_the_header_is_not_a_valid_json_string(value: str) -> None:
    assert list(extract_traces([("correlationId", value.encode())])) == [Trace("correlationId", value)]


@pytest.mark.parametrize(
    "name", ["kafka_correlationId", "correlation-id", "X-Correlation-ID", "X-Request-ID", "ce_id"]
)
@pytest.mark.parametrize("value", [REQUEST.bytes, str(REQUEST).encode(), str(REQUEST).upper().encode()])
def test_correlation_id_is_found_whether_the_header_holds_a_binary_or_text_uuid(
    name: str, value: bytes
) -> None:
    assert is_found(str(REQUEST), name, value)


@pytest.mark.parametrize(
    ("typed", "name", "value"),
    [
        (SPAN, "traceparent", f"00-{TRACE}-{SPAN}-01".encode()),
        (TRACE, "note", TRACE.encode()),
        (TRACE, "traceparent", None),
        ("order-1", "correlation-id", b"order-12"),
        ("ORDER-1", "correlation-id", b"order-1"),
    ],
)
def test_trace_filter_does_not_match_similar_ids_or_unrelated_headers(
    typed: str, name: str, value: bytes | None
) -> None:
    assert not is_found(typed, name, value)


def test_binary_correlation_id_is_shown_as_hex_and_can_be_searched_in_that_form() -> None:
    headers = (
        ("traceparent", f"00-{'0' * 32}-{SPAN}-01".encode()),
        ("kafka_correlationId", b"\0\xff"),
        ("b3", b"0"),
    )
    assert list(extract_traces(headers)) == [Trace("kafka_correlationId", "0x00ff")]
    assert is_found("0x00ff", *headers[1])


@pytest.mark.parametrize("text", ["trace:id~abc", 'trace:id=""', "trace:id=0000"])
def test_trace_filter_rejects_a_regex_and_an_empty_or_all_zero_id(text: str) -> None:
    with pytest.raises(ValueError, match="trace"):
        parse_filter(text, 0)
