"""The tables of `ktui group describe` on a terminal, where a letter stands for each member's long name."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import count, product
from string import ascii_uppercase

from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail
from ktui.tui.cells.lag_cells import NONE
from ktui.tui.cli.groups.list_text import resolve_placeholder
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.tty.charset import Charset, detect_charset
from ktui.tui.views.groups import group_rows
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, plain

type _Table = dict[str, list[str]]
_NUMBERS = [
    column.title
    for column in (*group_rows.PARTITION_COLUMNS, *group_rows.MEMBER_COLUMNS)
    if column.align is Align.RIGHT
]


def terminal_tables(detail: GroupDetail, *, is_coloured: bool) -> Iterator[str]:
    """Yield the partitions and the members."""
    members = group_rows.member_rows(detail.description.members if detail.description else (), lambda _: True)
    letters = dict(zip((str(row.key) for row in members), _letters(), strict=False))
    for table in (_partitions(detail, letters), _members(detail, members, letters)):
        if rows := [*zip(*table.values(), strict=True)]:
            yield from table_lines([*table], rows, right=_NUMBERS, is_coloured=is_coloured, indent="  ")


def _partitions(detail: GroupDetail, letters: Mapping[str, str]) -> _Table:
    parts = detail.partitions or ()
    rows = group_rows.partition_rows(parts, lambda _: True, is_empty=not has_members(detail))
    table = _by_title(group_rows.PARTITION_COLUMNS, rows)
    del table["CLIENT"], table["HOST"]
    for title in ("TREND", "STATUS"):  # Only --rates measures these.
        if {UNKNOWN, NONE, ""}.issuperset(table[title]):
            del table[title]
    return table | {
        "MEMBER": [letters.get(part.member.id, UNKNOWN) if part.member else NONE for part in parts]
    }


def _members(detail: GroupDetail, rows: Sequence[Row], letters: Mapping[str, str]) -> _Table:
    table = _by_title(group_rows.MEMBER_COLUMNS, rows)
    ellipsis = "…" if detect_charset() is Charset.UNICODE else "..."
    # Kafka builds a member ID from the client ID and a UUID.
    ids = [
        ellipsis + member.removeprefix(client) if member.startswith(f"{client}-") else member
        for client, member in zip(table["CLIENT"], table.pop("MEMBER"), strict=True)
    ]
    owners = {(part.topic, part.index, part.member.id) for part in detail.partitions or () if part.member}
    members = detail.description.members if detail.description else ()
    if owners.issuperset(
        (topic, index, member.id)
        for member in members
        for topic, indexes in (member.assigned or {}).items()
        for index in indexes
    ):
        del table["ASSIGNED"]
    if all(member.subscribed and set(member.subscribed) == set(member.assigned or ()) for member in members):
        del table["SUBSCRIBED"]
    return {"MEMBER": [*letters.values()], **table, "ID": ids}


def _by_title(columns: Sequence[ColumnSpec], rows: Sequence[Row]) -> _Table:
    return {
        column.title: [resolve_placeholder(plain(row.cells[index])) for row in rows]
        for index, column in enumerate(columns)
    }


def _letters() -> Iterator[str]:
    """Yield A to Z, AA, AB and so on."""
    return ("".join(word) for length in count(1) for word in product(ascii_uppercase, repeat=length))
