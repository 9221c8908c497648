"""Detail lines below a table that list partitions with their leader, replicas and impact."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.health import SEVERITY, PartitionClass
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cells.partition_cells import BrokerStates, consequence, isr_cell, leader_cell, replicas_cell
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.words import CLASS_TONE, class_run
from ktui.widgets.text.cells import Cell, Line, Run, Tone, as_line
from ktui.widgets.text.fitting import fit_line

WIDE: Final = 110
_START: Final = Run("   ")


class _Column(NamedTuple):
    """A column of the partition lines, with its widths in wide and narrow windows."""

    title: str
    width: int
    narrow: int
    """The width in a narrow window, or 0 to omit the column."""


_COLUMNS: Final = (
    _Column("PARTITION", 34, 24),
    _Column("LEADER", 8, 0),
    _Column("REPLICAS", 14, 12),
    _Column("ISR", 6, 5),
    _Column("STATE", 18, 0),
)


def partition_lines(
    found: Iterable[tuple[Topic, int]],
    states: BrokerStates,
    width: int,
    height: int,
    of: int = 0,
    *,
    is_cut: bool = False,
    means: Mapping[tuple[str, int], str] | None = None,
) -> Sequence[Line]:
    """Return a header and one line per partition, worst first, followed by a count of those that do not fit.

    `of` is the total number of partitions, or 0 if `found` has all of them. `is_cut` means that more exist than
    were found. `means` overrides the impact text of individual partitions.
    """
    ranked = sorted(
        ((SEVERITY.index(_class_of(topic, index)), topic.name, index, topic) for topic, index in found),
        key=lambda entry: entry[:3],
    )
    room = max(1, height - 1)
    shown = ranked if max(len(ranked), of) <= room else ranked[: max(1, room - 1)]
    lines = [
        _header(width),
        *(
            _line(topic, index, states, width, (means or {}).get((name, index)))
            for _, name, index, topic in shown
        ),
    ]
    left = max(len(ranked), of) - len(shown)
    return (
        (*lines, (_START, Run(f"and {'over ' * is_cut}{number(left)} more", Tone.MUTED)))
        if left > 0
        else lines
    )


def _class_of(topic: Topic, index: int) -> PartitionClass:
    """Return the health class of the topic's partition with this index."""
    return topic.class_of(partition_at(topic.table, index))


def _header(width: int) -> Line:
    """Return the line of column titles for this width."""
    titles = _row([Run(column.title, Tone.MUTED) for column in _COLUMNS], width)
    return (*titles, Run("IMPACT", Tone.MUTED))


def _line(topic: Topic, index: int, states: BrokerStates, width: int, means: str | None) -> Line:
    """Format one partition's name, leader, replicas, ISR, state and impact as a line."""
    partition, which = partition_at(topic.table, index), _class_of(topic, index)
    cells = (
        Run(f"{safe(topic.name)}-{index}"),
        leader_cell(partition),
        replicas_cell(partition, states),
        isr_cell(partition),
        class_run(which),
    )
    tone = Tone.NORMAL if width >= WIDE else CLASS_TONE[which]
    otherwise = "in sync" if partition.replicas else "replicas unknown"
    return (
        *_row(cells, width),
        Run(means or consequence(partition, which, states, topic.name) or otherwise, tone),
    )


def _row(cells: Sequence[Cell], width: int) -> Line:
    """Fit the cells to their column widths, omitting the columns that a narrow window hides."""
    runs = [_START]
    for cell, column in zip(cells, _COLUMNS, strict=True):
        room = column.width if width >= WIDE else column.narrow
        if room:
            runs += [*fit_line(as_line(cell), room - 1), Run(" ")]
    return tuple(runs)
