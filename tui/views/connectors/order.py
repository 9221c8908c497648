"""Sorts connectors by severity: failed connectors first, then lagging sinks, even if they are paused."""

from ktui.adapters.connectors.model import FIRST_HEALTHY_RANK, Connector, connector_sort_key
from ktui.adapters.groups.model import GroupDetail
from ktui.tui.cells.lag_cells import is_late


def connector_severity_key(connector: Connector, lag: GroupDetail | None) -> tuple[int, int, float, int, str]:
    """Return a sort key that puts failed connectors first, then lagging sinks by time lag.

    `lag` is the detail of a sink's consumer group, or None if it is unknown.
    """
    time_lag_s = lag.behind_s or 0.0 if lag is not None and is_late(lag) else 0.0
    state, failed, name = connector_sort_key(connector)
    is_broken = state < FIRST_HEALTHY_RANK
    return state if is_broken else FIRST_HEALTHY_RANK, failed, -time_lag_s, state, name
