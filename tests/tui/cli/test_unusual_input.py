"""Mistaken and unusual input gets a message that names the cause, and odd names survive a round trip."""

import asyncio
import os
import shlex
import sys
from dataclasses import replace
from pathlib import Path

import click
import pytest

from ktui.adapters.acls.model import AclEntry
from ktui.adapters.changes.acls.ineffective_acls import ineffective_acl_warnings
from ktui.adapters.changes.groups.offsets_file import read_offsets
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.writing.lines import JsonLineParser, TextLineParser
from ktui.tui.cli.changes.change_command import parse_field_values
from ktui.tui.cli.groups.changing import _print_offsets
from ktui.tui.cli.records import produce_runner
from ktui.tui.cli.records.produce import build_line_parser
from ktui.tui.profiles.config import _parse_config
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.records.writing.singly import parse_line
from tests.support.patience import PATIENCE_S
from tests.tui.cli.example_parser import parse
from tests.tui.cli.usage_errors import usage_error

NAME_FIELDS = ("name", "topic", "group", "connector", "subject", "user")
NAMED = [
    (name, field)
    for name, example in EXAMPLES.items()
    for field in NAME_FIELDS
    if isinstance(getattr(example.change, field, None), str)
]


@pytest.mark.parametrize(("operation", "field"), NAMED)
def test_equivalent_cli_command_parses_even_if_a_resource_name_looks_like_an_option(
    operation: str, field: str
) -> None:
    change = replace(EXAMPLES[operation].change, **{field: "--json"})
    command = format_ktui_command(operation_for(change).command_args(change), ConnectionConfig(name="dev"))
    given = parse(shlex.split(command)[1:]).params
    assert given["profile"] == "dev"
    assert not given.get("as_json")
    assert "--json" in given.values() or ("--json",) in given.values()


def test_equivalent_cli_command_adds_a_double_dash_only_if_a_name_starts_with_a_dash() -> None:
    def command(*names: str) -> str:
        change = DeleteTopics(tuple(map(DeleteTopic, names)))
        return format_ktui_command(operation_for(change).command_args(change), ConnectionConfig())

    assert command("a", "b") == "ktui topic delete a b --confirm a --confirm b"
    assert command("a", "-b") == "ktui topic delete --confirm a --confirm -b -- a -b"


def test_offset_export_can_be_read_back_with_any_group_name(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    names = ("two\nlines", 'a"\n,b', "esc\x1b[0m", "cr\r", "literal\\x41", "=1+1", "plain")
    offsets = {name: {("orders", 0): number} for number, name in enumerate(names)}
    _print_offsets(offsets)
    output = capsys.readouterr()
    assert "\n=1+1,orders,0,5\n" in output.out
    assert "would evaluate the name '=1+1' as a formula" in output.err
    (file := tmp_path / "offsets.csv").write_text(output.out)
    assert read_offsets(file, names) == offsets
    assert read_offsets(file, ["plain"]) == {"plain": offsets["plain"]}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("x" * 200_000, "line 1: invalid CSV.*field larger than"),
        (
            "orders,0," + "9" * 5_000,
            "line 1: invalid offset: expected a whole number, but found 5,000 characters",
        ),
        ('"a\nb",orders,0,1\nnonsense', "line 3: the row has 1 cell, but line 1 has 4"),
        ('"orders,0,1\norders,1,1', "line 1: invalid CSV, perhaps because of a stray quote"),
    ],
    ids=["long line", "long number", "after a line break", "unclosed quote"],
)
def test_invalid_offsets_file_error_gives_the_line_number(tmp_path: Path, text: str, message: str) -> None:
    (file := tmp_path / "offsets.csv").write_text(text)
    with pytest.raises(ConfigError, match=message):
        read_offsets(file, ["billing"])


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (b"[", "this is an array"),
        (b'[{"value": "a"}]', "this is an array"),
        (b'{"value": "gr\xfcn"}', "byte 14 is not valid UTF-8. Save the input as UTF-8"),
        (b"[" * 100_000, "nested too deeply"),
        (b'{"offset": ' + b"9" * 5_000 + b"}", "a number with too many digits"),
    ],
    ids=["indented array", "array", "windows-1252", "deep", "long number"],
)
def test_produce_reports_why_a_json_line_is_invalid(line: bytes, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        parse_line(JsonLineParser(), line, 1)


def test_produce_prints_each_kind_of_input_warning_only_once(
    capsys: pytest.CaptureFixture[str],
) -> None:
    parser = build_line_parser(
        as_json=True,
        key=None,
        key_separator=None,
        headers=(),
        partition=None,
        keep_partition=True,
        keep_timestamp=True,
    )
    fine = b'{"value": "a", "partition": 0, "timestamp": 1769860800000}'
    seconds = b'{"value": "a", "partition": 0, "timestamp": 1769860800}'
    lines = (fine, seconds, seconds, b'{"value": "a"}', b'{"value": "a"}')
    records = [parse_line(parser, line, number) for number, line in enumerate(lines, 1)]
    assert [record and record.timestamp_ms for record in records][:2] == [1769860800000, 1769860800]
    in_seconds, no_partition, no_timestamp = capsys.readouterr().err.splitlines()
    assert 'line 2: "timestamp" has 10 digits and looks like seconds' in in_seconds
    assert 'line 4: "partition" is missing' in no_partition
    assert "line 4: there is no timestamp" in no_timestamp


async def test_produce_shows_the_number_of_lines_read_if_stderr_is_a_terminal(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(produce_runner, "_PROGRESS_DELAY_S", 0)
    monkeypatch.setattr(produce_runner, "_PROGRESS_INTERVAL_S", 0)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setattr(os, "isatty", lambda _: False)
    chunks = [b"", b"a\n" * 1_200]
    records = produce_runner.InputRecords(TextLineParser(), lambda _: chunks.pop())
    with produce_runner._showing_progress(records):
        async with asyncio.timeout(PATIENCE_S):
            assert sum([len(batch) async for batch in records if batch]) == 1_200
            while "lines read: 1,200" not in capsys.readouterr().err:  # noqa: ASYNC110
                await asyncio.sleep(0)
    assert capsys.readouterr().err.isspace(), "the line is erased"


def test_parse_errors_explain_subtle_mistakes_such_as_a_non_breaking_space(tmp_path: Path) -> None:
    (file := tmp_path / "plan.json").write_text('{"version": "1", "partitions": []}')
    with pytest.raises(ConfigError, match="Write 1 without quotes"):
        read_reassignment_file(file)
    with pytest.raises(ConfigError, match="no-break space"):
        _parse_config('theme =\N{NO-BREAK SPACE}"dark"\n', file)


@pytest.mark.parametrize(
    ("value", "message"),
    [("-1", "To use the brokers' default, omit it"), ("9" * 5_000, "too many digits")],
    ids=["-1", "long"],
)
@pytest.mark.parametrize("field", ["partitions", "replication_factor"])
def test_negative_or_huge_partition_count_or_replication_factor_is_rejected_with_a_reason(
    field: str, value: str, message: str
) -> None:
    with pytest.raises(click.UsageError, match=message):
        parse_field_values(OPERATIONS_BY_NAME["create-topic"], {"name": "t", field: value})


def test_duration_with_a_capital_m_is_rejected_with_hints_for_minutes_and_months() -> None:
    assert "use 5m for five minutes, or 30d for a month. A plain number means seconds." in usage_error(
        "status --timeout 5M"
    )


def test_acl_with_a_star_as_its_prefix_gets_a_warning_to_use_the_literal_pattern_type() -> None:
    entry = AclEntry("User:alice", "Topic", "*", "prefixed", "Read", "Allow")
    (warning,) = ineffective_acl_warnings(entry)
    assert "To match all names, use * with the literal pattern type" in warning
    assert not list(ineffective_acl_warnings(replace(entry, pattern="literal")))


@pytest.mark.parametrize(
    ("keys", "bits"),
    [
        ([(1).to_bytes(8), b"\xff" * 8], 64),
        ([(1).to_bytes(4)], 32),
        ([b"12345678", b"order-12"], None),
        ([(1).to_bytes(8), b"42"], None),
        ([(1).to_bytes(16)], None),
        ([], None),
    ],
)
@pytest.mark.parametrize("partitions", [1, 3])
def test_keys_are_detected_as_integers_only_if_all_are_binary_and_4_or_8_bytes_long(
    keys: list[bytes], bits: int | None, partitions: int
) -> None:
    learner = PartitionerLearner(partitions)
    for key in keys:
        learner.observe(0, key)
    assert learner.evidence(b"42").integer_bits == bits


@pytest.mark.parametrize(
    ("password", "note"),
    [
        ("s3cret ", "ends with whitespace"),
        ("s3cret\nuser: ann", "contains a line break"),
        ("s3cret\N{NO-BREAK SPACE}x", "contains a no-break space"),
        ("s3cret x", ""),
    ],
)
def test_a_password_file_is_used_unchanged_with_a_note_about_stray_whitespace(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], password: str, note: str
) -> None:
    (file := tmp_path / "password").write_text(f"{password}\n")
    file.chmod(0o600)
    values = parse_field_values(OPERATIONS_BY_NAME["set-user"], {"user": "ann", "password_file": str(file)})
    assert values["password"].reveal() == password
    errors = capsys.readouterr().err
    assert note in errors
    assert bool(errors) == bool(note)
    assert "s3cret" not in errors
