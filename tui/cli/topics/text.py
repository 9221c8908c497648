"""The text output of `ktui topic describe`: an aligned table without control characters."""

from collections.abc import Iterator

from ktui.adapters.client.requests.topic_settings import settings_from_configs
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import described_partitions
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.tui.cli.status.partition_table import format_broker_ids, format_leader
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.topics.columns import health_label
from ktui.tui.text.formats import UNKNOWN, number, size_with_unit, topic_id
from ktui.tui.text.partition_states import partition_state_text
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.polling.topic_details import TopicDetails

_PARTITION_TITLES = (
    "PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "OFFLINE", "ELIGIBLE", "EARLIEST", "LATEST", "STATE",
)  # fmt: skip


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
        f"  {'local size' if is_tiered else 'size'} {size_text}  {health_label(topic, snapshot, stalls).text}"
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
