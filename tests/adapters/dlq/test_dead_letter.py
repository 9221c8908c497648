"""Parsing the dead-letter headers of each framework."""

import random
from collections.abc import Callable

import pytest

from ktui.adapters.dlq.conventions import CONVENTIONS
from ktui.adapters.dlq.dead_letter import (
    DeadLetter,
    application_headers,
    normalize_error_message,
    parse_dead_letter,
    times_sent_back,
)
from ktui.adapters.dlq.names import has_dead_letter_name, may_be_dead_letter_topic
from ktui.adapters.records.record import Record, TimestampType
from tests.support.clients.dead_letters import (
    Headers,
    connect_headers,
    quarkus_headers,
    spring_headers,
    streams_headers,
)

OWN = (("traceparent", b"00-1"), ("x-original-url", b"/cart"), ("kafka_correlationId", b"\0"), ("", None))


def dead_letter(headers: Headers) -> DeadLetter:
    return parse_dead_letter(Record("dlq", 0, 1, 2, TimestampType.CREATE, b"k", b"v", tuple(headers)))


def retry_headers(topic: str, partition: int, offset: int, exception: str, message: str) -> Headers:
    retries = (("retry_topic-attempts", b"\0\0\0\3"), ("retry_topic-backoff-timestamp", b"\1\x9b\0\0\0\0"))
    return (*spring_headers(topic, partition, offset, exception, message, "kafka_"), *retries)


def cloud_stream_headers(topic: str, partition: int, offset: int, exception: str, message: str) -> Headers:
    return spring_headers(topic, partition, offset, exception, message, "x-")[:-1]


@pytest.mark.parametrize(
    "headers_of",
    [connect_headers, spring_headers, retry_headers, cloud_stream_headers, quarkus_headers, streams_headers],
)
def test_dead_letter_origin_and_cause_are_parsed_from_the_headers_of_each_framework(
    headers_of: Callable[..., Headers],
) -> None:
    headers = (*OWN[:2], *headers_of("orders", 3, 12_345, "com.shop.Unknown", "no customer c42"), *OWN[2:])
    read = dead_letter(headers)
    assert read.origin == ("orders", 3, 12_345)
    assert read.cause[1:4] == ("orders", "com.shop.Unknown", "no customer #")
    assert read.message == "no customer c42"
    assert application_headers(headers) == OWN


@pytest.mark.parametrize(
    ("headers", "origin", "message"),
    [
        ({"source_topic": b"a", "source_partition": b"1", "source_offset": b"2", "source_attempts": b"3"},
         ("a", 1, 2), None),
        ({"reason_poisoned": b"no", "topic_poisoned": b"a", "handler_poisoned": b"h"}, ("a", None, None), "no"),
        ({"MT-Fault-Message": b"no", "MT-Fault-Timestamp": b"1", "MT-Reason": b"fault"}, None, "no"),
    ],
)  # fmt: skip
def test_dead_letter_is_partly_parsed_if_its_framework_omits_the_offset_or_error_message(
    headers: dict[str, bytes], origin: object, message: str | None
) -> None:
    read = dead_letter([*headers.items()])
    assert (read.origin, read.cause.message) == (origin, message)
    assert application_headers(tuple(headers.items())) == ()


def test_twice_failed_dead_letter_reports_the_original_topic_and_the_latest_error() -> None:
    for second in (connect_headers, spring_headers):
        headers = (*connect_headers("orders", 1, 2, "A", "first"), *second("orders-dlq", 0, 9, "B", "second"))
        assert dead_letter(headers).origin == ("orders", 1, 2)
        assert dead_letter(headers).cause[1:4] == ("orders", "B", "second")
        assert application_headers(headers) == ()


def test_source_topic_and_offset_headers_alone_do_not_make_a_record_a_dead_letter() -> None:
    headers = (("source_topic", b"orders"), ("source_offset", b"5"))
    assert dead_letter(headers).convention is None
    assert application_headers(headers) == headers


def test_id_of_a_dead_letter_cause_is_a_stable_hash() -> None:
    """Scripts store the ID: a prefix of the SHA-256 of the three NUL-separated texts."""
    headers = connect_headers("orders", 1, 2, "X", "no customer c42")
    assert dead_letter(headers).cause.outer_id == "3efe96c7"
    assert dead_letter(headers[:-1]).cause.id == "3efe96c7"


def with_trace(headers_of: Callable[..., Headers], *lines: str) -> DeadLetter:
    trace = "\r\n".join(("a.Wrapper: failed", "\tat a.B.c(B.java:1)", *lines)).encode()
    headers = headers_of("orders", 0, 0, "a.Wrapper", "failed")
    return dead_letter([(name, trace if name.endswith("stacktrace") else value) for name, value in headers])


@pytest.mark.parametrize(
    "headers_of", [connect_headers, spring_headers, retry_headers, cloud_stream_headers, streams_headers]
)
def test_dead_letters_with_the_same_outer_exception_are_grouped_by_root_cause(
    headers_of: Callable[..., Headers],
) -> None:
    roots = ("a.Timeout: node 1", "a.Timeout: node 2", "a.Invalid")
    suppressed = ("\tSuppressed: a.Close", "\tCaused by: a.Other")
    one, two, other = (
        with_trace(headers_of, "Caused by: a.Middle: x", f"Caused by: {root}", *suppressed).cause
        for root in roots
    )
    assert one == two
    assert (one[4:6], other[4:6]) == (("a.Timeout", "node #"), ("a.Invalid", None))
    assert one.id != other.id
    assert one.outer_id == other.outer_id == with_trace(headers_of).cause.id


def test_quarkus_dead_letter_root_cause_is_read_from_headers() -> None:
    assert dead_letter(quarkus_headers("orders", 0, 0, "X", "no")).cause[4:6] == (
        "java.sql.SQLException",
        "no rows",
    )


def test_dead_letter_root_cause_is_ignored_if_it_repeats_the_outer_exception() -> None:
    assert (
        with_trace(spring_headers, "Caused by: a.Wrapper: failed").cause == with_trace(spring_headers).cause
    )


@pytest.mark.parametrize(
    ("message", "without"),
    [
        ("Unrecognized token 'ann': can't parse", "Unrecognized token #: can't parse"),
        ('For input string: "ann"', "For input string: #"),
        ('"customer" is null', '"customer" is null'),
    ],
)
def test_quoted_input_in_a_root_cause_message_is_replaced_with_a_placeholder(
    message: str, without: str
) -> None:
    assert with_trace(connect_headers, f"Caused by: a.Parse: {message}").cause.root_message == without


@pytest.mark.parametrize(
    ("message", "without"),
    [
        ("No customer c42 for order 1562", "No customer # for order #"),
        ("id deadbeef-abcd-4bcd-8bcd-0123456789ab not found", "id # not found"),
        ("amount -1,200.50 at 2026-12-23T00:58:23.762Z", "amount # at #"),
        ("orders-3 refused\n\tat com.shop", "orders-# refused"),
        ('"customer" is null', '"customer" is null'),
    ],
)
def test_numbers_and_ids_in_an_error_message_are_replaced_with_placeholders(
    message: str, without: str
) -> None:
    assert normalize_error_message(message) == without


@pytest.mark.slow
def test_arbitrary_dead_letter_headers_cause_no_error_and_no_negative_offset() -> None:
    chance = random.Random(1)
    names = [name for one in CONVENTIONS for name in (one.sign, *one.origin, *one.message, "ktui-sent-back")]
    values = (None, b"", b"-1", b"\xff" * 4, b"\xff" * 8, b"9" * 5_000, "²".encode(), b"7")
    for _ in range(500):
        headers = tuple((chance.choice(names), chance.choice(values)) for _ in range(12))
        origin = dead_letter(headers).origin
        assert origin is None or min(origin.partition or 0, origin.offset or 0) >= 0
        assert times_sent_back(headers) in (0, 7)


def test_dead_letter_topics_are_recognized_by_name() -> None:
    assert all(
        map(
            has_dead_letter_name,
            ("orders-dlt", "orders.DLT", "dlq.billing", "dead-letter-topic-a", "a_dlq_b"),
        )
    )
    assert not any(map(has_dead_letter_name, ("errors", "orders_error", "midlteam", "orders")))
    assert all(map(may_be_dead_letter_topic, ("error.orders.billing", "a-parking-lot", "a-poison")))


def test_twice_failed_quarkus_record_reports_the_original_topic_and_the_latest_error() -> None:
    second = quarkus_headers("orders-dlq", 0, 9, "B", "second")
    first = quarkus_headers("orders", 1, 2, "A", "first")
    read = dead_letter((*second, *first))
    assert (read.origin, read.cause.exception, read.message) == (("orders", 1, 2), "B", "second")
