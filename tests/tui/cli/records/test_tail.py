from typing import Any

import click
import pytest
from click.testing import CliRunner

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.conditions import KeyIs
from ktui.adapters.records.tail_snapshot import (
    PartitionerEvidence,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailSnapshot,
)
from ktui.adapters.records.tail_spec import DEFAULT_BYTES_PER_S, Isolation, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LATEST, LastRecords, Offset, Since
from ktui.tui.cli.records import tail_json, tail_text
from ktui.tui.cli.records.tail import build_tail_spec, tail
from ktui.tui.cli.records.tail_runner import time_range_notes
from tests.support.record_lines import text_line
from tests.support.records import record

DEFAULTS: dict[str, Any] = {
    "topic": "orders",
    "key": None,
    "key_regex": None,
    "key_format": "text",
    "where": (),
    "start": None,
    "partitions": (),
    "all_partitions": False,
    "most": None,
    "bytes_per_s": None,
    "follows": False,
    "isolation": "read_committed",
}


def spec(**given: Any) -> TailSpec:
    return build_tail_spec(**{**DEFAULTS, **given})


def test_tail_starts_at_earliest_by_default_and_at_latest_when_following() -> None:
    plain = spec()
    following = spec(follows=True)
    assert (plain.start, plain.bytes_per_s, plain.follows) == (EARLIEST, None, False)
    assert (following.start, following.bytes_per_s) == (LATEST, DEFAULT_BYTES_PER_S)
    assert plain.filter.matches_all
    assert plain.isolation is Isolation.READ_COMMITTED


@pytest.mark.parametrize(
    ("options", "problem"),
    [(["--for", "30s"], "Add -f"), (["-f", "--for", "0"], "--for"), (["-f", "--for", "soon"], "duration")],
)
def test_time_limit_needs_a_tail_that_follows_and_a_duration(options: list[str], problem: str) -> None:
    result = CliRunner().invoke(tail, ["orders", "-b", "127.0.0.1:1", *options])
    assert (result.exit_code, problem in result.output) == (2, True)


def test_tail_prints_its_start_time_and_time_filter_bounds_in_utc() -> None:
    typed = spec(start="2026-01-31 12:00", where=("time>=2026-01-31 13:00+01:00 time<2026-02-01",))
    assert list(time_range_notes(typed)) == [
        "reading from 2026-01-31 12:00:00 UTC",
        "showing records at or after 2026-01-31 12:00:00 UTC",
        "showing records before 2026-02-01 00:00:00 UTC",
    ]
    assert list(time_range_notes(spec(start="-5"))) == []


def test_tail_request_is_built_from_the_command_line_options() -> None:
    given = spec(
        key="5",
        key_format="int32",
        where=("value*=a", "!tombstone"),
        start="-10",
        partitions=("0", "2-3"),
        all_partitions=True,
        most=7,
        bytes_per_s=1_000,
        follows=True,
        isolation="read_uncommitted",
    )
    assert given.start == LastRecords(10)
    assert given.filter.exact_key == b"\0\0\0\5"
    assert given.filter.conditions[0] == KeyIs(b"\0\0\0\5")
    assert len(given.filter.conditions) == 3
    assert given.filter.partitions == {0, 2, 3}
    assert (given.max_records, given.bytes_per_s, given.checks_every_key) == (7, 1_000, True)
    assert spec(start="+12").start == Offset(12)
    assert isinstance(spec(start="-5m").start, Since)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"key": "a", "key_regex": "b"}, "cannot be used together"),
        ({"key": ("a", "b"), "partitioner": "auto"}, "needs exactly one key"),
        ({"key": "a", "partitioner": "auto", "all_partitions": True}, "and --all-partitions cannot"),
        ({"key": "a", "partitioner": "crc32", "partitions": ("1",)}, "and --partition cannot"),
        ({"key": "x", "key_format": "int64"}, "64-bit integer"),
        ({"key_regex": "("}, "nvalid regular expression"),
        ({"start": "soon"}, "not a valid start position"),
        ({"partitions": ("x",)}, "nvalid partition list"),
        ({"where": ("time>=never",)}, "not a valid time"),
        ({"where": (".a >",)}, "expected"),
        ({"key": "a", "where": ("key=b",)}, "A record has only one key"),
        ({"partitions": ("1",), "where": ("partition=2",)}, "A record is in only one partition"),
    ],
)
def test_invalid_or_conflicting_tail_options_are_refused(given: dict[str, Any], message: str) -> None:
    with pytest.raises(click.UsageError, match=message):
        spec(**given)


@pytest.mark.parametrize(
    "arguments",
    [
        ["--max", "0"],
        ["--max-bytes-per-second", "0"],
        ["--key-format", "avro"],
        ["--isolation-level", "x"],
        [],
    ],
)
def test_tail_usage_errors_exit_2(arguments: list[str]) -> None:
    topic = ["orders"] if arguments else []
    assert CliRunner().invoke(tail, ["-b", "h:1", *topic, *arguments]).exit_code == 2


def test_tail_prints_a_record_and_its_metadata_on_one_line() -> None:
    assert text_line(record(), None) == (
        '2023-11-14T22:13:20.123Z  p4  182711  c42  {trace=abc, none=<null>}  {"id": 1}\n'
    )
    bare = record(key=None, value=None, headers=(), timestamp=-1)
    assert text_line(bare, None) == "-  p4  182711  <null>  <null>\n"
    assert text_line(record(key=b"", value=b"\xff\x01", headers=()), None).endswith("  <empty>  0xff01\n")
    lines = {text_line(record(value=value), None) for value in (None, b"null", b"", b'""')}
    assert len(lines) == 4
    number = record(key=b"\0\0\0\0\0\0\0\x07", headers=())
    assert "  182711  7  {" in text_line(number, None, Decoder(formats=RecordFormats(DataFormat.INT64)))
    assert "  182711  c42  {" in text_line(
        record(headers=()), None, Decoder(formats=RecordFormats(DataFormat.INT64))
    )
    far = record(timestamp=1 << 62, headers=())
    assert str(1 << 62) in text_line(far, None)
    last = record(timestamp=253_402_300_799_999)
    assert text_line(last, None).startswith("9999-12-31T23:59:59.999Z  ")


def test_tail_escapes_control_characters_and_truncates_records_to_the_terminal_width() -> None:
    hostile = record(key="\x1b[2J\u202e".encode(), value=b"a\nb\x9b" * 10, headers=(("\x07", b"\r"),))
    line = text_line(hostile, None)
    assert line[:-1].isprintable()
    assert len(line.splitlines()) == 1
    long = text_line(record(value="ü".encode() * 1_000_000), 60)
    assert len(long) == 61
    assert long.endswith("…\n")


def view(**given: Any) -> TailSnapshot:
    places = tuple(PartitionPosition(index, 0, 10, 10, is_read=index == 4) for index in range(6))
    whole: dict[str, Any] = {
        "spec": TailSpec("orders", partitioner="auto"),
        "counts": TailCounts(seen=1_000, matched=3, shown=3, bytes=5_000),
        "evidence": PartitionerEvidence("murmur2", 600, 550, 4),
        "places": places,
        "stopped": StopReason.END,
        "message": "All records were read.",
        **given,
    }
    return TailSnapshot(**whole)


def test_json_summary_of_a_tail_says_which_partitions_were_read() -> None:
    document = tail_json.summary_document(view(), StopReason.END)
    assert list(document)[:10] == [
        "seen", "matched", "dropped", "bytes", "partitions_read", "partitions", "partitioner", "samples", "complete",
        "stopped",
    ]  # fmt: skip
    assert document["partitions_read"] == [4]
    assert document["from"] == "latest"
    since = view(spec=TailSpec("orders", Since(1_763_902_800_000)))
    assert tail_json.summary_document(since, StopReason.END)["from"] == "2025-11-23T13:00:00.000Z"
    assert document["partitions"] == 6
    assert (document["partitioner"], document["samples"], document["complete"]) == ("murmur2", 600, False)
    assert (
        tail_json.summary_document(view(evidence=PartitionerEvidence()), StopReason.MAX)["complete"] is True
    )


def test_tail_summary_uses_the_singular_for_one_partition() -> None:
    single = view(places=view().places[:1], evidence=PartitionerEvidence())
    assert " of 1 partition, " in tail_text.tail_summary(single, StopReason.END)


def test_text_summary_of_a_tail_says_how_much_was_read_and_why_reading_stopped() -> None:
    assert tail_text.tail_summary(view(), StopReason.END) == (
        "scanned 1,000, matched 3, 1 of 6 partitions: 4 (murmur2 inferred from 550 sampled keys), "
        "4.9 KiB. All records were read."
    )
    other = view(
        counts=TailCounts(lost=7),
        evidence=PartitionerEvidence(why_all="few keys"),
        stopped=None,
        message=None,
    )
    assert tail_text.tail_summary(other, StopReason.INTERRUPT) == (
        "scanned 0, matched 0, lost 7, 1 of 6 partitions (few keys), 0 bytes. Interrupted."
    )
