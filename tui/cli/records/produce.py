"""The `ktui produce` command, which writes lines from standard input to a topic as records."""

import os
from dataclasses import replace
from functools import partial
from typing import Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.lines import JsonLineParser, LineParser, TextLineParser, parse_header
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand, parse_field_values
from ktui.tui.cli.exits import print_note, run_command
from ktui.tui.cli.records.registry_options import RegistryOptions
lazy from ktui.adapters.changes.operations.produce import ProduceOperation
lazy from ktui.tui.cli.records.produce_runner import produce_lines

produce = ChangeCommand(
    "produce",
    "produce",
    """Produce records from standard input.

    Each line becomes one record, unless you add --single-record.
    Records are written without duplicates and acknowledged by all in-sync replicas.
    The topic must already exist. With --json, you can pipe in the output of `ktui tail --json` to copy keys, values
    and headers.

    With --schema-registry, each line must be JSON. Values are encoded with the latest schema of the subject
    TOPIC-value, and keys with the latest schema of TOPIC-key if that subject exists.
    """,
    runs=lambda: handle_produce,
    besides=[
        click.Option(
            ["--confirm", CONFIRMED],
            metavar="TOPIC",
            help="Confirm risky input, such as expired timestamps, without a prompt.",
        )
    ],
)


def handle_produce(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui produce` with the parsed options, and exit the process."""
    values = parse_field_values(ProduceOperation(), given)
    topic, largest, url, message, in_headers = map(
        values.pop, ("topic", "largest_record", "schema_registry", "message", "names_in_headers")
    )
    subjects = values.pop("key_subject"), values.pop("value_subject")
    partitioner = values.pop("partitioner")
    ignores_tiered_storage = values.pop("ignores_tiered_storage")
    if partitioner is not None and (values["partition"] is not None or values["keep_partition"]):
        raise ConfigError("--partitioner cannot be used with --partition or --keep-partition")
    is_single_record = values.pop("is_single_record")
    values["keep_bytes"] |= is_single_record and not values["as_json"] and url is None
    lines = build_line_parser(**values)
    if url is None and (message is not None or in_headers):
        raise ConfigError("--message and --schema-in-headers require --schema-registry")
    if url is None and any(subjects):
        raise ConfigError("--key-subject and --value-subject require --schema-registry")
    registry = None if url is None else RegistryOptions(url, message, in_headers, *subjects)
    # The registry with which `tail` decodes is the one that makes plain JSON look right.
    target = replace(target, schema_registry=os.environ.get("KTUI_SCHEMA_REGISTRY") or target.schema_registry)
    run_command(
        lambda: produce_lines(
            target,
            topic,
            lines,
            largest_record=largest,
            as_json=values["as_json"],
            by=registry,
            partitioner=partitioner,
            ignores_tiered_storage=ignores_tiered_storage,
            is_single_record=is_single_record,
            confirmed=given[CONFIRMED],
        )
    )


def build_line_parser(
    *,
    as_json: bool,
    key: str | None,
    key_separator: str | None,
    headers: tuple[str, ...],
    partition: int | None,
    keep_partition: bool,
    keep_timestamp: bool,
    keep_bytes: bool = False,
    null_marker: str | None = None,
) -> LineParser:
    """Return the parser that turns input lines into records. Raises ConfigError if the options conflict."""
    key_bytes = None if key is None else _encode_argument(key)
    parsed_headers = tuple(map(parse_header, headers))
    if as_json:
        if key_separator is not None:
            raise ConfigError(
                "--key-separator cannot be used with --json, because each JSON line contains its own key"
            )
        if keep_bytes or null_marker is not None:
            raise ConfigError(
                f"{'--keep-bytes' if keep_bytes else '--null-marker'} cannot be used with --json"
            )
        if keep_partition and partition is not None:
            raise ConfigError("--partition and --keep-partition cannot be used together")
        return JsonLineParser(
            key_bytes,
            parsed_headers,
            partition,
            keeps_partition=keep_partition,
            keeps_timestamp=keep_timestamp,
            warn=partial(_warn_once, set()),
        )
    if keep_partition or keep_timestamp:
        raise ConfigError("--keep-partition and --keep-timestamp require --json")
    if key_separator is not None:
        if key is not None:
            raise ConfigError("--key and --key-separator cannot be used together")
        if not key_separator:
            raise ConfigError("--key-separator must not be empty")
    separator = None if key_separator is None else _encode_argument(key_separator.replace(r"\t", "\t"))
    null = None if null_marker is None else _encode_argument(null_marker)
    return TextLineParser(key_bytes, separator, parsed_headers, partition, keep_bytes, null=null)


def _warn_once(reported: set[str], number: int, warning: str) -> None:
    """Print a warning only for the first line that it applies to."""
    if warning not in reported:
        reported.add(warning)
        print_note(f"line {number}: {warning}. Later lines like this are not reported")


def _encode_argument(text: str) -> bytes:
    """Encode a command-line argument as UTF-8, preserving bytes that are not valid UTF-8."""
    return text.encode("utf-8", "surrogateescape")
