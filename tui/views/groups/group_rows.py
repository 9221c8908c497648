"""Builds the title, the summary and the partition and member rows for a single consumer group."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.groups.consumed import as_consumed, other_partitions
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupPartition, LagStatus, Member
from ktui.adapters.groups.topology import Topology
from ktui.tui.cells.group_attention import console_state_cell
from ktui.tui.cells.group_cells import group_state, group_type_label
from ktui.tui.cells.lag_cells import (
    NO_MEMBERS,
    NONE,
    catch_up_cell,
    committed_cell,
    is_late,
    status_cell,
    time_lag_cell,
    trend_cell,
)
from ktui.tui.cells.names import names_or_count
from ktui.tui.cells.offline_lag import (
    NONE_OFFLINE,
    OFFLINE_CELL,
    OFFLINE_SYMBOL,
    Offline,
    end_and_lag,
    offline_count_cell,
    total_lag_cell,
)
from ktui.tui.cells.values import text_cell
from ktui.tui.lists.name_filter import matches_fields
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.subscriptions import subscription_terms
from ktui.tui.views.groups.notes import RetentionLookup, offset_warnings
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone

PARTITION_COLUMNS: Final = (
    ColumnSpec("topic", "TOPIC", 20, grow=True, min_width=12, holds_names=True),
    ColumnSpec("partition", "PART", 5, Align.RIGHT),
    ColumnSpec("committed", "COMMITTED", 13, Align.RIGHT, min_width=9, yields_to_names=True),
    ColumnSpec("end", "END", 13, Align.RIGHT, min_width=9, yields_to_names=True),
    ColumnSpec("lag", "LAG", 11, Align.RIGHT, min_width=8),
    ColumnSpec("behind", "TIME LAG", 8, Align.RIGHT, unit="s"),
    ColumnSpec("trend", "TREND", 9, Align.RIGHT, min_width=8, rank=2, unit="per s"),
    ColumnSpec("status", "STATUS", 16, min_width=14, holds_status=True),
    ColumnSpec("client", "CLIENT", 20, min_width=10, rank=1),
    ColumnSpec("host", "HOST", 16, min_width=9, rank=3),
)
MEMBER_COLUMNS: Final = (
    ColumnSpec("client", "CLIENT", 20, min_width=10, holds_names=True),
    ColumnSpec("host", "HOST", 16, min_width=12),
    ColumnSpec("count", "PARTS", 5, Align.RIGHT, label="partitions"),
    ColumnSpec("assigned", "ASSIGNED", 24, grow=True, min_width=14),
    ColumnSpec("subscribed", "SUBSCRIBED", 20, min_width=14),
    ColumnSpec("instance", "INSTANCE", 16, rank=2),
    ColumnSpec("id", "MEMBER", 46, min_width=16, rank=1, label="member id"),
)


_UNHEALTHY_STATUSES: Final = frozenset(LagStatus) - {LagStatus.OK}


def summary_lines(
    group: GroupListing,
    detail: GroupDetail | None,
    kept_for: RetentionLookup = lambda topic: None,
    *,
    is_stale: bool = False,
    offline: Offline = NONE_OFFLINE,
    format_state: Callable[[str | None], TextRun] = console_state_cell,
) -> tuple[Line, ...]:
    """Return two lines with a group's state and lag, followed by its topology, warnings and any missing data."""
    description = None if detail is None else detail.description
    assignor = (
        f"   assignor {safe(description.assignor)}"
        if description is not None and description.assignor
        else ""
    )
    state = format_state(group_state(group, detail))
    count = UNKNOWN if description is None else counted(len(description.members), "member")
    members = "" if state.text == NO_MEMBERS else f"   {count}"
    lines: list[Line] = [
        (
            state,
            TextRun(f"{members}{assignor}   coordinator: broker {group.coordinator}", Tone.MUTED),
            *((TextRun("   "), offline_count_cell(offline)) if offline else ()),
        ),
        _lag_line(detail, offline, is_stale=is_stale),
        *_topology_lines(None if description is None else description.topology),
        *offset_warnings(
            () if detail is None else detail.partitions or (),
            kept_for,
            group_type=group.type,
            uncommitted=() if detail is None else detail.uncommitted,
        ),
    ]
    if detail is not None and (others := sorted({part.topic for part in other_partitions(detail)})):
        names = safe(others[0]) + and_more(len(others) - 1)
        lines.append(
            (TextRun(f"The lag includes partitions that the group does not read: {names}.", Tone.MUTED),)
        )
    if detail is not None and detail.reason:
        lines.append((TextRun(f"▲ {safe(detail.reason)}", Tone.WARN),))
    return tuple(lines)


def _lag_line(detail: GroupDetail | None, offline: Offline, *, is_stale: bool) -> Line:
    """Return the line with a group's time lag, lag, trend and status."""
    if detail is not None and detail.partitions == () and not detail.is_partial and not is_stale:
        return (TextRun("no committed offsets", Tone.MUTED),)
    lag = None if detail is None or not detail.partitions else detail.lag
    if offline and not is_stale:  # The other figures would describe only the remaining partitions.
        lag_runs = TextRun("lag ", Tone.MUTED), total_lag_cell(detail, offline)
        return (*lag_runs, TextRun("   status ", Tone.MUTED), offline_count_cell(offline))
    return (
        TextRun("time lag ", Tone.MUTED),
        time_lag_cell(detail),
        TextRun("   lag ", Tone.MUTED),
        total_lag_cell(detail, offline),
        TextRun("   trend ", Tone.MUTED),
        trend_cell(None if detail is None else as_consumed(detail).trend, lag),
        *((TextRun("   catch-up ", Tone.MUTED), catch_up_cell(detail)) if lag else ()),
        TextRun("   status ", Tone.MUTED),
        TextRun("unknown: coordinator unavailable", Tone.WARN) if is_stale else status_cell(detail),
    )


def _topology_lines(topology: Topology | None) -> Iterator[Line]:
    """Yield a streams group's source topics and internal topics. The count shows if a line is cut off."""
    if topology is None:
        return
    for noun, names in (("source topic", topology.sources), ("internal topic", topology.internal_topics)):
        if names:
            yield (TextRun(f"{counted(len(names), noun)}: ", Tone.MUTED), TextRun(safe(", ".join(names))))


def title(name: str, group: GroupListing | None) -> Line:
    """Return the screen title: the group's name and type."""
    kind = () if group is None else (TextRun(f"  {group_type_label(group)}", Tone.MUTED),)
    return (TextRun(safe(quote_if_padded(name)), Tone.TITLE), *kind)


class GroupPartitionRows(NamedRows):
    """The row model of a group's partitions, keyed by topic and partition index.

    Rows are built on demand, because a group can have thousands of partitions.
    """

    def __init__(
        self,
        parts: Sequence[GroupPartition],
        matches: Callable[[str], bool],
        *,
        is_empty: bool = False,
        is_stale: bool = False,
        offline: Offline = NONE_OFFLINE,
    ) -> None:
        self._offline = offline
        self._is_empty = is_empty
        self._is_stale = is_stale
        self._topics = topics = set(filter(matches, {part.topic for part in parts}))
        self._parts = [part for part in parts if part.topic in topics]
        if offline:
            self._parts.sort(key=lambda part: (part.topic, part.index) not in offline)

    @property
    def count(self) -> int:
        return len(self._parts)

    def row(self, index: int) -> Row:
        part = self._parts[index]
        status = (
            TextRun("unknown", Tone.WARN) if self._is_stale else status_cell(part, is_empty=self._is_empty)
        )
        return _partition_row(part, status, is_offline=(part.topic, part.index) in self._offline)

    def column_names(self, key: str) -> NameParts:
        if key == "topic":
            return [sorted(self._topics)]
        members = (part.member for part in self._parts if part.member)
        if key in ("client", "host"):
            return [sorted({member.host if key == "host" else member.client_id for member in members})]
        return ()

    def index_of(self, key: Hashable) -> int | None:
        return self._index_by_key.get(key)

    @cached_property
    def _index_by_key(self) -> Mapping[Hashable, int]:
        """Return the row index for each topic and partition index."""
        return {(part.topic, part.index): index for index, part in enumerate(self._parts)}


def partition_rows(
    parts: Iterable[GroupPartition],
    matches: Callable[[str], bool],
    *,
    is_empty: bool = False,
    offline: Offline = NONE_OFFLINE,
) -> list[Row]:
    """Return a list with a row for each of a group's partitions whose topic matches."""
    rows = GroupPartitionRows(tuple(parts), matches, is_empty=is_empty, offline=offline)
    return [rows.row(index) for index in range(rows.count)]


def sort_lagging_first(parts: Iterable[GroupPartition]) -> list[GroupPartition]:
    """Move lagging or unhealthy partitions to the front, so that one stuck partition among hundreds is visible."""
    return sorted(parts, key=lambda part: not (is_late(part) or part.status in _UNHEALTHY_STATUSES))


def _partition_row(part: GroupPartition, status: TextRun, *, is_offline: bool) -> Row:
    """Return the table row for a partition's offsets, lag, status and consumer."""
    member = part.member
    end, lag = end_and_lag(part, is_offline=is_offline)
    cells = (
        TextRun(safe(part.topic)),
        TextRun(str(part.index)),
        committed_cell(part),
        TextRun(end, Tone.MUTED),
        lag,
        time_lag_cell(part),
        trend_cell(part.trend, part.lag),
        OFFLINE_CELL if is_offline else _no_commit_cell(part) if part.committed is None else status,
        TextRun(NONE if member is None else safe(member.client_id), Tone.MUTED),
        TextRun(NONE if member is None else safe(member.host), Tone.MUTED),
    )
    return Row((part.topic, part.index), cells, sign=OFFLINE_SYMBOL if is_offline else "")


def _no_commit_cell(part: GroupPartition) -> TextRun:
    """Return the status cell of a partition without a committed offset: unknown if hidden, else "never committed"."""
    return TextRun(UNKNOWN if part.is_hidden else "never committed", Tone.MUTED)


def member_rows(members: Iterable[Member], matches: Callable[[str], bool]) -> list[Row]:
    """Return a row for each member whose client ID, member ID or host matches, keyed by member ID."""
    ordered = sorted(members, key=lambda member: (member.client_id, member.id))
    return [
        _member_row(entry)
        for entry in ordered
        if matches_fields(matches, entry.client_id, entry.id, entry.host)
    ]


def _member_row(member: Member) -> Row:
    assigned = member.assigned
    count = UNKNOWN if assigned is None else number(sum(map(len, assigned.values())))
    cells = (
        text_cell(member.client_id),
        TextRun(safe(member.host), Tone.MUTED),
        TextRun(count),
        names_or_count(
            TextRun(UNKNOWN if assigned is None else assigned_text(member), Tone.MUTED),
            sorted(assigned or ()),
            "topic",
        ),
        names_or_count(TextRun(_subscription_text(member), Tone.MUTED), member.subscribed or (), "topic"),
        TextRun(safe(member.instance_id or NONE), Tone.MUTED),
        text_cell(member.id, Tone.MUTED),
    )
    return Row(member.id, cells)


def _subscription_text(member: Member) -> str:
    """Format a member's subscription, such as `orders, payments` or `/orders-.*/`."""
    return UNKNOWN if member.subscribed is None else safe(", ".join(subscription_terms(member))) or NONE


def assigned_text(member: Member) -> str:
    """Format a member's assignment, such as `orders 0-2,5  payments 1`, or return `-` if it is empty."""
    parts = (member.assigned or {}).items()
    return (
        "  ".join(f"{safe(topic)} {format_index_ranges(indexes)}" for topic, indexes in sorted(parts)) or NONE
    )


def format_index_ranges(indexes: Iterable[int]) -> str:
    """Format partition indexes as compact ranges, such as `0-2,5`."""
    runs: list[list[int]] = []
    for index in sorted(indexes):
        if runs and index == runs[-1][1] + 1:
            runs[-1][1] = index
        else:
            runs.append([index, index])
    return ",".join(str(first) if first == last else f"{first}-{last}" for first, last in runs)
