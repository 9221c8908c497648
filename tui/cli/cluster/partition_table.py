"""The table of partitions, which `ktui status`, `ktui topic list` and `ktui partition list` share."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cli.cluster.status_json import ClassifiedPartition
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.partition_states import partition_state_text
from ktui.tui.text.sanitise import safe

TITLES = ("TOPIC", "PARTITION", "LEADER", "REPLICAS", "ISR", "MIN ISR", "STATE")
NUMBER_TITLES = ("PARTITION", "LEADER", "MIN ISR")


def partition_table(
    problems: Sequence[ClassifiedPartition], stalls: Stalls | None = None, *, is_coloured: bool
) -> Iterator[str]:
    """Yield a table with one row per partition."""
    states = [partition_state_text(topic, row, stalls) for topic, row, _ in problems]
    rows = [
        partition_cells(topic, row, state.text)
        for (topic, row, _), state in zip(problems, states, strict=True)
    ]
    tones = [state.tone for state in states]
    yield from table_lines(
        TITLES, rows, right=NUMBER_TITLES, tones=tones, is_coloured=is_coloured, essential=("ISR",)
    )


def partition_cells(topic: Topic, row: Partition, state: str) -> tuple[str, ...]:
    """Return a partition's cells under `TITLES`."""
    return (
        safe(topic.name),
        str(row.index),
        format_leader(row),
        format_broker_ids(row.replicas),
        format_broker_ids(row.isr),
        number(topic.settings.min_isr),
        state,
    )


def format_leader(row: Partition) -> str:
    """Format a partition's leader ID, or show "none" if it is offline and unknown if it is not loaded."""
    return str(row.leader) if row.leader >= 0 else "none" if row.is_loaded else UNKNOWN


def format_broker_ids(brokers: Iterable[int]) -> str:
    """Join broker IDs with commas, or return "-" if there are none."""
    return ",".join(map(str, brokers)) or "-"
