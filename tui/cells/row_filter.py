"""Applies a list filter to any table, by the subjects and the cells of its rows."""

from collections.abc import Callable, Hashable, Sequence
from typing import Final

from ktui.adapters.common.steps import Steps
from ktui.tui.lists.matching import Matcher
from ktui.tui.lists.query import STATE
from ktui.tui.lists.relations import PROBLEM
from ktui.tui.subject import Subject
from ktui.widgets.tables.rows import Row, RowModel
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Tone, as_line, plain

_IDENTIFIERS: Final = frozenset({"id", "partition", "leader", "broker", "producer", "coordinator"})
"""The keys of the columns whose numbers identify something instead of measuring it."""


def is_measurement(column: ColumnSpec) -> bool:
    return (column.align is Align.RIGHT or column.spark_width > 0) and column.key not in _IDENTIFIERS


def displayed_states(cell: Cell) -> tuple[str, ...]:
    """Return the states that a status cell shows or exports."""
    is_problem = any(run.tone in (Tone.WARN, Tone.BAD) for run in as_line(cell))
    states = (plain(cell), *(run.value for run in as_line(cell) if isinstance(run.value, str)))
    return (*states, PROBLEM) if is_problem else states


def passing_rows(
    model: RowModel,
    columns: Sequence[ColumnSpec],
    subject_of: Callable[[Hashable], Subject],
    matcher: Matcher,
) -> Steps[list[int]]:
    """Incrementally find the indexes of the rows that pass."""
    subjects: list[Subject] = []
    for index in range(model.count):
        row = model.row(index)
        subjects.append(subject := _with_cells(subject_of(row.key), row, columns, matcher))
        matcher.query.check_names(subject.text or ())
        yield
    found: list[int] = []
    for index, subject in enumerate(subjects):
        if matcher.matches(subject):
            found.append(index)
        yield
    return found


def _with_cells(subject: Subject, row: Row, columns: Sequence[ColumnSpec], matcher: Matcher) -> Subject:
    cells = list(zip(row.cells, columns, strict=False))
    if subject.text is None:
        # Leaving measurements out of an exclusion would list more rows than earlier releases did.
        takes_all = matcher.query.name_filter.is_inverse
        subject = subject.searched_by(
            *(plain(cell).strip() for cell, column in cells if takes_all or not is_measurement(column))
        )
    if not matcher.query.uses(STATE):
        return subject
    shown = (state for cell, column in cells if column.holds_status for state in displayed_states(cell))
    return subject._replace(states=(*shown, *matcher.states(subject)))
