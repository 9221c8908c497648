"""The table of partitions, which `ktui status`, `ktui topic list` and `ktui partition list` share."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.partition_states import State, partition_state
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cli.reports.printer import column_lines
from ktui.tui.cli.reports.report import Column, Place, csv_only
from ktui.tui.cli.status.json import ClassifiedPartition
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.partition_states import STATE_TEXTS
from ktui.tui.text.sanitise import safe

type PartitionRow = tuple[Topic, Partition, State]
_STATE_RANKS: Final = {state: rank for rank, state in enumerate(State)}

TOPIC: Final = Column[PartitionRow]("TOPIC", "topic", lambda row: safe(row[0].name))
PARTITION: Final = Column[PartitionRow](
    "PARTITION", "partition", lambda row: str(row[1].index), is_right=True
)
LEADER: Final = Column[PartitionRow]("LEADER", "leader", lambda row: format_leader(row[1]), is_right=True)
REPLICAS: Final = Column[PartitionRow]("REPLICAS", "replicas", lambda row: format_broker_ids(row[1].replicas))
ISR: Final = Column[PartitionRow]("ISR", "isr", lambda row: format_broker_ids(row[1].isr), is_essential=True)
MIN_ISR: Final = Column[PartitionRow](
    "MIN ISR", "min_isr", lambda row: number(row[0].settings.min_isr), is_right=True
)
STATE: Final = Column[PartitionRow](
    "STATE",
    "state",
    lambda row: STATE_TEXTS[row[2]],
    place=Place.LAST,
    sort_key=lambda row: state_rank(row[2]),
)
UNHEALTHY_COLUMNS: Final = (
    TOPIC,
    PARTITION,
    LEADER,
    REPLICAS,
    ISR,
    MIN_ISR,
    replace(STATE, in_csv=False),
    *csv_only("class"),
)
"""The columns of a list of unhealthy partitions."""


def partition_rows(problems: Iterable[ClassifiedPartition], stalls: Stalls | None) -> list[PartitionRow]:
    """Return the rows of `UNHEALTHY_COLUMNS` for these partitions."""
    return [(topic, row, partition_state(topic, row, stalls)) for topic, row, _ in problems]


def partition_table(
    problems: Sequence[ClassifiedPartition], stalls: Stalls | None = None, *, is_coloured: bool
) -> Iterator[str]:
    """Return the lines of a table with one row per partition."""
    return column_lines(UNHEALTHY_COLUMNS, partition_rows(problems, stalls), is_coloured=is_coloured)


def state_rank(state: State) -> int:
    """Return a sort key that puts the worst state first."""
    return _STATE_RANKS[state]


def format_leader(row: Partition) -> str:
    """Format a partition's leader ID, or show "none" if it is offline and unknown if it is not loaded."""
    return str(row.leader) if row.leader >= 0 else "none" if row.is_loaded else UNKNOWN


def format_broker_ids(brokers: Iterable[int]) -> str:
    """Join broker IDs with commas, or return "-" if there are none."""
    return ",".join(map(str, brokers)) or "-"
