"""Builds the columns and rows of a count."""

from collections.abc import Hashable, Sequence
from typing import Final

from ktui.adapters.records.query_spec import Absence, RecordCounts, RecordField
from ktui.tui.exports.record_fields import field_title, group_cells, group_labels
from ktui.tui.text.sanitise import safe
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone

_MEASURED_ROWS: Final = 200
_MAX_COMPARED_GROUPS: Final = 1_000
_MAX_LABEL_WIDTH: Final = 60
_SHARE_WIDTH: Final = 7


def count_columns(
    fields: Sequence[RecordField], counts: RecordCounts, bar_width: int
) -> tuple[ColumnSpec, ...]:
    """Return a column for each field, sized for the first rows, and then the count and its share."""
    labels = [group_labels(group, counts) for group in counts.groups[:_MEASURED_ROWS]]
    columns = []
    names = {"records", "share"}
    for index, field in enumerate(fields):
        title = safe(field_title(field))
        width = min(_MAX_LABEL_WIDTH, max([len(title) + 2, *(len(row[index]) for row in labels)]))
        name = f"{title.lower()} {index + 1}" if title.lower() in names else title.lower()
        names.add(name)
        columns.append(ColumnSpec(f"field-{index}", title, width, min_width=8, holds_names=True, label=name))
    return (
        *columns,
        ColumnSpec("records", "RECORDS", 13, Align.RIGHT),
        ColumnSpec("share", " SHARE", _SHARE_WIDTH + bar_width, rank=1),
    )


class CountRows(NamedRows):
    """A row model that formats only the groups that are displayed. Bars are relative to the largest group."""

    def __init__(self, counts: RecordCounts, bar_width: int) -> None:
        self.counts = counts
        self.bar_width = bar_width
        self._largest = max((group.records for group in counts.groups), default=0)

    @property
    def count(self) -> int:
        return len(self.counts.groups)

    def row(self, index: int) -> Row:
        counts = self.counts
        group = self.counts.groups[index]
        labels = (
            TextRun(safe(label), Tone.MUTED if isinstance(value, Absence) else Tone.NORMAL, value=cell)
            for value, label, cell in zip(
                group.values, group_labels(group, counts), group_cells(group, counts), strict=True
            )
        )
        share = group.records / counts.total
        bar = share_bar(group.records / self._largest, self.bar_width)
        cells: tuple[Cell, ...] = (
            *labels,
            TextRun(f"{group.records:,}"),
            (TextRun(f"{share:6.1%} ", value=share), *bar),
        )
        return Row(group.values, cells, Tone.NORMAL if group.records else Tone.MUTED)

    def column_names(self, key: str) -> NameParts:
        """Return the values of the largest groups, because formatting all of them would take too long."""
        if not key.startswith("field-"):
            return ()
        field = int(key.removeprefix("field-"))
        counts = self.counts
        rows = (group_labels(group, counts) for group in counts.groups[:_MAX_COMPARED_GROUPS])
        names = {safe(row[field]) for row in rows if field < len(row)}
        if self.count > _MAX_COMPARED_GROUPS:
            names.add("")  # The other groups may lack a prefix that these share.
        return [sorted(names)]

    def index_of(self, key: Hashable) -> int | None:
        """Return the index of the group with these values, or None if there is none."""
        return next((index for index, group in enumerate(self.counts.groups) if group.values == key), None)
