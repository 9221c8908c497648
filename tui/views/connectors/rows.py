"""Builds and sorts the rows of the connector list, including the consumer lag of sinks."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.connectors.model import Connector
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.snapshot import GroupsSnapshot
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

COLUMNS: Final = (
    ColumnSpec("name", "CONNECTOR", 24, grow=True, min_width=16, holds_names=True),
    ColumnSpec("state", "STATE", 14),
    ColumnSpec("since", "SINCE", 8, yields_to_names=True),
    ColumnSpec("tasks", "TASKS", 16, min_width=14),
    ColumnSpec("behind", "TIME LAG", 9, Align.RIGHT, unit="s"),
    ColumnSpec("lag", "LAG", 11, Align.RIGHT, min_width=9, yields_to_names=True),
    ColumnSpec("kind", "TYPE", 6, rank=1),
    ColumnSpec("topics", "TOPICS", 24, grow=True, min_width=10, rank=2),
    ColumnSpec("worker", "WORKER", 22, min_width=14, rank=3),
)
CONNECT_CLUSTER_COLUMN: Final = ColumnSpec("connect", "CONNECT", 26, min_width=14)
"""The extra column that is shown when there are several Kafka Connect clusters."""
SORTS: Final = ("state", "behind", "lag", "name")
GREATEST_FIRST: Final = frozenset({"behind", "lag"})
_NAMES: Final[Mapping[str, Callable[[Connector], str]]] = {
    "name": lambda connector: safe(connector.name),
    "topics": lambda connector: topics_text(connector),
    "worker": lambda connector: connector.worker,
    "connect": lambda connector: connector.connect,
}
"""The text of each column that has names."""


class ConnectorRows(NamedRows):
    """The row model of the connector list. Rows are built on demand and use each connector's key."""

    def __init__(
        self, connectors: Sequence[Connector], groups: GroupsSnapshot, times: TimeFormatter, now: float
    ) -> None:
        self.connectors = connectors
        self._groups = groups
        self._times = times
        self._now = now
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
        since = connector.worst_since
        return Row(
            connector.key,
            (
                text_cell(connector.name),
                state_cell(connector),
                time_cell(UNKNOWN if since is None else self._times.short(since, self._now), since),
                tasks_cell(connector),
                *lag_cells(connector, self._groups),
                TextRun(safe(connector.kind), Tone.MUTED),
                TextRun(topics_text(connector), Tone.MUTED),
                TextRun(safe(connector.worker), Tone.MUTED),
                TextRun(safe(connector.connect), Tone.MUTED),
            ),
        )


def lag_cells(connector: Connector, groups: GroupsSnapshot) -> tuple[TextRun, TextRun]:
    """Return a connector's time lag and offset lag cells, which show `-` if it has no consumer group."""
    detail = groups.details.get(connector.group or "")
    has_no_group = connector.group is None or (groups.is_listed and connector.group not in groups.by_name)
    lag = TextRun(NONE, Tone.MUTED) if has_no_group else lag_cell(detail)
    return lag if lag.text == NONE else time_lag_cell(detail), lag


def sort_connectors(
    connectors: Iterable[Connector], groups: GroupsSnapshot, column: str, *, is_reversed: bool
) -> Sequence[Connector]:
    """Sort connectors by a column, with the most severe state or the highest lag first.

    Connectors with unknown lag come last and are sorted by name.
    """

    def group_detail(connector: Connector) -> GroupDetail | None:
        """Return the detail of a connector's consumer group, or None if it is unknown."""
        return groups.details.get(connector.group or "")

    def lag_value(connector: Connector) -> float:
        """Return a connector's time lag or offset lag, depending on the sort column, or -1 if it is unknown."""
        group = group_detail(connector)
        value = None if group is None else as_consumed(group).behind_s if column == "behind" else group.lag
        return -1.0 if value is None else value

    keys: dict[str, Callable[[Connector], tuple[object, ...]]] = {
        "state": lambda connector: connector_severity_key(connector, group_detail(connector)),
        "name": lambda connector: (connector.name,),
    }
    key = keys.get(column, lambda connector: (-lag_value(connector), connector.name))
    return sorted(connectors, key=key, reverse=is_reversed)
