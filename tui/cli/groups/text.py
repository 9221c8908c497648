"""Formats the output of `ktui group describe` as text."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, GroupListing
from ktui.tui.cells.group_cells import group_type_label, state_cell
from ktui.tui.cells.lag_cells import NO_MEMBERS
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.groups.list_text import resolve_placeholder
from ktui.tui.cli.groups.terminal_text import terminal_tables
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups import group_rows as rows
from ktui.tui.views.groups.notes import TopicRetention
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, TextRun, as_line

_UNMEASURED: Final = re.compile(r"   (?:trend|catch-up|status) (?:\?|(?=   |$))")
"""The figures that need --rates. They are blank while a leader is unreachable."""


def describe_lines(
    group: GroupListing,
    detail: GroupDetail | None,
    settings: Mapping[str, TopicSettings],
    *,
    is_coloured: bool,
) -> Iterator[str]:
    """Yield a group's summary, partition table and member table. `settings` holds the configs of its topics."""
    retention = TopicRetention(lambda topic: settings.get(topic, UNKNOWN_SETTINGS))
    facts = rows.summary_lines(group, detail, retention, format_state=state_cell)
    first, *others = ("".join(map(_printed_text, line)) for line in facts)
    yield f"{safe(quote_if_padded(group.name))}  {group_type_label(group)}  {first}"
    if detail is not None and output_width() is not None:
        yield from (f"  {_UNMEASURED.sub('', line)}" for line in others)
        yield from terminal_tables(detail, is_coloured=is_coloured)
        return
    yield from (f"  {line}" for line in others)
    parts = () if detail is None else detail.partitions or ()
    if detail is not None and parts:
        partition_rows = rows.partition_rows(parts, _match_all, is_empty=not has_members(detail))
        yield from _indented_table(rows.PARTITION_COLUMNS, partition_rows, is_coloured=is_coloured)
    members = () if detail is None or detail.description is None else detail.description.members
    if members:
        yield from _indented_table(
            rows.MEMBER_COLUMNS, rows.member_rows(members, _match_all), is_coloured=is_coloured
        )


def _indented_table(
    columns: Sequence[ColumnSpec], table_rows: Sequence[Row], *, is_coloured: bool
) -> Iterator[str]:
    """Format the columns and rows of a console screen as an indented text table."""
    titles = [column.title for column in columns]
    right = [column.title for column in columns if column.align == "right"]
    table = [tuple("".join(map(_printed_text, as_line(cell))) for cell in row.cells) for row in table_rows]
    return table_lines(titles, table, right=right, is_coloured=is_coloured, indent="  ")


def _printed_text(run: TextRun) -> str:
    """Return a run's text. Piped text has Kafka's name for an empty group, which scripts match."""
    if run.text == NO_MEMBERS and isinstance(run.value, str) and output_width() is None:
        return run.value
    return resolve_placeholder(run.text)


def _match_all(_: str) -> bool:
    return True
