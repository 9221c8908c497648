"""Builds and sorts the rows of the connector list, including the consumer lag of sinks."""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.connectors.model import Connector
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.cells.lag_cells import NONE, lag_cell, time_lag_cell
from ktui.tui.cells.values import text_cell, time_cell
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.connectors.lines import state_cell, tasks_cell, topics_text
from ktui.tui.views.connectors.order import connector_severity_key
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

_NAMES: Final[Mapping[str, Callable[[Connector], str]]] = {
    "name": lambda connector: safe(connector.name),
    "topics": lambda connector: topics_text(connector),
    "worker": lambda connector: connector.worker,
    "connect": lambda connector: connector.connect,
}
"""The text of each column that has names."""


class _Context(NamedTuple):
    groups: GroupsSnapshot
    times: TimeFormatter
    now: float


type _Sort = Sort[Connector, GroupsSnapshot, tuple[object, ...]]
"""The smallest key comes first."""


def _since_cell(connector: Connector, context: _Context) -> TextRun:
    since = connector.worst_since
    return time_cell(UNKNOWN if since is None else context.times.short(since, context.now), since)


def lag_cells(connector: Connector, groups: GroupsSnapshot) -> tuple[TextRun, TextRun]:
    """Return a connector's time lag and offset lag cells, which show `-` if it has no consumer group."""
    detail = groups.details.get(connector.group or "")
    has_no_group = connector.group is None or (groups.is_listed and connector.group not in groups.by_name)
    lag = TextRun(NONE, Tone.MUTED) if has_no_group else lag_cell(detail)
    return lag if lag.text == NONE else time_lag_cell(detail), lag


def _group_of(connector: Connector, groups: GroupsSnapshot) -> GroupDetail | None:
    """Return the detail of a connector's consumer group, or None if it is unknown."""
    return groups.details.get(connector.group or "")


def _highest_first(lag_of: Callable[[GroupDetail], float | None]) -> _Sort:
    """Sort by a lag of the consumer group. Connectors with unknown lag come last and are sorted by name."""

    def key(connector: Connector, groups: GroupsSnapshot) -> tuple[float, str]:
        group = _group_of(connector, groups)
        lag = None if group is None else lag_of(group)
        return 1 if lag is None else -lag, connector.name

    return Sort(key)


TABLE: Final[Columns[Connector, _Context, bool, _Sort]] = Columns(
    Column(
        ColumnSpec("name", "CONNECTOR", 24, grow=True, min_width=16, holds_names=True),
        lambda connector, _: text_cell(connector.name),
        sort=Sort(lambda connector, _: (connector.name,), is_descending=False),
    ),
    Column(
        ColumnSpec("state", "STATE", 14),
        lambda connector, _: state_cell(connector),
        help="the connector's state, or the number of failed tasks",
        sort=Sort(
            lambda connector, groups: connector_severity_key(connector, _group_of(connector, groups)),
            is_descending=False,
        ),
    ),
    Column(
        ColumnSpec("since", "SINCE", 8, yields_to_names=True),
        _since_cell,
        help="when the connector entered its current state",
    ),
    Column(ColumnSpec("tasks", "TASKS", 16, min_width=14), lambda connector, _: tasks_cell(connector)),
    Column(
        ColumnSpec("behind", "TIME LAG", 9, Align.RIGHT, unit="s"),
        lambda connector, context: lag_cells(connector, context.groups)[0],
        terms=(("TIME LAG, LAG", "a sink's consumer lag, in time and in records"),),
        sort=_highest_first(lambda group: as_consumed(group).behind_s),
    ),
    Column(
        ColumnSpec("lag", "LAG", 11, Align.RIGHT, min_width=9, yields_to_names=True),
        lambda connector, context: lag_cells(connector, context.groups)[1],
        sort=_highest_first(lambda group: group.lag),
    ),
    Column(
        ColumnSpec("kind", "TYPE", 6, rank=1), lambda connector, _: TextRun(safe(connector.kind), Tone.MUTED)
    ),
    Column(
        ColumnSpec("topics", "TOPICS", 24, grow=True, min_width=10, rank=2),
        lambda connector, _: TextRun(topics_text(connector), Tone.MUTED),
        help="the topics named in the connector's configuration",
    ),
    Column(
        ColumnSpec("worker", "WORKER", 22, min_width=14, rank=3),
        lambda connector, _: TextRun(safe(connector.worker), Tone.MUTED),
    ),
    Column(
        ColumnSpec("connect", "CONNECT", 26, min_width=14),
        lambda connector, _: TextRun(safe(connector.connect), Tone.MUTED),
        shown_if=lambda has_several_clusters: has_several_clusters,
    ),
    layout=False,
)
"""The layout is whether there are several Kafka Connect clusters."""


class ConnectorRows(NamedRows):
    """The row model of the connector list. Rows are built on demand and use each connector's key."""

    def __init__(
        self,
        connectors: Sequence[Connector],
        groups: GroupsSnapshot,
        times: TimeFormatter,
        now: float,
        *,
        has_several_clusters: bool,
    ) -> None:
        self.connectors = connectors
        self._context = _Context(groups, times, now)
        self._has_several_clusters = has_several_clusters
        self._index_by_key = {connector.key: index for index, connector in enumerate(connectors)}

    @property
    def count(self) -> int:
        return len(self.connectors)

    def column_names(self, key: str) -> NameParts:
        text = _NAMES.get(key)
        return [sorted(set(map(text, self.connectors)))] if text else ()

    def index_of(self, key: Hashable) -> int | None:
        return self._index_by_key.get(key) if isinstance(key, str) else None

    def row(self, index: int) -> Row:
        connector = self.connectors[index]
        return Row(connector.key, TABLE.cells(connector, self._context, self._has_several_clusters))


def sort_connectors(
    connectors: Iterable[Connector], groups: GroupsSnapshot, column: str, *, is_reversed: bool
) -> Sequence[Connector]:
    """Sort connectors by a column, with the most severe state or the highest lag first."""
    return sorted(connectors, key=TABLE.sort(column).key_with(groups), reverse=is_reversed)
