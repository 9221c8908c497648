"""The group table for the groups that consume one topic, with their lag on that topic only."""

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import GroupDetail, GroupListing
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cells.derived_table import MainTable, with_cells, with_export_order, with_value
from ktui.tui.cells.group_attention import console_state_cell
from ktui.tui.cells.group_cells import group_state
from ktui.tui.cells.lag_cells import READING, catch_up_cell, status_cell
from ktui.tui.cells.offline_lag import (
    offline_in,
)
from ktui.tui.cells.values import cell_value
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.views.groups import rows as group_table
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import TextRun, Tone

_MAIN: Final = MainTable(group_table.COLUMNS)
_STATUS: Final = _MAIN.column("state", key="status", title="STATUS", min_width=16)
COLUMNS: Final = with_export_order(
    "name state members behind lag trend left status",
    _MAIN.column("name"),
    _STATUS,
    *map(_MAIN.column, ("behind", "lag", "trend", "left", "members")),
    _MAIN.column("state", rank=3, min_width=10),
)
"""STATE is Kafka's own group state, which STATUS shows only during a rebalance or if there is no lag status."""
_NO_COORDINATOR: Final = -1


def row(name: str, topic: str, view: GroupsSnapshot, topics: TopicMap | None = None) -> Row:
    """Build the row for a group's state and lag on one topic, keyed by group name."""
    group = view.by_name.get(name)
    detail = view.details.get(name)
    topic_detail = None if detail is None else _restrict_to_topic(detail, topic)
    listing = group or GroupListing(name, _NO_COORDINATOR, None, "", None)
    offline = offline_in(topic_detail, topics)
    main = group_table.group_row(listing, topic_detail, view, spark_width=0, offline=offline)
    cells = _MAIN.cells(main)
    status = None if view.is_stale(listing) else cell_value(status_cell(topic_detail), _STATUS)
    cells |= {
        "status": cells["state"] if offline else with_value(cells["state"], status),
        "state": console_state_cell(None if group is None else group_state(group, detail)),
        "left": catch_up_cell(topic_detail),
        "members": _member_count_cell(detail, topic),
    }
    return with_cells(main, COLUMNS, cells)


def _restrict_to_topic(detail: GroupDetail, topic: str) -> GroupDetail:
    """Return the group's details with only the partitions of `topic`."""
    if detail.partitions is None:
        return detail
    # Other topics may be hidden by ACLs, but this one is visible, so its data is complete.
    return replace(
        detail,
        partitions=tuple(part for part in detail.partitions if part.topic == topic),
        is_partial=False,
        uncommitted=tuple(key for key in detail.uncommitted if key[0] == topic),
    )


def _member_count_cell(detail: GroupDetail | None, topic: str) -> TextRun:
    """Format the number of group members that are assigned partitions of the topic."""
    if detail is None or (detail.description is None and detail.reason is None):
        return TextRun(READING, Tone.MUTED)
    if detail.description is None or any(member.assigned is None for member in detail.description.members):
        return TextRun(UNKNOWN, Tone.MUTED)
    count = sum(topic in (member.assigned or {}) for member in detail.description.members)
    return TextRun(number(count), Tone.NORMAL if count else Tone.MUTED)
