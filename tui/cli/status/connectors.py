"""The connector checks of `ktui status`, which run if a Connect worker is configured."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.clusters import create_workers, list_all_connectors
from ktui.adapters.connectors.members import ConnectMembers
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot, connector_sort_key
from ktui.adapters.connectors.status_log import load_state_times
from ktui.frozen import frozen
from ktui.tui.cli.exits import ExitCode
from ktui.tui.text.connector_events import NO_CAUSE
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors.lines import connector_failures
lazy from ktui.adapters.cluster.model import ClusterSnapshot
lazy from ktui.adapters.live.oneshot import OpenCluster

type ConnectorTimesCache = dict[str, tuple[Connector, Connector]]
"""A cache by connector key of each connector as reported, and the same connector with the start times of its states.
"""


@frozen
class ConnectorReport:
    """The connectors found by `ktui status`. `reason` explains why some or all of them are unknown."""

    connectors: tuple[Connector, ...] = ()
    reason: str | None = None

    @property
    def failed(self) -> list[Connector]:
        """Return the connectors that have failed, worst first."""
        return sorted(
            (connector for connector in self.connectors if connector.has_failed), key=connector_sort_key
        )

    @property
    def view(self) -> ConnectorsSnapshot:
        """Return the connectors as a snapshot for problem detection."""
        is_known = self.reason is None or self.connectors
        return ConnectorsSnapshot(self.connectors if is_known else None, self.reason)

    @property
    def verdict(self) -> ExitCode:
        """Return the exit code: UNHEALTHY if a connector has failed, NO_CONNECTION if any are unknown, or else DONE."""
        if self.failed:
            return ExitCode.UNHEALTHY
        return ExitCode.DONE if self.reason is None else ExitCode.NO_CONNECTION

    def lines(self) -> Iterator[str]:
        """Yield the Connectors section of the text output."""
        yield ""
        if self.reason is not None:
            yield f"Connectors  {'incomplete' if self.connectors else 'unknown'}: {safe(self.reason)}"
        if self.reason is None or self.connectors:
            yield f"Connectors  {len(self.failed)} of {len(self.connectors)} failed"
        for connector in self.failed:
            for component, trace in connector_failures(connector):
                cause = summarize_trace(trace) or NO_CAUSE
                yield f"  {safe(connector.key)}: {component} failed: {safe(cause)}"

    def document(self) -> dict[str, Any]:
        """Return the `connectors` section of the JSON output."""
        return {
            "total": None if self.reason is not None and not self.connectors else len(self.connectors),
            "failed": [
                {
                    "name": connector.name,
                    "connect": connector.connect,
                    "state": connector.state,
                    "tasks": [task.id for task in connector.failed],
                    "cause": next(
                        (summarize_trace(trace) for _, trace in connector_failures(connector)), None
                    ),
                }
                for connector in self.failed
            ],
            "reason": self.reason,
        }


async def add_cluster_details(
    seen: ConnectorReport,
    cluster: OpenCluster,
    snapshot: ClusterSnapshot,
    dated: ConnectorTimesCache | None = None,
) -> ConnectorReport:
    """Return the report with departed workers marked and with the start time of each failure.

    Kafka Connect is slow to report departed workers itself. Finding a start time can read megabytes of a log,
    so `dated` caches the results between checks and is updated in place.
    """
    members = ConnectMembers(cluster.pool, lambda: snapshot)
    failed = [connector for connector in seen.connectors if connector.can_restart]
    cache = {} if dated is None else dated
    known = {
        connector.key: cache[connector.key]
        for connector in failed
        if cache.get(connector.key, (None,))[0] == connector
    }
    new = [connector for connector in failed if connector.key not in known]
    with_times = await load_state_times(cluster.pool, snapshot.topics, new)
    known |= {connector.key: (connector, updated) for connector, updated in zip(new, with_times, strict=True)}
    cache.clear()
    cache |= known
    connectors = [
        known[connector.key][1] if connector.key in known else connector for connector in seen.connectors
    ]
    return replace(seen, connectors=await members.mark_departed_workers(connectors))


async def fetch_connector_report(target: ConnectionConfig) -> ConnectorReport:
    """Fetch the connectors from all Connect workers. An error becomes the report's `reason`."""
    try:
        result = await list_all_connectors(create_workers(target))
        return ConnectorReport(result.connectors, result.reason)
    except AdapterError as error:
        return ConnectorReport(reason=str(error))
