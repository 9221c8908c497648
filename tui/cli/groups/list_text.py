"""The columns of `ktui group list`."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.groups.model import GroupDetail, GroupListing, LagStatus
from ktui.tui.cells.group_cells import group_state, group_type_label, members_cell, state_cell
from ktui.tui.cells.lag_cells import READING, lag_cell, time_lag_cell
from ktui.tui.cli.groups.json import list_row_document
from ktui.tui.cli.reports.report import Column, Place, csv_only
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe


def list_columns(details: Mapping[str, GroupDetail] | None) -> list[Column[GroupListing]]:
    """Return the columns of the group list. Members and lag are included if `details` is given."""
    known = details or {}

    def detail_column(
        title: str, field: str, text: Callable[[GroupDetail | None], str]
    ) -> Column[GroupListing]:
        return Column(title, field, lambda group: text(known.get(group.name)), is_right=True)

    def lag_column(title: str, field: str, text: Callable[[GroupDetail | None], str]) -> Column[GroupListing]:
        def value(group: GroupListing) -> object:
            # A lower bound of 0 says nothing, and a script would take it for a group that has caught up.
            detail = known.get(group.name)
            return None if detail and detail.may_hide_all_lag else list_row_document(group, detail)[field]

        return replace(detail_column(title, field, text), value=value)

    def is_lower_bound(group: GroupListing) -> bool | None:
        detail = known.get(group.name)
        return (
            None
            if detail is None or detail.lag is None or detail.may_hide_all_lag
            else bool(detail.uncommitted)
        )

    lag_columns = (
        detail_column("MEMBERS", "members", lambda detail: resolve_placeholder(members_cell(detail).text)),
        lag_column("LAG", "lag", _lag_text),
        lag_column("TIME LAG", "behind_s", lambda detail: time_lag_cell(detail).text),
        *csv_only("status"),
        Column("", "lag_is_lower_bound", lambda _: "", value=is_lower_bound, in_table=False),
    )
    return [
        Column("GROUP", "name", lambda group: safe(quote_if_padded(group.name))),
        Column("TYPE", "type", group_type_label),
        *csv_only("protocol"),
        Column("COORDINATOR", "coordinator", lambda group: str(group.coordinator), is_right=True),
        Column(
            "STATE",
            "state",
            lambda group: state_cell(group_state(group, known.get(group.name))),
            place=Place.LAST,
        ),
        *(() if details is None else lag_columns),
    ]


def _lag_text(detail: GroupDetail | None) -> str:
    """Return the text of the LAG cell. It also shows an offset beyond the log end, because the table has no
    status column.
    """
    if detail is not None and detail.status is LagStatus.BEYOND_END:
        return LagStatus.BEYOND_END.value
    return resolve_placeholder(lag_cell(detail).text)


def resolve_placeholder(words: str) -> str:
    """Replace the loading placeholder with the unknown symbol, because no more data arrives once a command prints."""
    return UNKNOWN if words == READING else words
