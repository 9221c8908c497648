"""The implementation of `ktui partition list`, which unpacks each partition only when it is printed."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import described_partitions, partition_state, states_of
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.topic_patterns import is_pattern, matches
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.tui.cli.cluster.partition_table import (
    PARTITION_COLUMNS,
    PartitionRow,
    format_broker_ids,
)
from ktui.tui.cli.cluster.status_json import Json
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report
from ktui.tui.cli.saved_names import save_topics
from ktui.tui.cli.topics.json import list_envelope
from ktui.tui.cli.topics.snapshot import frozen_notes, read_snapshot, state_gaps
from ktui.tui.text.sanitise import safe

_CSV_COLUMNS: Final = (
    "topic", "partition", "leader", "leader_epoch", "replicas", "isr", "offline_replicas", "min_isr", "state",
)  # fmt: skip


class PartitionFilter(NamedTuple):
    """The filters of the command. A partition must match one value of each filter that has any."""

    topics: Sequence[str] = ()
    """Names, or patterns with the wildcards * and ?."""
    brokers: frozenset[int] = frozenset()
    leaders: frozenset[int] = frozenset()
    states: frozenset[str] = frozenset()


async def list_partitions(
    target: ConnectionConfig, wanted: PartitionFilter, *, as_json: bool = False, as_csv: bool = False
) -> int:
    """Print the partitions that match, by topic and index, and return the exit code."""
    async with open_cluster(
        target, with_settings=True, counts_hidden=True, scope=WHOLE_CLUSTER, role=Role.STATUS
    ) as cluster:
        snapshot = await read_snapshot(cluster)
    save_topics(target, snapshot)
    topics = _select_topics(snapshot, wanted.topics)
    report = Report(
        rows=_select_rows(snapshot, topics, wanted),
        gaps=state_gaps(snapshot) if wanted.states else (),
        document=_document,
        envelope=lambda: list_envelope(snapshot, topics=None) | {"partitions": ROWS},
        csv_columns=_CSV_COLUMNS,
        columns=PARTITION_COLUMNS,
        widths=lambda: _widths(topics),
        if_empty="No partitions match." if snapshot.topics else "No topics found.",
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )
    code = print_report(report, as_json=as_json, as_csv=as_csv)
    errors = [*_missing_name_errors(snapshot, topics, wanted)]
    for message in errors:
        print_error(message)
    return code or (ExitCode.REFUSED if errors else ExitCode.DONE)


def _selects(word: str, topic: Topic) -> bool:
    """Return whether the word is the topic's exact name, or a pattern that matches it."""
    return matches(word, topic.name) if is_pattern(word) else word == topic.name


def _select_topics(snapshot: ClusterSnapshot, patterns: Collection[str]) -> list[Topic]:
    return [
        topic
        for topic in snapshot.topics
        if not patterns or any(_selects(pattern, topic) for pattern in patterns)
    ]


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


def _missing_name_errors(
    snapshot: ClusterSnapshot, topics: Sequence[Topic], wanted: PartitionFilter
) -> Iterator[str]:
    """Yield an error for each topic or broker that does not exist, so that a typo does not look like no partitions."""
    if missing := [each for each in wanted.topics if not any(_selects(each, one) for one in topics)]:
        from ktui.tui.cli.missing_names import missing_messages

        yield from missing_messages("Topic", missing, [topic.name for topic in snapshot.topics])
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


def _widths(topics: Sequence[Topic]) -> list[int]:
    """Return the widths of the columns without unpacking the partitions. The titles are wider than the numbers."""
    sets = {each for topic in topics for each in column(topic.table, Column.REPLICAS)}
    replicas = max(len(format_broker_ids(lookup_replicas(each))) for each in sets)
    known = {"TOPIC": max(len(safe(topic.name)) for topic in topics), "REPLICAS": replicas, "ISR": replicas}
    return [max(len(each.title), known.get(each.title, 0)) for each in PARTITION_COLUMNS]
