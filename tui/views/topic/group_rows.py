"""The rows for the groups that consume one topic, with their lag on that topic only."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cells.group_cells import group_state, state_cell
from ktui.tui.cells.lag_cells import READING, catch_up_cell, lag_cell, status_cell, time_lag_cell, trend_cell
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.groups.rows import STALE_SYMBOL
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("name", "GROUP", 28, grow=True, min_width=16, holds_names=True),
    ColumnSpec("state", "STATE", 19, min_width=10, holds_status=True),
    ColumnSpec("members", "MEMBERS", 7, Align.RIGHT, yields_to_names=True),
    ColumnSpec("behind", "TIME LAG", 8, Align.RIGHT, unit="s"),
    ColumnSpec("lag", "LAG", 12, Align.RIGHT, min_width=9),
    ColumnSpec("trend", "TREND", 9, Align.RIGHT, min_width=8, unit="per s", yields_to_names=True),
    ColumnSpec("left", "CATCH-UP", 10, Align.RIGHT, rank=1, unit="s"),
    ColumnSpec("status", "STATUS", 16, min_width=14, holds_status=True),
)


def row(name: str, topic: str, view: GroupsSnapshot) -> Row:
    """Build the row for a group's state and lag on one topic, keyed by group name."""
    group, detail = view.by_name.get(name), view.details.get(name)
    topic_detail = None if detail is None else _restrict_to_topic(detail, topic)
    lag = None if topic_detail is None else topic_detail.lag
    is_stale = group is not None and view.is_stale(group)
    cells = (
        TextRun(safe(quote_if_padded(name)), value=name),
        state_cell(None if group is None else group_state(group, detail)),
        _member_count_cell(detail, topic),
        time_lag_cell(topic_detail),
        lag_cell(topic_detail),
        trend_cell(None if topic_detail is None else topic_detail.trend, lag),
        catch_up_cell(topic_detail),
        TextRun(UNKNOWN, Tone.MUTED) if is_stale else status_cell(topic_detail),
    )
    return Row(name, cells, sign=STALE_SYMBOL if is_stale else "")


def _restrict_to_topic(detail: GroupDetail, topic: str) -> GroupDetail:
    """Return the group's details with only the partitions of `topic`."""
    if detail.parts is None:
        return detail
    # Other topics may be hidden by ACLs, but this one is visible, so its data is complete.
    return replace(
        detail,
        parts=tuple(part for part in detail.parts if part.topic == topic),
        is_partial=False,
        uncommitted=tuple(key for key in detail.uncommitted if key[0] == topic),
    )


def _member_count_cell(detail: GroupDetail | None, topic: str) -> TextRun:
    """Format the number of group members that are assigned partitions of the topic."""
    if detail is None or (detail.seen is None and detail.reason is None):
        return TextRun(READING, Tone.MUTED)
    if detail.seen is None or any(member.assigned is None for member in detail.seen.members):
        return TextRun(UNKNOWN, Tone.MUTED)
    count = sum(topic in (member.assigned or {}) for member in detail.seen.members)
    return TextRun(number(count), Tone.NORMAL if count else Tone.MUTED)
