"""Detail lines below a table that list partitions with their leader, replicas and impact."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST, PartitionClass
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cells.partition_cells import (
    BrokerStates,
    describe_impact,
    isr_cell,
    leader_cell,
    replicas_cell,
)
from ktui.tui.text.formats import number
from ktui.tui.text.names import short_partition
from ktui.tui.text.partition_states import partition_state_text
from ktui.widgets.text.cells import Cell, Line, TextRun, Tone, as_line
from ktui.widgets.text.fitting import fit, fit_line

WIDE: Final = 110
_INDENT: Final = TextRun("   ")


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
        (
            (CLASSES_WORST_FIRST.index(_partition_class(topic, index)), topic.name, index, topic)
            for topic, index in found
        ),
        key=lambda entry: entry[:3],
    )
    max_rows = max(1, height - 1)
    shown = ranked if max(len(ranked), of) <= max_rows else ranked[: max(1, max_rows - 1)]
    names = tuple(dict.fromkeys(name for _, name, _, _ in ranked))
    name_width = _name_width(max((len(f"{name}-{index}") for _, name, index, _ in shown), default=0), width)
    lines = [
        _header_line(width, name_width),
        *(
            _partition_line(
                fit(short_partition(name, index, names, name_width), name_width),
                topic,
                index,
                states,
                width,
                (means or {}).get((name, index)),
            )
            for _, name, index, topic in shown
        ),
    ]
    remaining = max(len(ranked), of) - len(shown)
    return (
        (*lines, (_INDENT, TextRun(f"and {'over ' * is_cut}{number(remaining)} more", Tone.MUTED)))
        if remaining > 0
        else lines
    )


def _partition_class(topic: Topic, index: int) -> PartitionClass:
    """Return the health class of the topic's partition with this index."""
    return topic.class_of(partition_at(topic.table, index))


def _name_width(longest: int, width: int) -> int:
    """Return the width of the names. Long ones take the cells that a short impact text leaves."""
    usual, *others = (column.width if width >= WIDE else column.narrow for column in _COLUMNS)
    spare = width - len(_INDENT.text) - sum(others) - width // 3
    return max(usual - 1, min(longest, spare - 1))


def _header_line(width: int, name_width: int) -> Line:
    """Return the line of column titles for this width."""
    name, *others = (column.title for column in _COLUMNS)
    titles = _lay_out_row([TextRun(title, Tone.MUTED) for title in (fit(name, name_width), *others)], width)
    return (*titles, TextRun("IMPACT", Tone.MUTED))


def _partition_line(
    label: str, topic: Topic, index: int, states: BrokerStates, width: int, impact: str | None
) -> Line:
    """Format one partition's name, leader, replicas, ISR, state and impact as a line."""
    partition = partition_at(topic.table, index)
    partition_class = _partition_class(topic, index)
    state = partition_state_text(topic, partition, states.stalls)
    cells = (
        TextRun(label),
        leader_cell(partition),
        replicas_cell(partition, states, topic),
        isr_cell(partition, topic=topic, states=states),
        state,
    )
    tone = Tone.NORMAL if width >= WIDE else state.tone
    fallback = "in sync" if partition.replicas else "replicas unknown"
    if topic.is_deleting or index in topic.moving:
        fallback = state.text
    return (
        *_lay_out_row(cells, width),
        TextRun(impact or describe_impact(partition, partition_class, states, topic.name) or fallback, tone),
    )


def _lay_out_row(cells: Sequence[Cell], width: int) -> Line:
    """Fit the cells after the name to their column widths, omitting the columns that a narrow window hides."""
    runs = [_INDENT, *as_line(cells[0]), TextRun(" ")]
    for cell, column in zip(cells[1:], _COLUMNS[1:], strict=True):
        column_width = column.width if width >= WIDE else column.narrow
        if column_width:
            runs += [*fit_line(as_line(cell), column_width - 1), TextRun(" ")]
    return tuple(runs)
