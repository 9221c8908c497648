"""The text output of `ktui topic list` and `describe`: aligned tables without control characters."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from ktui.adapters.client.requests.topic_settings import settings_from_configs
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import described_partitions, summarize_topic
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.adapters.rates.keys import BytesRate, MeasuredRate, RateMethod
from ktui.tui.cells.byte_rates import bytes_cell
from ktui.tui.cli.cluster.partition_table import format_broker_ids, format_leader, state_rank
from ktui.tui.cli.reports.report import Column
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN, number, rate, size, size_with_unit, topic_id
from ktui.tui.text.partition_states import partition_state_text, topic_health_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topic.deletion_status import describe_deletion
from ktui.widgets.text.cells import TextRun, Tone, plain

if TYPE_CHECKING:
    from ktui.adapters.polling.topic_details import TopicDetails

_PARTITION_TITLES = (
    "PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "OFFLINE", "ELIGIBLE", "EARLIEST", "LATEST", "STATE",
)  # fmt: skip


def list_columns(snapshot: ClusterSnapshot, rates: Mapping[str, MeasuredRate] | None) -> list[Column[Topic]]:
    """Return the columns of the topic list, including rates if they were measured."""
    stalls = Stalls.from_snapshot(snapshot)
    sizes = snapshot.sizes.by_topic
    return [
        Column("TOPIC", "name", lambda topic: safe(topic.name)),
        Column(
            "PARTITIONS",
            "partitions",
            lambda topic: str(topic.partition_count),
            is_right=True,
            drop_order=4,
            is_greatest_first=True,
        ),
        Column(
            "RF",
            "replication_factor",
            lambda topic: str(topic.replica_counts or UNKNOWN),
            is_right=True,
            drop_order=2,
        ),
        Column(
            "MIN ISR", "min_isr", lambda topic: number(topic.settings.min_isr), is_right=True, drop_order=1
        ),
        Column(
            "SIZE",
            "size_bytes",
            lambda topic: size(sizes.get(topic.name)),
            is_right=True,
            drop_order=5,
            is_greatest_first=True,
        ),
        *(() if rates is None else _rate_columns(rates)),
        Column(
            "HEALTH",
            "health",
            lambda topic: _health_label(topic, snapshot, stalls),
            sort_key=lambda topic: state_rank(summarize_topic(topic, stalls).state),
        ),
    ]


def _rate_columns(rates: Mapping[str, MeasuredRate]) -> list[Column[Topic]]:
    """Return the message rate and the byte rate, each of which is unknown if it was not measured."""

    def messages_text(topic: Topic) -> str:
        measured = rates.get(topic.name)
        return UNKNOWN if measured is None else rate(measured.messages_per_s)

    def bytes_text(topic: Topic) -> str:
        if (measured := rates.get(topic.name)) is None:
            return UNKNOWN
        amount = measured.bytes_per_s
        # One measurement does not say whether a log shrank meanwhile, so it is always marked as an estimate.
        method = RateMethod.RECORD_SIZE
        return plain(bytes_cell(None if amount is None else BytesRate(amount, method)))

    return [
        Column("MSG/S", "rates.messages_per_s", messages_text, is_right=True, is_greatest_first=True),
        Column(
            "BYTES/S", "rates.bytes_per_s", bytes_text, is_right=True, drop_order=3, is_greatest_first=True
        ),
    ]


def describe_lines(
    snapshot: ClusterSnapshot, topic: Topic, details: TopicDetails, *, is_coloured: bool
) -> Iterator[str]:
    """Yield a topic's summary line, partition table and config overrides."""
    stalls = Stalls.from_snapshot(snapshot)
    size_text = size_with_unit(snapshot.sizes.by_topic.get(topic.name))
    is_tiered = settings_from_configs(details.configs or ()).is_tiered
    internal = "  internal" if topic.belongs_to_kafka else ""
    yield (
        f"{safe(topic.name)}  id {topic_id(topic.id)}{internal}  {counted(topic.partition_count, 'partition')}"
        f"  RF {topic.replica_counts or UNKNOWN}  min ISR {number(topic.settings.min_isr)}"
        f"  {'local size' if is_tiered else 'size'} {size_text}  {_health_label(topic, snapshot, stalls).text}"
    )
    described = [
        (row, partition_state_text(topic, row, stalls)) for row in described_partitions(topic, snapshot)
    ]
    rows = [_partition_row(row, details, state.text) for row, state in described]
    tones = [state.tone for _, state in described]
    right = ("PARTITION", "LEADER", "EPOCH", "EARLIEST", "LATEST")
    yield from table_lines(
        _PARTITION_TITLES,
        rows,
        right=right,
        tones=tones,
        is_coloured=is_coloured,
        essential=("ISR",),
        indent="  ",
    )
    yield from _config_lines(details)


def _partition_row(row: Partition, details: TopicDetails, state: str) -> tuple[str, ...]:
    """Return the table cells of a partition: its leader, replicas, offsets and health."""
    eligible = None if details.eligible_leaders is None else details.eligible_leaders.get(row.index)
    return (
        str(row.index),
        format_leader(row),
        number(row.leader_epoch if row.leader_epoch >= 0 else None),
        format_broker_ids(row.replicas),
        format_broker_ids(row.isr),
        UNKNOWN if row.offline is None else format_broker_ids(row.offline),
        UNKNOWN if eligible is None else format_broker_ids(eligible),
        number(details.earliest.get(row.index)),
        number(details.latest.get(row.index)),
        state,
    )


def _config_lines(details: TopicDetails) -> Iterator[str]:
    """Yield a line for each config override, then a count of the inherited configs."""
    if details.configs is None:
        return
    for value in details.overrides:
        yield f"  {safe(value.name)}={'(hidden)' if value.is_sensitive else safe(value.value or '')}"
    others = len(details.configs) - len(details.overrides)
    yield f"  {counted(others, 'other config')} inherited from the brokers or defaults (use --json to list all)"


def _health_label(topic: Topic, snapshot: ClusterSnapshot, stalls: Stalls | None) -> TextRun:
    """Return a topic's health as styled text, or its deletion status if it is being deleted."""
    return (
        TextRun(describe_deletion(topic, snapshot), Tone.WARN)
        if topic.is_deleting
        else topic_health_text(topic, stalls, has_more_brokers=len(snapshot.brokers) > 1)
    )
