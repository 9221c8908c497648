"""The `ktui tail` command, which reads and filters records from one or more topics, up to the end or continuously."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import reduce
from typing import Any

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.data_formats import (
    DataFormat,
    RecordFormats,
)
from ktui.adapters.common.gc_tuning import collect_rarely
from ktui.adapters.records.filters import conditions
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import compile_regex, parse_filter, parse_partition_list
from ktui.adapters.records.filters.terms import trace_condition
from ktui.adapters.records.keys import KeyFormat, key_bytes
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS
from ktui.adapters.records.queries.field_syntax import DEFAULT_FIELDS, parse_fields
from ktui.adapters.records.query_spec import RecordField, RecordQuery
from ktui.adapters.records.tail_spec import AUTO_PARTITIONER, DEFAULT_BYTES_PER_S, Isolation, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LATEST, parse_start
from ktui.tui.cli.csv_output import require_one_format
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.param_types import Bytes, Seconds
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.adapters.records.decoding.schemas import validate_registry_url
lazy from ktui.tui.cli.records.tail_runner import query_topic, tail_topic

_TWO_KEY_OPTIONS = "--key and --key-regex cannot be used together. Move one of the conditions to --where."


@click.command(cls=CliCommand)
@click.argument("topics", metavar="TOPIC...", nargs=-1, required=True)
@click.option(
    "--key",
    metavar="KEY",
    multiple=True,
    help="Show only records with this key, or with the fields of this JSON object in their key (repeatable).",
)
@click.option(
    "--key-regex",
    metavar="REGEX",
    help="Show only records whose key matches this regular expression anywhere.",
)
@click.option(
    "--key-format",
    type=click.Choice([str(form) for form in DataFormat], case_sensitive=False),
    metavar="FORMAT",
    help=f"Display and search keys in this format: {', '.join(DataFormat)}. auto detects it, as the console does.  "
    "[default: auto, but piped keys are printed as text]",
)
@click.option(
    "--value-format",
    type=click.Choice([str(form) for form in DataFormat], case_sensitive=False),
    metavar="FORMAT",
    default="text",
    show_default=True,
    help="Display and search values in this format. The choices are those of --key-format.",
)
@click.option(
    "--trace",
    metavar="ID",
    help="Show only records with this trace or correlation ID in a header such as traceparent, b3 or X-Correlation-ID.",
)
@click.option(
    "--where",
    metavar="FILTER",
    multiple=True,
    help="Show only records that match this filter (repeatable). Examples: key^=c4, value*=error, value~REGEX, "
    "header.trace=abc, time<-5m, tombstone, '.amount > 100', or plain text to search for. Combine terms with "
    "'and', 'or' and parentheses. Negate a term with '!'. Quote text that contains operators: '\"a = b\"'.",
)
@click.option(
    "--from",
    "start",
    metavar="POSITION",
    help="Where to start: earliest, latest, -N (the last N records of each partition), +OFFSET, or a time "
    "such as 2026-01-31T12:00, 'yesterday 12:00', 12:00 or 5m (ago). The default time zone is UTC. A time "
    "only selects the first offset: add --where 'time>=TIME' to exclude older records that follow it.  "
    "[default: latest with -f, otherwise earliest]",
)
@click.option(
    "--partition",
    "partitions",
    metavar="P",
    multiple=True,
    help="Read only these partitions, e.g. 3 or 0,4-6.",
)
@click.option(
    "--partitioner",
    type=click.Choice([AUTO_PARTITIONER, *PARTITIONERS], case_sensitive=False),
    metavar="NAME",
    help="Read only the partition that this partitioner assigns to the key, e.g. murmur2 (Java), crc32 "
    "(librdkafka) or fnv1a (Sarama). auto infers it from sampled keys.",
)
@click.option(
    "--all-partitions", is_flag=True, help="Search all partitions for the key. This is the default."
)
@click.option("--max", "most", type=click.IntRange(min=1), metavar="N", help="Stop after N records.")
@click.option(
    "--max-bytes-per-second",
    "bytes_per_s",
    type=Bytes(min=1),
    metavar="SIZE",
    help=f"Limit the total read rate across all brokers.  [default: {DEFAULT_BYTES_PER_S:,} with -f, "
    "otherwise unlimited]",
)
@click.option("-f", "--follow", "follows", is_flag=True, help="Keep waiting for new records.")
@click.option(
    "--for",
    "duration_s",
    type=Seconds(min=0, min_open=True),
    metavar="DURATION",
    help="Stop following after this long, e.g. 30s. Exit 1 if --max was not reached by then.",
)
@click.option(
    "--isolation-level",
    "isolation",
    type=click.Choice([str(level) for level in Isolation]),
    default=str(Isolation.READ_COMMITTED),
    show_default=True,
    help="Hide or show records from open and aborted transactions.",
)
@click.option(
    "--schema-registry",
    metavar="URL",
    envvar="KTUI_SCHEMA_REGISTRY",
    help="Decode keys and values with this Schema Registry (Confluent-compatible).  [default: from the profile]",
)
@click.option(
    "--json",
    "as_json",
    is_flag=True,
    help="Print each record as one line of JSON, and a JSON summary to standard error.",
)
@click.option("--csv", "as_csv", is_flag=True, help="Print the records or counts as CSV, with a header row.")
@click.option(
    "--fields",
    metavar="FIELD,...",
    multiple=True,
    help="Print only these fields: key, value, topic, partition, offset, time, size, key.FIELD, header.NAME, or "
    "a JSON path such as .status.",
)
@click.option("--count", is_flag=True, help="Print the number of matching records.")
@click.option(
    "--count-by",
    metavar="FIELD",
    multiple=True,
    help="Count the matching records by a field, as in --fields, or by an interval such as time:5m (repeatable).",
)
@click.option(
    "--latest-per-key",
    is_flag=True,
    help="Keep the latest record of each key, drop deleted keys, and then apply the filters.",
)
@allow_incomplete_option
@connection_options
def tail(
    target: ConnectionConfig,
    *,
    topics: tuple[str, ...],
    schema_registry: str | None,
    as_json: bool,
    as_csv: bool = False,
    fields: tuple[str, ...] = (),
    count: bool = False,
    count_by: tuple[str, ...] = (),
    latest_per_key: bool = False,
    **given: Any,
) -> None:
    """Consume and search records.

    Reads up to the end offsets at the time it starts, unless you add -f. It does not join a consumer group or
    commit offsets.

    With several topics or a pattern such as 'order*', records are merged in timestamp order. Topics with no matches
    are listed at the end.

    With one --key, ktui reads the key's partition first, and then the others. Add --partitioner to skip the others.

    Exits 2 if records may be missing, after waiting up to --timeout for them.
    """
    require_address(target)
    if schema_registry:
        target = replace(target, schema_registry=validate_registry_url(schema_registry))
    spec = build_tail_spec(topic=",".join(topics), **given)
    require_one_format({"as_csv": as_csv, "as_json": as_json})
    query = RecordQuery(latest_per_key, _parse_field_options(count_by) if count or count_by else None)
    if spec.follows and not query.is_plain:
        raise click.UsageError("--count, --count-by and --latest-per-key need an end, so omit -f (--follow).")
    if fields and query.count_by is not None:
        raise click.UsageError("--fields cannot be used with a count. Name the fields with --count-by.")
    chosen = _parse_field_options(fields) or (DEFAULT_FIELDS if as_csv else ())
    spec = replace(spec, query=query, wait_s=target.timeout_s)
    if not spec.follows:
        collect_rarely()
    read = tail_topic if query.is_plain else query_topic
    run_command(lambda: read(target, spec, as_json=as_json, fields=chosen, as_csv=as_csv))


def _parse_field_options(texts: tuple[str, ...]) -> tuple[RecordField, ...]:
    return _parse_option(parse_fields, ",".join(texts)) if texts else ()


def build_tail_spec(
    *,
    topic: str,
    key: str | tuple[str, ...] | None,
    key_regex: str | None,
    key_format: str | None,
    where: tuple[str, ...],
    start: str | None,
    partitions: tuple[str, ...],
    all_partitions: bool,
    most: int | None,
    bytes_per_s: int | None,
    follows: bool,
    isolation: str,
    trace: str | None = None,
    value_format: str = "text",
    partitioner: str | None = None,
    duration_s: float | None = None,
) -> TailSpec:
    """Build a `TailSpec` from the command-line options. Raises UsageError if they are invalid or contradictory."""
    if duration_s is not None and not follows:
        raise click.UsageError(
            "--for limits how long ktui follows a topic. Add -f (--follow), or omit --for."
        )
    detects_keys = key_format is None
    key_format = key_format or DataFormat.TEXT
    now_ms = time.time_ns() // 1_000_000
    filters = []
    if partitions:
        filters.append(Filter((), _parse_option(parse_partition_list, ",".join(partitions))))
    filters += _key_filters(key, key_regex, key_format)
    if trace is not None:
        filters.append(Filter((_parse_option(trace_condition, trace),)))
    filters += [_parse_option(parse_filter, text, now_ms) for text in where]
    record_filter = reduce(Filter.intersect, filters, Filter())
    if record_filter.contradiction is not None:
        raise click.UsageError(f"{record_filter.contradiction[0].upper()}{record_filter.contradiction[1:]}.")
    if partitioner is not None:
        _check_partitioner(record_filter, all_partitions=all_partitions)
    default = LATEST if follows else EARLIEST
    return TailSpec(
        topic,
        start=default if start is None else _parse_option(parse_start, start, now_ms),
        filter=record_filter,
        follows=follows,
        partitioner=partitioner,
        checks_every_key=all_partitions or (record_filter.exact_key is not None and partitioner is None),
        max_records=most,
        bytes_per_s=bytes_per_s or (DEFAULT_BYTES_PER_S if follows else None),
        isolation=Isolation(isolation),
        formats=RecordFormats(DataFormat(key_format), DataFormat(value_format)),
        detects_keys=detects_keys,
        duration_s=duration_s,
    )


def _key_filters(key: str | tuple[str, ...] | None, key_regex: str | None, key_format: str) -> list[Filter]:
    """Build the filter for --key or --key-regex, if either was given."""
    keys = (key,) if isinstance(key, str) else tuple(dict.fromkeys(key or ()))
    if keys and key_regex is not None:
        raise click.UsageError(_TWO_KEY_OPTIONS)
    if key_regex is not None:
        return [Filter((conditions.KeyMatches(_parse_option(compile_regex, key_regex)),))]
    choices = tuple(_key_condition(each, key_format) for each in keys)
    return [Filter((conditions.AnyOf(choices),) if choices[1:] else choices)] if choices else []


def _check_partitioner(record_filter: Filter, *, all_partitions: bool) -> None:
    """Raise UsageError unless --partitioner can choose the partition."""
    if all_partitions or record_filter.partitions is not None:
        other = "--all-partitions" if all_partitions else "--partition"
        raise click.UsageError(f"--partitioner and {other} cannot be used together. Omit one of them.")
    if record_filter.exact_key is None:
        raise click.UsageError("--partitioner needs exactly one key. Pass --key once, or omit --partitioner.")


def _key_condition(key: str, key_format: str) -> conditions.KeyIs:
    """Build the condition for --key. In a format without one fixed encoding, the key is typed as it is displayed."""
    form = KeyFormat(key_format) if key_format in set(KeyFormat) else KeyFormat.TEXT
    return conditions.KeyIs(_parse_option(key_bytes, key, form), form)


def _parse_option[T](parse: Callable[..., T], *given: Any) -> T:
    """Call a parser with the arguments, turning a ValueError into a UsageError."""
    try:
        return parse(*given)
    except ValueError as error:
        raise click.UsageError(f"{error}.") from None
