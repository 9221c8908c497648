"""The implementation of `ktui partition list`, which unpacks each partition only when it is printed."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import described_partitions, partition_state, states_of
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.live.oneshot import Need, open_cluster
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report, csv_only
from ktui.tui.cli.reports.report import Column as ReportColumn
from ktui.tui.cli.saved_names import save_topics
from ktui.tui.cli.selection import report_unmatched, select_topics
from ktui.tui.cli.status.json import Json
from ktui.tui.cli.status.partition_table import (
    ISR,
    LEADER,
    MIN_ISR,
    PARTITION,
    REPLICAS,
    STATE,
    TOPIC,
    PartitionRow,
    format_broker_ids,
)
from ktui.tui.cli.topics.json import list_envelope
from ktui.tui.cli.topics.snapshot import frozen_notes, state_gaps
from ktui.tui.text.formats import size
from ktui.tui.text.sanitise import safe
lazy from ktui.tui.cli.reports import sorting

_SIZE_FIELD: Final = "size_bytes"
_SIZE_WIDTH: Final = len("1023Mi")


class PartitionFilter(NamedTuple):
    """The filters of the command. A partition must match one value of each filter that has any."""

    topics: Sequence[str] = ()
    """Names, or patterns with the wildcards * and ?."""
    brokers: frozenset[int] = frozenset()
    leaders: frozenset[int] = frozenset()
    states: frozenset[str] = frozenset()


async def list_partitions(
    target: ConnectionConfig,
    wanted: PartitionFilter,
    *,
    with_sizes: bool = False,
    sort: str | None = None,
    as_json: bool = False,
    as_csv: bool = False,
) -> int:
    """Print the partitions that match, by topic and index unless `sort` names a column, and return the exit code."""
    order = None
    if sort is not None:
        order = sorting.parse_sort_order(sort, _columns((), lambda row: None))
        with_sizes |= order.field == _SIZE_FIELD
    async with open_cluster(
        target,
        with_log_dirs=with_sizes,
        with_settings=True,
        counts_hidden=True,
        scope=WHOLE_CLUSTER,
        role=Role.STATUS,
    ) as cluster:
        snapshot = await cluster.snapshot(needs=Need.PARTITION_STATES)
    save_topics(target, snapshot)
    topics, errors = select_topics(snapshot, wanted.topics)
    size_of = partial(_replica_size, snapshot, wanted.brokers) if with_sizes else None
    report = Report(
        rows=_select_rows(snapshot, topics, wanted),
        gaps=state_gaps(snapshot) if wanted.states else (),
        document=_document if size_of is None else lambda row: _document(row) | {_SIZE_FIELD: size_of(row)},
        envelope=lambda: list_envelope(snapshot, topics=None) | {"partitions": ROWS},
        columns=_columns(topics, size_of),
        can_stream=True,
        if_empty="No partitions match." if snapshot.topics else "No topics found.",
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )
    if order is not None:
        report = sorting.sorted_report(report, order)
    code = print_report(report, as_json=as_json, as_csv=as_csv)
    return report_unmatched([*errors, *_missing_broker_errors(snapshot, wanted)], code)


def _columns(
    topics: Sequence[Topic], size_of: Callable[[PartitionRow], int | None] | None
) -> list[ReportColumn[PartitionRow]]:
    """Return the columns, with the size if `size_of` is given. The other numbers are narrower than their titles."""
    replicas_width = cache(partial(_replicas_width, topics))
    columns = [
        replace(TOPIC, width=lambda: max(len(safe(topic.name)) for topic in topics)),
        PARTITION,
        replace(LEADER, drop_order=4),
        *csv_only("leader_epoch"),
        replace(REPLICAS, drop_order=2, width=replicas_width),
        replace(ISR, drop_order=3, width=replicas_width),
        *csv_only("offline_replicas"),
        replace(MIN_ISR, drop_order=1),
        STATE,
    ]
    if size_of is not None:
        columns.append(
            ReportColumn(
                "SIZE",
                _SIZE_FIELD,
                lambda row: size(size_of(row)),
                is_right=True,
                width=lambda: _SIZE_WIDTH,
                is_greatest_first=True,
            )
        )
    return columns


def _replica_size(snapshot: ClusterSnapshot, brokers: Collection[int], listed: PartitionRow) -> int | None:
    """Return the size of the leader's replica or, if the list is for one broker, of that broker's."""
    topic, row, _ = listed
    broker = next(iter(brokers)) if len(brokers) == 1 else row.leader
    return snapshot.sizes.of_replica(broker, topic.name, row.index)


def _select_rows(
    snapshot: ClusterSnapshot, topics: Iterable[Topic], wanted: PartitionFilter
) -> Iterator[PartitionRow]:
    stalls = Stalls.from_snapshot(snapshot)
    for topic in topics:
        for row in described_partitions(topic, snapshot):
            if wanted.brokers and wanted.brokers.isdisjoint(row.replicas):
                continue
            if wanted.leaders and row.leader not in wanted.leaders:
                continue
            if not wanted.states or not wanted.states.isdisjoint(states_of(topic, row, stalls)):
                yield topic, row, partition_state(topic, row, stalls)


def _missing_broker_errors(snapshot: ClusterSnapshot, wanted: PartitionFilter) -> Iterator[str]:
    """Yield an error for each broker that does not exist, so that a typo does not look like no partitions."""
    for broker in sorted(wanted.brokers | wanted.leaders):
        if snapshot.broker(broker) is None:
            yield f"Broker {broker} is not registered, and has no replicas."


def _document(listed: PartitionRow) -> Json:
    topic, row, state = listed
    return {
        "topic": topic.name,
        "partition": row.index,
        "leader": row.leader if row.leader >= 0 else None,
        "leader_epoch": row.leader_epoch if row.leader_epoch >= 0 else None,
        "replicas": row.replicas or None,
        "isr": row.isr if row.replicas and row.is_loaded else None,
        "offline_replicas": row.offline if row.is_loaded else None,
        "min_isr": topic.settings.min_isr,
        "state": str(state),
    }


def _replicas_width(topics: Sequence[Topic]) -> int:
    """Return the width of the longest list of replicas, without unpacking the partitions."""
    sets = {each for topic in topics for each in column(topic.table, Column.REPLICAS)}
    return max(len(format_broker_ids(lookup_replicas(each))) for each in sets)
