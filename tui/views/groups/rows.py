"""Filters and sorts consumer groups, and builds the rows of the group list.

Every group's name is known, but its other columns may be loaded only once it is visible.
"""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.acls.model import quote_if_padded
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps, sorted_in_steps
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.model import GroupDetail, GroupListing, LagStatus
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.columns import Column, Columns, Sort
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
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

SPARKS: Final = SparkWidths(10, 12, 24)
MAX_PREFETCHED_GROUPS: Final = 200
"""The largest list for which all unloaded groups are requested at once. Longer lists load only visible groups."""
GROUPS_PER_STEP: Final = 2_000
STALE_SYMBOL: Final = TextRun("▲", Tone.WARN)


class _Shown(NamedTuple):
    """The group of a row, with what several of its cells need."""

    group: GroupListing
    detail: GroupDetail | None
    """None until the group has been polled."""
    status: TextRun
    pace: tuple[TextRun, TextRun]
    offline: Offline
    is_stale: bool


type _SortValue = tuple[float, float] | float | str | None
type _Sort = Sort[GroupListing, GroupsSnapshot, _SortValue]


def _name_cell(row: _Shown, _: int) -> TextRun:
    name = row.group.name
    return TextRun(safe(quote_if_padded(name)), Tone.MUTED if row.is_stale else Tone.NORMAL, value=name)


def _trend_cell(row: _Shown, _: int) -> TextRun:
    detail = row.detail
    lag = None if detail is None or not detail.partitions else detail.lag
    return _muted_with_status(trend_cell(None if detail is None else as_consumed(detail).trend, lag), row)


def _catch_up_cell(row: _Shown, _: int) -> TextRun:
    detail = row.detail
    return _muted_with_status(catch_up_cell(detail if detail is not None and is_late(detail) else None), row)


def _muted_with_status(cell: TextRun, row: _Shown) -> TextRun:
    """Mute a cell if the status is muted. Lag also grows between commits, and in every abandoned group."""
    return replace(cell, tone=Tone.MUTED) if row.status.tone is Tone.MUTED else cell


def time_lag_sort_value(detail: GroupDetail) -> tuple[float, float] | None:
    """Return the value to sort a group by time lag, or None if it is unknown.

    Unconsumed records of unknown age rank highest, because they may be older than all others.
    """
    detail = as_consumed(detail)
    if detail.behind_s is not None:
        return detail.behind_s, detail.lag or 0
    has_unread = detail.lag or detail.status is LagStatus.BEYOND_END
    if has_unread:
        return inf, detail.lag or 0
    lower_bound = time_lag_cell(detail).value
    return (lower_bound, 0) if isinstance(lower_bound, float) else None


def _by_detail(value: Callable[[GroupDetail], _SortValue]) -> _Sort:
    """Sort by a value that is unknown until a group has been polled."""

    def key(group: GroupListing, snapshot: GroupsSnapshot) -> _SortValue:
        detail = snapshot.details.get(group.name)
        return None if detail is None else value(detail)

    return Sort(key)


TABLE: Final[Columns[_Shown, int, int, _Sort]] = Columns(
    Column(
        ColumnSpec("name", "GROUP", 28, grow=True, min_width=16, holds_names=True),
        _name_cell,
        is_presorted=True,
    ),
    Column(
        ColumnSpec("state", "STATE", 19, min_width=14, holds_status=True),
        lambda row, _: TextRun("unknown", Tone.WARN) if row.is_stale else row.status,
        help="keeping up, STUCK, …; see Consumer groups below",
    ),
    Column(
        ColumnSpec("behind", "TIME LAG", 9, Align.RIGHT, unit="s"),
        lambda row, _: time_lag_cell(row.detail),
        help="the age of the first unconsumed record",
        sort=_by_detail(time_lag_sort_value),
    ),
    Column(
        ColumnSpec("lag", "LAG", 12, Align.RIGHT, min_width=9),
        lambda row, _: total_lag_cell(row.detail, row.offline),
        help="the number of records after the committed offsets",
        sort=_by_detail(lambda detail: detail.lag),
    ),
    Column(
        ColumnSpec("trend", "TREND", 9, Align.RIGHT, min_width=8, unit="per s", yields_to_names=True),
        _trend_cell,
        help="how fast the lag grows (+) or shrinks (-)",
        sort=_by_detail(lambda detail: as_consumed(detail).trend),
    ),
    Column(
        lambda width: ColumnSpec("past", "LAG 10 MIN", width, label="peak lag", spark_width=width),
        lambda row, width: lag_history_cell(() if row.detail is None else row.detail.lag_history, width),
    ),
    Column(
        ColumnSpec("reads", "CONSUMED", 8, Align.RIGHT, rank=3, unit="per s"),
        lambda row, _: row.pace[0],
        help="records per second that the group consumes",
    ),
    Column(
        ColumnSpec("written", "PRODUCED", 8, Align.RIGHT, rank=3, unit="per s"),
        lambda row, _: row.pace[1],
        help="records per second produced to its partitions",
    ),
    Column(
        ColumnSpec("left", "CATCH-UP", 8, Align.RIGHT, rank=2, unit="s"),
        _catch_up_cell,
        help="time to catch up at this rate; never if the lag grows",
    ),
    Column(ColumnSpec("members", "MEMBERS", 7, Align.RIGHT, rank=1), lambda row, _: members_cell(row.detail)),
    Column(
        ColumnSpec("type", "TYPE", 9, rank=4, min_spare=12),
        lambda row, _: TextRun(group_type_label(row.group), Tone.MUTED),
        sort=Sort(lambda group, _: group_type_label(group), is_descending=False),
    ),
    Column(
        ColumnSpec("coordinator", "COORD", 5, Align.RIGHT, rank=5),
        lambda row, _: TextRun(str(row.group.coordinator), Tone.WARN if row.is_stale else Tone.MUTED),
    ),
    layout=SPARKS.narrow,
)
"""The context and the layout are both the width of the sparklines."""
COLUMNS: Final = TABLE.specs()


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
    status = offline_count_cell(offline) if offline else group_status_cell(group, detail)
    if problems is not None and status.tone is not Tone.MUTED and not offline:
        status = toned_status(status, problem_tones(problems).get(group.name))
    cells = TABLE.cells(_Shown(group, detail, status, pace_cells(detail), offline, is_stale), spark_width)
    symbol = OFFLINE_SYMBOL if offline else STALE_SYMBOL if is_stale else ""
    return Row(group.name, cells, sign=symbol)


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


def filter_and_sort_groups(
    view: GroupsSnapshot, matches: Callable[[str], bool], column: str, *, is_reversed: bool
) -> Steps[Sequence[GroupListing]]:
    """Select the groups whose name matches and sort them by a column, yielding to the event loop."""
    groups: list[GroupListing] = []
    for start in range(0, len(view.listed), GROUPS_PER_STEP):
        groups += [group for group in view.listed[start : start + GROUPS_PER_STEP] if matches(group.name)]
        yield
    if column == "name":
        return groups[::-1] if is_reversed else groups
    return (yield from _sort_groups(groups, view, TABLE.sort(column), is_reversed=is_reversed))


def _sort_groups(
    groups: Sequence[GroupListing], snapshot: GroupsSnapshot, sort: _Sort, *, is_reversed: bool
) -> Steps[Sequence[GroupListing]]:
    """Sort groups incrementally. Those with an unknown value always come last."""
    key = sort.key_with(snapshot)
    known: list[GroupListing] = []
    unknown: list[GroupListing] = []
    for start in range(0, len(groups), GROUPS_PER_STEP):
        for group in groups[start : start + GROUPS_PER_STEP]:
            (unknown if key(group) is None else known).append(group)
        yield
    if sort.is_descending:  # Equal measurements stay in order of name.
        return (yield from sorted_in_steps(known, key, is_reversed=not is_reversed)) + unknown
    ordered = yield from sorted_in_steps(known, key)
    return (ordered[::-1] if is_reversed else ordered) + unknown
