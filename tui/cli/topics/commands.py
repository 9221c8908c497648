"""The `ktui topic` commands, whose options mirror those of kafka-topics."""

import time
from collections.abc import Awaitable, Mapping
from dataclasses import replace
from typing import Any, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.tui.cli.changes.change_command import CONFIRMED, ChangeCommand, match_option, validate_only_option
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.option_values import input_file
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.param_types import Bytes, Seconds
from ktui.tui.cli.reports.gaps import allow_incomplete_option
from ktui.tui.cli.reports.sort_option import sort_option
from ktui.tui.cli.two_clusters import resolve_clusters, resolve_target, source_and_target_options
lazy from ktui.adapters.changes.operation import Operation
lazy from ktui.adapters.changes.topic_checks import TopicMissingError
lazy from ktui.adapters.records.decoding.schemas import validate_registry_url
lazy from ktui.tui.cli.topics import describing, diff, keys, producers, reading, review, traffic
lazy from ktui.tui.cli.topics.backup import run_backup_command, run_restore_command
lazy from ktui.tui.cli.topics.changing import run_delete_command
lazy from ktui.tui.cli.topics.creating import run_create_command
lazy from ktui.tui.cli.topics.export import export_definitions
lazy from ktui.tui.cli.topics.file_diff import diff_files, read_source_files
lazy from ktui.tui.cli.topics.record_deletion import changes_from_file, delete_listed_records

_MAX_IDLE_S: Final = 3_650 * 86_400
_if_exists_option = click.option(
    "--if-exists", is_flag=True, help="Skip a topic that does not exist instead of failing."
)


@click.group(cls=CommandGroup)
def topic() -> None:
    """List, describe, create, alter and delete topics."""


@topic.command("list")
@click.argument("patterns", metavar="[PATTERN]...", nargs=-1)
@click.option(
    "--under-replicated-partitions",
    "under_replicated",
    is_flag=True,
    help="List under-replicated partitions (ISR < replication factor).",
)
@click.option(
    "--unavailable-partitions", "unavailable", is_flag=True, help="List offline partitions (no leader)."
)
@click.option(
    "--under-min-isr-partitions",
    "under_min_isr",
    is_flag=True,
    help="List partitions under min ISR (ISR < min ISR).",
)
@click.option(
    "--at-min-isr-partitions",
    "at_min_isr",
    is_flag=True,
    help="List partitions at min ISR (ISR = min ISR < replicas).",
)
@click.option("--exclude-internal", is_flag=True, help="Exclude Kafka's internal topics.")
@click.option(
    "--rates",
    "rates_s",
    type=Seconds(min=0.1, max=86_400),
    metavar="DURATION",
    help="Measure messages and bytes per second for this long, e.g. 10s.",
)
@click.option("--by-prefix", is_flag=True, help="Sum the topics of each prefix, such as a team's.")
@sort_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_topics(target: ConnectionConfig, **given: Any) -> None:
    """List topics, or partitions with replication problems.

    A PATTERN selects topics by name, and can contain the wildcards * and ?.
    """
    require_address(target)
    options = reading.TopicListOptions(**given)
    if options.rates_s is not None and options.is_about_partitions:
        raise click.UsageError(
            "--rates applies to topics and cannot be combined with options that list partitions."
        )
    if options.by_prefix and options.is_about_partitions:
        raise click.UsageError(
            "--by-prefix sums topics and cannot be combined with options that list partitions."
        )
    run_command(lambda: reading.list_topics(target, options))


@topic.command("describe")
@click.argument("topics", metavar="TOPIC...", nargs=-1, required=True)
@_if_exists_option
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def describe_topics(
    target: ConnectionConfig, topics: tuple[str, ...], *, if_exists: bool, as_json: bool
) -> None:
    """Show a topic's partitions, replicas, ISR, offsets and configs.

    A TOPIC can contain the wildcards * and ?.
    """
    require_address(target)
    run_command(lambda: describing.describe_topics(target, topics, as_json=as_json, if_exists=if_exists))


@topic.command("producers")
@click.argument("name", metavar="TOPIC")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_producers(target: ConnectionConfig, name: str, *, as_json: bool, as_csv: bool) -> None:
    """List a topic's producers and their open transactions.

    Brokers track only idempotent producers, so other producers are not listed.
    """
    require_address(target)
    run_command(lambda: producers.list_producers(target, name, as_json=as_json, as_csv=as_csv))


@topic.command("keys")
@click.argument("name", metavar="TOPIC")
@click.option(
    "--top",
    type=click.IntRange(1, 1_000),
    default=10,
    show_default=True,
    metavar="N",
    help="Show the N most frequent keys.",
)
@click.option(
    "--sample",
    "records",
    type=click.IntRange(1, 1_000_000),
    default=50_000,
    show_default=True,
    metavar="N",
    help="Read at most N records.",
)
@click.option(
    "--schema-registry",
    metavar="URL",
    envvar="KTUI_SCHEMA_REGISTRY",
    help="Decode keys with this Schema Registry (Confluent-compatible).  [default: from the profile]",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def show_keys(target: ConnectionConfig, name: str, *, schema_registry: str | None, **given: Any) -> None:
    """Show a topic's hot keys, skew, record sizes and tombstones.

    Reads a sample of the last hour's committed records, or of a longer period if there are too few. The sample
    ends early after 64 MiB, or after four times --timeout.
    """
    require_address(target)
    if schema_registry:
        target = replace(target, schema_registry=validate_registry_url(schema_registry))
    run_command(lambda: keys.show_keys(target, name, **given))


@topic.command("traffic")
@click.argument("names", metavar="TOPIC...", nargs=-1, required=True)
@click.option(
    "--since",
    default="1h",
    show_default=True,
    metavar="TIME",
    help="Start this long ago, or at this time (UTC unless it names a zone).",
)
@click.option(
    "--step",
    "step_s",
    type=Seconds(min=1, max=_MAX_IDLE_S),
    metavar="TIME",
    help="Count messages in steps of this length.  [default: a round length that gives up to 100 steps]",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def show_traffic(
    target: ConnectionConfig, names: tuple[str, ...], *, since: str, step_s: float | None, **given: Any
) -> None:
    """Show the past throughput of topics.

    Counts offsets by record timestamp, so the result includes transaction markers and follows the producers' clocks.
    Steps start at multiples of their length since the epoch. The limit is 20,000 steps. A TOPIC can contain the
    wildcards * and ?.
    """
    since_ms, step_ms = traffic.parse_period(since, step_s, round(time.time() * 1000))
    require_address(target)
    run_command(lambda: traffic.show_traffic(target, names, since_ms, step_ms, **given))


@topic.command("review")
@click.argument("patterns", metavar="[PATTERN]...", nargs=-1)
@click.option(
    "--idle",
    "idle_s",
    type=Seconds(min=1, max=_MAX_IDLE_S),
    default="30d",
    show_default=True,
    metavar="TIME",
    help="Report a topic as idle if it has received no record for this long.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def review_topics(target: ConnectionConfig, **given: Any) -> None:
    """Find unused topics, topics that do not shrink, and skewed partitions.

    Findings are listed largest first, each with its evidence and a fix. Nothing is changed. A PATTERN selects
    topics by name, and can contain the wildcards * and ?.

    Exits 0 even if there are findings, and 2 if a failure may have hidden some.
    """
    require_address(target)
    run_command(lambda: review.review_topics(target, **given))


@topic.command("diff")
@click.argument("patterns", metavar="[PATTERN]...", nargs=-1)
@source_and_target_options("The first cluster.", "The second cluster.")
@click.option(
    "--source-file",
    "files",
    metavar="PATH",
    multiple=True,
    type=click.Path(readable=False),
    help="Compare with the Strimzi KafkaTopic resources in this file or directory, or - for stdin "
    "(repeatable).",
)
@click.option(
    "--strimzi-cluster",
    metavar="NAME",
    help="With --source-file, compare only the resources whose label strimzi.io/cluster has this value.",
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def diff_topics(
    target: ConnectionConfig,
    *,
    patterns: tuple[str, ...],
    files: tuple[str, ...],
    strimzi_cluster: str | None,
    as_json: bool,
    **profiles: str | None,
) -> None:
    """Compare the topics of two clusters, or of files and a cluster.

    Compares existence, partitions, replication factor and effective configs, except for throttles. A PATTERN selects
    topics by name, and can contain the wildcards * and ?. The connection options can replace either --source or
    --target.

    With --source-file, compares only the topics that the files name, unless you give a PATTERN, and prints the
    commands that correct the differences. Nothing is changed.

    Exits 1 if the topics differ, 2 if some could not be checked, and otherwise 0.
    """
    if files:
        cluster = resolve_target(target, **profiles)
        declared = read_source_files(files, strimzi_cluster, cluster, patterns)
        run_command(lambda: diff_files(declared, cluster, patterns, as_json=as_json))
        return
    if strimzi_cluster is not None:
        raise click.UsageError("--strimzi-cluster requires --source-file.")

    first, second = resolve_clusters(target, **profiles)
    if first is None:
        raise click.UsageError("no source cluster specified. Use --source PROFILE.")
    run_command(lambda: diff.diff_topics(first, second, patterns, as_json=as_json))


@topic.command("export")
@click.argument("patterns", metavar="[PATTERN]...", nargs=-1)
@click.option(
    "--strimzi-cluster",
    metavar="NAME",
    help="Add the label strimzi.io/cluster, which makes that cluster's operator manage the topics.",
)
@allow_incomplete_option
@connection_options
def export_topics(
    target: ConnectionConfig, *, patterns: tuple[str, ...], strimzi_cluster: str | None
) -> None:
    """Print topic definitions as Strimzi KafkaTopic resources.

    Each has the partitions, the replication factor and the config overrides, except for throttles. A PATTERN selects
    topics by name, and can contain the wildcards * and ?. To save records, use `ktui topic backup`.
    """
    require_address(target)
    run_command(lambda: export_definitions(target, patterns, strimzi_cluster))


@topic.command("backup")
@click.argument("name", metavar="TOPIC")
@click.argument("file", metavar="FILE", type=click.Path(readable=False))
@click.option(
    "--from", "start", metavar="TIME", help="Omit the records before this time, e.g. 2h or 2026-01-31."
)
@click.option(
    "--max-bytes-per-second",
    "bytes_per_s",
    type=Bytes(min=1),
    metavar="SIZE",
    help="Limit the total read rate across all brokers.  [default: unlimited]",
)
@click.option("--skip-space-check", is_flag=True, help="Continue even if the disk seems too small.")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def back_up_topic(target: ConnectionConfig, **given: Any) -> None:
    """Save a topic's records, configs and group offsets to a new file.

    Nothing in the cluster is changed. Exits 2 if records or groups may be missing from the file, for example
    because an open transaction held back other records for longer than --timeout, or if the request for the
    configs fails. Without DescribeConfigs, the file has no configs, and the command exits 0 with a note.
    """
    run_backup_command(require_address(target), given)


topic.add_command(
    ChangeCommand(
        "restore",
        "restore-topic",
        """Restore a topic and its group offsets from a backup.

        Verifies the whole file and shows the plan. The topic must be new or empty. Exits 2 if the file is damaged,
        and 3 if the restore would be refused.
        """,
        runs=lambda: run_restore_command,
        besides=(
            click.Option(
                ["--execute", "executes"],
                is_flag=True,
                help="Restore the topic instead of only showing the plan.",
            ),
            click.Option(
                ["--confirm", CONFIRMED],
                metavar="TOPIC",
                help="Accept schema IDs that the target's registry may lack, without a prompt.",
            ),
            click.Option(["--json", "as_json"], is_flag=True, help="Print the plan or the result as JSON."),
        ),
    )
)


class _ConditionalCommand(ChangeCommand):
    """A topic change that has `--if-exists`, and succeeds with it if the topic is missing."""

    async def finish(self, applying: Awaitable[int], given: Mapping[str, Any]) -> int:
        try:
            return await applying
        except TopicMissingError as error:
            if given.get("if_exists"):
                raise NothingToDoError(str(error)) from error
            raise


class _CreateCommand(ChangeCommand):
    """`topic create`, which makes one change for each name."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        del operation
        require_address(target)
        run_create_command(target, given)


def _refuse_counts(_: click.Context, __: click.Parameter, names: tuple[str, ...]) -> tuple[str, ...]:
    if number := next(filter(str.isdecimal, names if names[1:] else ()), None):
        raise click.UsageError(f"{number} would become a topic. Did you mean --partitions {number}?")
    return names


create_topic = _CreateCommand(
    "create",
    "create-topic",
    """Create topics.

    All of them get the same settings. Waits until every partition has a leader.
    """,
    in_place_of={
        "name": [
            click.Argument(["names"], metavar="TOPIC...", nargs=-1, required=True, callback=_refuse_counts)
        ]
    },
    besides=(
        validate_only_option(),
        click.Option(
            ["--if-not-exists"],
            is_flag=True,
            help="Skip a topic that already exists, and note how its partitions or configs differ.",
        ),
        click.Option(
            ["--confirm", CONFIRMED],
            multiple=True,
            metavar="NAME",
            help="Confirm a risky config without a prompt, by repeating the topic name (once per topic).",
        ),
    ),
)
topic.add_command(create_topic)
delete_topics = ChangeCommand(
    "delete",
    "delete-topics",
    """Delete topics.

    Confirm each topic by typing its name or passing it to --confirm. Topics are deleted by ID if the cluster
    supports topic IDs.

    With --match, ktui lists the topics that match now, and one phrase confirms them all, such as 'delete 60 topics'.
    """,
    runs=lambda: run_delete_command,
    in_place_of={"topics": (click.Argument(["topics"], metavar="[TOPIC]...", nargs=-1),)},
    besides=(
        match_option("Delete"),
        click.Option(
            ["--confirm", CONFIRMED],
            multiple=True,
            metavar="NAME",
            help="Confirm without a prompt by repeating the topic name (once per topic), or the phrase for --match.",
        ),
        click.Option(
            ["--backup"],
            metavar="DIR",
            help="Back up each topic into this directory first, and delete it only if its backup is complete.",
        ),
        click.Option(
            ["--assume-compacted"],
            is_flag=True,
            help="With --backup, accept offsets without records, because the topic was once compacted.",
        ),
        click.Option(
            ["--ignore-disputed-metadata"],
            is_flag=True,
            help="Delete even if the brokers disagree about a topic, which may then have more records than shown.",
        ),
        click.Option(
            ["--ignore-tiered-storage"],
            is_flag=True,
            help="Allow deleting __remote_log_metadata, which every tiered topic needs.",
        ),
    ),
)
topic.add_command(_if_exists_option(delete_topics))
alter_topic = _ConditionalCommand(
    "alter",
    "add-partitions",
    "Increase a topic's partition count.\n\n    Adding partitions cannot be undone, and changes which "
    "partition each key is written to.\n    ",
)
topic.add_command(_if_exists_option(alter_topic))


class _DeleteRecordsCommand(ChangeCommand):
    """The `topic delete-records` command, which takes one topic and cutoff, or a file with any number of them."""

    def run(self, operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]) -> None:
        if given["file"] is None:
            super().run(operation, target, {**given, CONFIRMED: next(reversed(given[CONFIRMED]), None)})
            return

        require_address(target)
        changes = changes_from_file(given)
        run_command(lambda: delete_listed_records(target, changes, given[CONFIRMED]))


delete_records = _DeleteRecordsCommand(
    "delete-records",
    "delete-records",
    """Delete the records before an offset or a time.

    This cannot be undone.
    """,
    in_place_of={"topic": (click.Argument(["topic"], metavar="[TOPIC]", required=False),)},
    besides=(
        click.Option(
            ["--offset-json-file", "file"],
            metavar="FILE",
            callback=input_file,
            help="Delete the records before the offsets in a file in the kafka-delete-records format. "
            "TOPIC then selects one of its topics.",
        ),
        click.Option(
            ["--confirm", CONFIRMED],
            multiple=True,
            metavar="NAME",
            help="Confirm without a prompt by repeating the topic name (once per topic).",
        ),
    ),
)
topic.add_command(delete_records)
