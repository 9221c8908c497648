"""The implementation of `ktui topic list`."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.partition_states import is_under_replicated
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.frozen import frozen
from ktui.tui.cli.cluster.status_json import ClassifiedPartition, partition_documents, unhealthy_partitions
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.saved_names import save_topics
from ktui.tui.cli.topics.json import list_document
from ktui.tui.cli.topics.snapshot import print_caveats, read_snapshot
from ktui.tui.cli.topics.text import list_lines, problem_lines

_CSV_COLUMNS: Final = (
    "name",
    "id",
    "internal",
    "partitions",
    "replication_factor",
    "min_isr",
    "size_bytes",
    "health",
)
_CSV_RATE_COLUMNS: Final = ("rates.messages_per_s", "rates.bytes_per_s", "rates.method")
_CSV_PARTITION_COLUMNS: Final = ("topic", "partition", "leader", "replicas", "isr", "min_isr", "class")


@frozen
class TopicListOptions:
    """The command-line options of `ktui topic list`."""

    under_replicated: bool = False
    unavailable: bool = False
    under_min_isr: bool = False
    at_min_isr: bool = False
    exclude_internal: bool = False
    as_json: bool = False
    rates_s: float | None = None
    """The number of seconds to measure rates for, or None to skip measuring."""
    as_csv: bool = False

    @property
    def is_about_partitions(self) -> bool:
        """Return whether an option asks for unhealthy partitions instead of topics."""
        return self.under_replicated or self.unavailable or self.under_min_isr or self.at_min_isr

    def wants(self, problem: ClassifiedPartition) -> bool:
        """Return whether an unhealthy partition matches the selected filters."""
        topic, row, partition_class = problem
        if self.exclude_internal and topic.belongs_to_kafka:
            return False
        return (
            (self.under_replicated and is_under_replicated(topic, row))
            or (self.unavailable and partition_class is PartitionClass.OFFLINE)
            or (self.under_min_isr and partition_class is PartitionClass.UNDER_MIN_ISR)
            or (self.at_min_isr and partition_class is PartitionClass.AT_MIN_ISR)
        )


async def list_topics(target: ConnectionConfig, question: TopicListOptions) -> int:
    """Print all topics, or the unhealthy partitions that the options select, and return the exit code."""
    lists_topics = not question.is_about_partitions
    async with open_cluster(
        target,
        with_log_dirs=lists_topics,
        with_settings=lists_topics,
        counts_hidden=lists_topics,
        scope=WHOLE_CLUSTER,
    ) as cluster:
        snapshot = await read_snapshot(cluster)
        save_topics(target, snapshot)
        rates = None
        if question.rates_s is not None:
            from ktui.adapters.rates.sampling.measure import measure_rates

            measured = await measure_rates(cluster.pool, snapshot, question.rates_s)
            rates = measured.topics
            snapshot = replace(snapshot, faults=_merge_failures(snapshot.faults, measured.faults))
    if question.is_about_partitions:
        _print_partitions(snapshot, question)
        return ExitCode.NO_CONNECTION if snapshot.is_partial else ExitCode.DONE  # The list may be incomplete.
    topics = [
        topic for topic in snapshot.topics if not (question.exclude_internal and topic.belongs_to_kafka)
    ]
    if question.as_json:
        print_json(list_document(snapshot, topics, rates))
        return ExitCode.DONE
    if question.as_csv:
        columns = (*_CSV_COLUMNS, *(() if rates is None else _CSV_RATE_COLUMNS))
        print_csv(columns, list_document(snapshot, topics, rates)["topics"])
    else:
        print_lines(list_lines(snapshot, topics, rates, is_coloured=supports_colour()))
    print_caveats(snapshot, snapshot.faults)
    return ExitCode.DONE


def _merge_failures(first: Iterable[ReadFailure], second: Iterable[ReadFailure]) -> tuple[ReadFailure, ...]:
    """Merge two lists of read failures, keeping one for each item and location."""
    return tuple({(fault.what, fault.where): fault for fault in (*second, *first)}.values())


def _print_partitions(snapshot: ClusterSnapshot, options: TopicListOptions) -> None:
    """Print the unhealthy partitions that match the options, worst first, as a table, CSV or JSON."""
    problems = [problem for problem in unhealthy_partitions(snapshot) if options.wants(problem)]
    if not options.as_json and not options.as_csv:
        if problems:
            print_lines(
                problem_lines(problems, Stalls.from_snapshot(snapshot), is_coloured=supports_colour())
            )
        print_caveats(snapshot, snapshot.faults)
        return
    names = {topic.name for topic, _, _ in problems}
    document = list_document(snapshot, (topic for topic in snapshot.topics if topic.name in names))
    document["problems"] = partition_documents(snapshot, problems)
    if options.as_csv:
        print_csv(_CSV_PARTITION_COLUMNS, document["problems"])
        print_caveats(snapshot, snapshot.faults)
    else:
        print_json(document)
