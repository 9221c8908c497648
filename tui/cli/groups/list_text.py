"""Formats the output of `ktui group list` as text."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.groups.model import GroupDetail, GroupListing, LagStatus
from ktui.tui.cells.group_cells import group_state, group_type_label, members_cell, state_cell
from ktui.tui.cells.lag_cells import READING, lag_cell, time_lag_cell
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe

_TITLES: Final = ("GROUP", "TYPE", "COORDINATOR", "STATE")
_LAG_TITLES: Final = ("MEMBERS", "LAG", "TIME LAG")


def list_lines(
    groups: Sequence[GroupListing], details: Mapping[str, GroupDetail] | None, *, is_coloured: bool
) -> Iterator[str]:
    """Yield a table with one row per group. Members and lag are included if `details` is given."""
    titles = (*_TITLES[:-1], *(() if details is None else _LAG_TITLES), _TITLES[-1])
    with_details = [(group, None if details is None else details.get(group.name)) for group in groups]
    states = [state_cell(group_state(group, detail)) for group, detail in with_details]
    table = [
        (
            safe(quote_if_padded(group.name)),
            group_type_label(group),
            str(group.coordinator),
            *(
                ()
                if details is None
                else (
                    resolve_placeholder(members_cell(detail).text),
                    _lag_text(detail),
                    time_lag_cell(detail).text,
                )
            ),
            state.text,
        )
        for (group, detail), state in zip(with_details, states, strict=True)
    ]
    right = ("COORDINATOR", *_LAG_TITLES)
    yield from table_lines(
        titles, table, right=right, tones=[state.tone for state in states], is_coloured=is_coloured
    )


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
