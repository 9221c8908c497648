"""Filters and sorts consumer groups, and builds the rows of the group list.

Every group's name is known, but its other columns may be loaded only once it is visible.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps, sorted_in_steps
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.model import GroupDetail, GroupListing, LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.group_attention import console_state_cell, problem_tones, toned_status
from ktui.tui.cells.group_cells import group_state, group_type_label, members_cell
from ktui.tui.cells.lag_cells import (
    NO_MEMBERS,
    READING,
    catch_up_cell,
    is_late,
    lag_history_cell,
    pace_cells,
    status_cell,
    time_lag_cell,
    trend_cell,
)
from ktui.tui.cells.offline_lag import (
    NONE_OFFLINE,
    OFFLINE_SYMBOL,
    Offline,
    offline_count_cell,
    offline_in,
    total_lag_cell,
)
from ktui.tui.cells.rates import SparkWidths
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone


def columns(spark_width: int) -> tuple[ColumnSpec, ...]:
    """Return the group table's columns for a sparkline width."""
    return (
        ColumnSpec("name", "GROUP", 28, grow=True, min_width=16, holds_names=True),
        ColumnSpec("state", "STATE", 19, min_width=14, holds_status=True),
        ColumnSpec("behind", "TIME LAG", 9, Align.RIGHT, unit="s"),
        ColumnSpec("lag", "LAG", 12, Align.RIGHT, min_width=9),
        ColumnSpec("trend", "TREND", 9, Align.RIGHT, min_width=8, unit="per s", yields_to_names=True),
        ColumnSpec("past", "LAG 10 MIN", spark_width, label="peak lag", spark_width=spark_width),
        ColumnSpec("reads", "CONSUMED", 8, Align.RIGHT, rank=3, unit="per s"),
        ColumnSpec("written", "PRODUCED", 8, Align.RIGHT, rank=3, unit="per s"),
        ColumnSpec("left", "CATCH-UP", 8, Align.RIGHT, rank=2, unit="s"),
        ColumnSpec("members", "MEMBERS", 7, Align.RIGHT, rank=1),
        ColumnSpec("type", "TYPE", 9, rank=4, leaves=12),
        ColumnSpec("coordinator", "COORD", 5, Align.RIGHT, rank=5),
    )


SPARKS: Final = SparkWidths(10, 12, 24)
COLUMNS: Final = columns(SPARKS.narrow)
SORTS: Final = ("behind", "lag", "trend", "name", "type")
GREATEST_FIRST: Final = frozenset({"behind", "lag", "trend"})
MAX_PREFETCHED_GROUPS: Final = 200
"""The largest list for which all unloaded groups are requested at once. Longer lists load only visible groups."""
GROUPS_PER_STEP: Final = 2_000
STALE_SYMBOL: Final = TextRun("▲", Tone.WARN)


class GroupRows(NamedRows):
    """The row model of the group list. Rows are built on demand and keyed by group name."""

    def __init__(
        self,
        groups: Sequence[GroupListing],
        view: GroupsSnapshot,
        spark_width: int = SPARKS.narrow,
        topics: TopicMap | None = None,
        *,
        problems: ProblemsSnapshot | None = None,
    ) -> None:
        self.groups = groups
        self._snapshot = view
        self._topics = topics
        self._spark_width = spark_width
        self._problems = problems
        self._index_by_name: dict[str, int] | None = None
        self._names: list[str] | None = None

    @property
    def count(self) -> int:
        return len(self.groups)

    def row(self, index: int) -> Row:
        group = self.groups[index]
        detail = self._snapshot.details.get(group.name)
        return group_row(
            group, detail, self._snapshot, self._spark_width, offline_in(detail, self._topics), self._problems
        )

    def column_names(self, key: str) -> NameParts:
        if key != "name":
            return ()
        if self._names is None:
            # The snapshot's order does not change with the sort, so the table keeps its labels.
            listed = self._snapshot.listed
            self._names = [group.name for group in (listed if len(listed) == self.count else self.groups)]
        return [self._names]

    def index_of(self, key: Hashable) -> int | None:
        if self._index_by_name is None:
            self._index_by_name = {group.name: row for row, group in enumerate(self.groups)}
        return self._index_by_name.get(key) if isinstance(key, str) else None

    def over(
        self,
        view: GroupsSnapshot,
        spark_width: int,
        topics: TopicMap | None = None,
        problems: ProblemsSnapshot | None = None,
    ) -> GroupRows:
        """Return a model with the same groups in the same order, but with details from a newer snapshot."""
        rows = GroupRows(self.groups, view, spark_width, topics, problems=problems)
        rows._index_by_name = self._index_by_name
        rows._names = self._names
        return rows


def group_row(
    group: GroupListing,
    detail: GroupDetail | None,
    view: GroupsSnapshot,
    spark_width: int,
    offline: Offline = NONE_OFFLINE,
    problems: ProblemsSnapshot | None = None,
) -> Row:
    """Return the table row for a group. `detail` is None until the group has been polled."""
    is_stale = view.is_stale(group)
    lag = None if detail is None or not detail.partitions else detail.lag
    status = offline_count_cell(offline) if offline else group_status_cell(group, detail)
    if problems is not None and status.tone is not Tone.MUTED and not offline:
        status = toned_status(status, problem_tones(problems).get(group.name))
    trend = trend_cell(None if detail is None else as_consumed(detail).trend, lag)
    catch_up = catch_up_cell(detail if detail is not None and is_late(detail) else None)
    if status.tone is Tone.MUTED:  # Lag also grows between commits, and in every abandoned group.
        trend = replace(trend, tone=Tone.MUTED)
        catch_up = replace(catch_up, tone=Tone.MUTED)
    consumed, produced = pace_cells(detail)
    name = safe(quote_if_padded(group.name))
    cells: dict[str, Cell] = {
        "name": TextRun(name, Tone.MUTED if is_stale else Tone.NORMAL, value=group.name),
        "state": TextRun("unknown", Tone.WARN) if is_stale else status,
        "behind": time_lag_cell(detail),
        "lag": total_lag_cell(detail, offline),
        "trend": trend,
        "past": lag_history_cell(() if detail is None else detail.lag_history, spark_width),
        "reads": consumed,
        "written": produced,
        "left": catch_up,
        "members": members_cell(detail),
        "type": TextRun(group_type_label(group), Tone.MUTED),
        "coordinator": TextRun(str(group.coordinator), Tone.WARN if is_stale else Tone.MUTED),
    }
    symbol = OFFLINE_SYMBOL if offline else STALE_SYMBOL if is_stale else ""
    return Row(group.name, cells_in_order(COLUMNS, cells), sign=symbol)


def group_status_cell(group: GroupListing, detail: GroupDetail | None) -> TextRun:
    """Return a group's STATE cell, which shows whether it is keeping up.

    Kafka's own group state is shown instead during a rebalance, and when there is no lag status to report.
    """
    state = console_state_cell(group_state(group, detail))
    if state.tone is not Tone.MUTED or detail is None or not detail.partitions:
        return state
    if all(part.committed is None for part in detail.partitions):
        return state if detail.is_partial else TextRun("no commits", Tone.MUTED)
    status = status_cell(detail)
    return state if status.text in ("", READING, NO_MEMBERS) else status


def group_sort_value(detail: GroupDetail, column: str) -> tuple[float, float] | None:
    """Return a group's sort value for the trend, lag or time lag column, or None if it is unknown.

    Unconsumed records of unknown age rank highest in time lag, because they may be older than all others.
    """
    detail = detail if column == "lag" else as_consumed(detail)
    if column == "trend":
        return None if detail.trend is None else (detail.trend, 0)
    if column == "lag":
        return None if detail.lag is None else (detail.lag, 0)
    if detail.behind_s is not None:
        return detail.behind_s, detail.lag or 0
    has_unread = detail.lag or detail.status is LagStatus.BEYOND_END
    if has_unread:
        return inf, detail.lag or 0
    lower_bound = time_lag_cell(detail).value
    return (lower_bound, 0) if isinstance(lower_bound, float) else None


def _sort_by_numeric_column(
    groups: Sequence[GroupListing], snapshot: GroupsSnapshot, column: str, *, is_reversed: bool
) -> Steps[Sequence[GroupListing]]:
    """Sort groups incrementally by a numeric column, highest first unless reversed.

    The sort is stable, and groups with an unknown value always come last.
    """
    known: list[GroupListing] = []
    unknown: list[GroupListing] = []

    def sort_value(group: GroupListing) -> tuple[float, float] | None:
        """Return a group's sort value, or None if it is unknown."""
        detail = snapshot.details.get(group.name)
        return None if detail is None else group_sort_value(detail, column)

    for start in range(0, len(groups), GROUPS_PER_STEP):
        for group in groups[start : start + GROUPS_PER_STEP]:
            (unknown if sort_value(group) is None else known).append(group)
        yield
    ordered = yield from sorted_in_steps(known, sort_value, is_reversed=not is_reversed)
    return ordered + unknown


def filter_and_sort_groups(
    view: GroupsSnapshot, matches: Callable[[str], bool], column: str, *, is_reversed: bool
) -> Steps[Sequence[GroupListing]]:
    """Select the groups whose name matches and sort them by a column, yielding to the event loop."""
    groups: list[GroupListing] = []
    for start in range(0, len(view.listed), GROUPS_PER_STEP):
        groups += [group for group in view.listed[start : start + GROUPS_PER_STEP] if matches(group.name)]
        yield
    if column in GREATEST_FIRST:
        return (yield from _sort_by_numeric_column(groups, view, column, is_reversed=is_reversed))
    if column != "name":
        by_label: dict[str, list[GroupListing]] = {}
        for start in range(0, len(groups), GROUPS_PER_STEP):
            for group in groups[start : start + GROUPS_PER_STEP]:
                label = (group.state or UNKNOWN) if column == "state" else group_type_label(group)
                by_label.setdefault(label, []).append(group)
            yield
        groups = [group for label in sorted(by_label) for group in by_label[label]]
    return groups[::-1] if is_reversed else groups
