"""`ktui tail`: the records of a topic or of several, filtered, from anywhere, to an end or for ever."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypeVar

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.records.filters import conditions
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.filter_terms import of_trace
from ktui.adapters.records.filters.filter_text import compiled, parse_filter, partitions_of
from ktui.adapters.records.keys import KeyFormat, key_bytes
from ktui.adapters.records.tail_spec import POLITE_BYTES_PER_S, Isolation, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LATEST, parse_start
from ktui.tui.cli.amounts import Bytes
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address

T = TypeVar("T")


@click.command()
@click.argument("topics", metavar="T...", nargs=-1, required=True)
@click.option("--key", metavar="K", help="Records with exactly this key.")
@click.option("--key-regex", metavar="R", help="Records whose key matches this regular expression somewhere.")
@click.option(
    "--key-format",
    type=click.Choice([str(form) for form in KeyFormat]),
    default="text",
    show_default=True,
    help="How K is written, and how keys are shown.",
)
@click.option(
    "--trace",
    metavar="ID",
    help="Records with this trace or correlation id in a header: traceparent, b3, X-Correlation-ID and others.",
)
@click.option(
    "--where",
    metavar="FILTER",
    multiple=True,
    help="""What must hold besides, as key^=c4, value*=error, value~REGEX, header.trace=abc, time<-5m, tombstone,
    '.amount > 100 and .customer == "c42"', or a text to look for; !TERM is the opposite, joined by and, or, ( ). A
    text with signs stands in quotes: '"a = b"'. Again for more.""",
)
@click.option(
    "--from",
    "start",
    metavar="WHERE",
    help="""earliest, latest, -N (N records back in each partition), +OFFSET, or a moment:
    2026-01-31T12:00, yesterday 12:00, 12:00, 5m (ago). UTC without a zone. Default: latest with -f, else earliest.""",
)
@click.option("--partition", "partitions", metavar="P", multiple=True, help="Only these: 3, or 0,4-6.")
@click.option(
    "--all-partitions", is_flag=True, help="Read all also where the key's partition seems to be known."
)
@click.option("--max", "most", type=click.IntRange(min=1), metavar="N", help="End after N records.")
@click.option(
    "--max-bytes-per-second",
    "bytes_per_s",
    type=Bytes(min=1),
    metavar="B",
    help=f"From all brokers together. Default: {POLITE_BYTES_PER_S:,} with -f, else no limit.",
)
@click.option(
    "-f", "--follow", "follows", is_flag=True, help="Go on at the end with what is written from then on."
)
@click.option(
    "--isolation-level",
    "isolation",
    type=click.Choice([str(level) for level in Isolation]),
    default=str(Isolation.READ_COMMITTED),
    show_default=True,
    help="Without or with records of transactions that are open or aborted.",
)
@click.option(
    "--schema-registry",
    metavar="URL",
    envvar="KTUI_SCHEMA_REGISTRY",
    help="Confluent-compatible: keys and values are shown by their schemas; default: the profile's.",
)
@click.option(
    "--json", "as_json", is_flag=True, help="One JSON object a record, and one about all on standard error."
)
@connection_options
def tail(
    target: ConnectionConfig,
    *,
    topics: tuple[str, ...],
    schema_registry: str | None,
    as_json: bool,
    **given: Any,
) -> None:
    """The records of a topic. It ends at the offsets that it found when it started, unless -f is given.

    Several topics, or patterns such as 'order*', give one list in the order of time; at its end it names the topics
    in which nothing matched.

    It joins no group and commits nothing. With --key it reads the one partition that the key belongs to, if
    samples show how the producers choose partitions: evidence, not proof. --all-partitions is proof.
    """
    from ktui.adapters.common.decoded_text import TextForm
    from ktui.tui.cli.records.tailing import tail_topic

    require_address(target)
    if schema_registry:
        from ktui.adapters.records.decoding.schemas import checked_address

        target = replace(target, schema_registry=checked_address(schema_registry))
    spec, key_form = spec_of(topic=",".join(topics), **given), TextForm(given["key_format"])
    run_command(lambda: tail_topic(target, spec, as_json=as_json, key_form=key_form))


def spec_of(
    *,
    topic: str,
    key: str | None,
    key_regex: str | None,
    key_format: str,
    where: tuple[str, ...],
    start: str | None,
    partitions: tuple[str, ...],
    all_partitions: bool,
    most: int | None,
    bytes_per_s: int | None,
    follows: bool,
    isolation: str,
    trace: str | None = None,
) -> TailSpec:
    """What the options come down to; click.UsageError for what cannot be."""
    if key is not None and key_regex is not None:
        raise click.UsageError("--key and --key-regex exclude each other; put one of them into --where.")
    now_ms = time.time_ns() // 1_000_000
    wanted = Filter()
    if partitions:
        wanted = wanted.joined(Filter((), _used(partitions_of, ",".join(partitions))))
    if key is not None:
        wanted = wanted.joined(Filter((conditions.KeyIs(_used(key_bytes, key, KeyFormat(key_format))),)))
    if key_regex is not None:
        wanted = wanted.joined(Filter((conditions.KeyMatches(_used(compiled, key_regex)),)))
    if trace is not None:
        wanted = wanted.joined(Filter((_used(of_trace, trace),)))
    for text in where:
        wanted = wanted.joined(_used(parse_filter, text, now_ms))
    if wanted.contradiction is not None:
        raise click.UsageError(f"{wanted.contradiction[0].upper()}{wanted.contradiction[1:]}.")
    default = LATEST if follows else EARLIEST
    return TailSpec(
        topic,
        start=default if start is None else _used(parse_start, start, now_ms),
        filter=wanted,
        follows=follows,
        reads_all_partitions=all_partitions,
        max_records=most,
        bytes_per_s=bytes_per_s or (POLITE_BYTES_PER_S if follows else None),
        isolation=Isolation(isolation),
    )


def _used(parse: Callable[..., T], *given: Any) -> T:
    try:
        return parse(*given)
    except ValueError as error:
        raise click.UsageError(f"{error}.") from None
