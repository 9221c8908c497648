"""The implementation of `ktui topic list`."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.partition_states import is_under_replicated
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.live.oneshot import Need, open_cluster
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.frozen import frozen
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Json, Report
from ktui.tui.cli.saved_names import save_topics
from ktui.tui.cli.selection import report_unmatched, select_topics
from ktui.tui.cli.status.json import (
    ClassifiedPartition,
    unhealthy_partition_document,
    unhealthy_partitions,
)
from ktui.tui.cli.status.partition_table import UNHEALTHY_COLUMNS, PartitionRow, partition_rows
from ktui.tui.cli.topics.columns import list_columns
from ktui.tui.cli.topics.json import Rates, list_envelope, topic_document
from ktui.tui.cli.topics.snapshot import frozen_notes, state_gaps
lazy from ktui.adapters.rates.sampling.measure import measure_rates
lazy from ktui.tui.cli.reports.sorting import parse_sort_order, sorted_report
lazy from ktui.tui.cli.topics.prefixes import prefix_columns, prefixes_report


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
    patterns: tuple[str, ...] = ()
    sort: str | None = None
    by_prefix: bool = False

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
    """Print the topics or unhealthy partitions that the options select, and return the exit code."""
    lists_topics = not question.is_about_partitions
    sort = _sorter(question)
    async with open_cluster(
        target,
        with_log_dirs=lists_topics,
        with_settings=lists_topics,
        counts_hidden=lists_topics,
        scope=WHOLE_CLUSTER,
    ) as cluster:
        snapshot = await cluster.snapshot(needs=Need.PARTITION_STATES)
        save_topics(target, snapshot)
        topics, errors = select_topics(snapshot, question.patterns)
        if question.patterns:
            snapshot = replace(snapshot, topics=TopicMap.of(topics))
        rates: Rates | None = None if question.rates_s is None else {}
        if question.rates_s is not None and topics:
            measured = await measure_rates(cluster.pool, snapshot, question.rates_s)
            rates = measured.topics
            snapshot = replace(snapshot, faults=_merge_failures(snapshot.faults, measured.faults))
    report = _report(snapshot, question, rates)
    if errors:
        report = replace(report, if_empty="")
    return report_unmatched(
        errors, print_report(sort(report), as_json=question.as_json, as_csv=question.as_csv)
    )


def _report(snapshot: ClusterSnapshot, options: TopicListOptions, rates: Rates | None) -> Report[Any]:
    if options.by_prefix:
        return prefixes_report(snapshot, rates, excludes_internal=options.exclude_internal)
    if options.is_about_partitions:
        return _partitions_report(snapshot, options)
    return _topics_report(snapshot, options, rates)


def _sorter(options: TopicListOptions) -> Callable[[Report[Any]], Report[Any]]:
    """Return the function that applies `--sort`. Raises ConfigError for an unknown column, before anything is read."""
    if options.sort is None:
        return lambda report: report

    if options.is_about_partitions:
        return partial(sorted_report, order=parse_sort_order(options.sort, UNHEALTHY_COLUMNS))
    has_rates = options.rates_s is not None
    columns: Sequence[Column[Any]] = (
        prefix_columns(has_rates=has_rates)
        if options.by_prefix
        else list_columns(ClusterSnapshot(), {} if has_rates else None)
    )
    hint = "" if has_rates else "To sort by a rate, add --rates."
    return partial(sorted_report, order=parse_sort_order(options.sort, columns, hint))


def _merge_failures(first: Iterable[ReadFailure], second: Iterable[ReadFailure]) -> tuple[ReadFailure, ...]:
    """Merge two lists of read failures, keeping one for each item and location."""
    return tuple({(fault.what, fault.where): fault for fault in (*second, *first)}.values())


def _topics_report(
    snapshot: ClusterSnapshot, options: TopicListOptions, rates: Rates | None
) -> Report[Topic]:
    return Report(
        rows=(
            topic for topic in snapshot.topics if not (options.exclude_internal and topic.belongs_to_kafka)
        ),
        gaps=(),  # One response lists all topics. Any other failure leaves a cell unknown.
        document=partial(topic_document, snapshot, Stalls.from_snapshot(snapshot), rates),
        envelope=lambda: list_envelope(snapshot, topics=ROWS),
        columns=list_columns(snapshot, rates),
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )


def _partitions_report(snapshot: ClusterSnapshot, options: TopicListOptions) -> Report[PartitionRow]:
    """Return the unhealthy partitions that match the options, worst first."""
    stalls = Stalls.from_snapshot(snapshot)
    rows = partition_rows(filter(options.wants, unhealthy_partitions(snapshot)), stalls)

    def envelope() -> Json:
        names = {topic.name for topic, _, _ in rows}
        topics = [
            topic_document(snapshot, stalls, None, each) for each in snapshot.topics if each.name in names
        ]
        return list_envelope(snapshot, topics=topics) | {"problems": ROWS}

    def document(row: PartitionRow) -> Json:
        topic, partition, _ = row
        return unhealthy_partition_document(snapshot, stalls, topic, partition, topic.class_of(partition))

    return Report(
        rows=rows,
        gaps=state_gaps(snapshot),
        document=document,
        envelope=envelope,
        columns=UNHEALTHY_COLUMNS,
        if_empty="",
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )
