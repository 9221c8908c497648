"""The report of `ktui topic list --by-prefix`."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import TopicSummary
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.rates.keys import MeasuredRate
from ktui.adapters.topics.prefixes.totals import (
    STATES_WORST_FIRST,
    TopicGroup,
    group_topics,
    sum_known,
    total_size,
)
from ktui.lower_bound import LowerBound
from ktui.tui.cli.reports.gaps import failed_reads
from ktui.tui.cli.reports.report import ROWS, Column, Json, Place, Report, csv_only
from ktui.tui.cli.topics.json import Rates, list_envelope
from ktui.tui.cli.topics.snapshot import frozen_notes
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.formats import rate
from ktui.tui.text.partition_states import summary_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.totals import total_size_text


class PrefixRow(NamedTuple):
    """A group of topics with its totals."""

    group: TopicGroup
    health: TopicSummary
    size: float | None
    messages_per_s: float | None
    bytes_per_s: float | None


def prefix_columns(*, has_rates: bool) -> list[Column[PrefixRow]]:
    def amount(title: str, field: str, text: Callable[[PrefixRow], str]) -> Column[PrefixRow]:
        return Column(title, field, text, is_right=True, is_greatest_first=True)

    rates = (
        amount("MSG/S", "rates.messages_per_s", lambda row: rate(row.messages_per_s)),
        amount("BYTES/S", "rates.bytes_per_s", lambda row: total_size_text(row.bytes_per_s)),
        *csv_only("rates.is_lower_bound"),
    )
    return [
        Column("PREFIX", "prefix", lambda row: safe(row.group.label)),
        amount("TOPICS", "topics", lambda row: str(len(row.group.topics))),
        amount("PARTITIONS", "partitions", lambda row: str(row.group.partitions)),
        Column(
            "HEALTH",
            "state",
            lambda row: summary_text(row.health),
            place=Place.LAST,
            is_greatest_first=True,
            sort_key=lambda row: (-STATES_WORST_FIRST.index(row.health.state), row.health.partitions),
        ),
        amount("SIZE", "size_bytes", lambda row: total_size_text(row.size)),
        *csv_only("size_is_lower_bound"),
        *(rates if has_rates else ()),
    ]


def prefixes_report(
    snapshot: ClusterSnapshot, rates: Rates | None, *, excludes_internal: bool
) -> Report[PrefixRow]:
    """Return the totals by prefix. Internal topics have a row each, and do not affect how the others are grouped."""
    stalls = Stalls.from_snapshot(snapshot)
    ordinary = TopicMap.of(topic for topic in snapshot.topics if not topic.belongs_to_kafka)
    internal = [] if excludes_internal else [topic for topic in snapshot.topics if topic.belongs_to_kafka]
    groups = [
        *(TopicGroup(topic.name, (topic,), is_prefix=False) for topic in internal),
        *run_steps_sync(group_topics(ordinary)),
    ]

    def row_of(group: TopicGroup) -> PrefixRow:
        measured: Sequence[MeasuredRate | None] = (
            [rates.get(name) for name in group.names] if rates else (None,)
        )
        return PrefixRow(
            group,
            group.health(stalls),
            total_size(group.names, snapshot.sizes.by_topic),
            sum_known(None if each is None else each.messages_per_s for each in measured),
            sum_known(None if each is None else each.bytes_per_s for each in measured),
        )

    def document(row: PrefixRow) -> Json:
        return _document(row, has_rates=rates is not None)

    rows = list(map(row_of, groups))
    is_low = any(isinstance(total, LowerBound) for row in rows for total in (row.size, row.messages_per_s))
    return Report(
        rows=rows,
        gaps=failed_reads(snapshot.faults) if is_low else (),
        document=document,
        envelope=lambda: list_envelope(snapshot, topics=None) | {"prefixes": ROWS},
        columns=prefix_columns(has_rates=rates is not None),
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )


def _document(row: PrefixRow, *, has_rates: bool) -> Json:
    rates = {
        "messages_per_s": None if row.messages_per_s is None else float(row.messages_per_s),
        "bytes_per_s": None if row.bytes_per_s is None else float(row.bytes_per_s),
        "is_lower_bound": LowerBound in (type(row.messages_per_s), type(row.bytes_per_s)),
    }
    return {
        "prefix": row.group.label,
        "topics": len(row.group.topics),
        "partitions": row.group.partitions,
        "state": str(row.health.state),
        "size_bytes": None if row.size is None else round(row.size),
        "size_is_lower_bound": isinstance(row.size, LowerBound),
        "rates": rates if has_rates else None,
    }
