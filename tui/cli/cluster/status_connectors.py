"""What `ktui status` says of connectors, where a worker of Kafka Connect was named."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.clusters import ask_all, workers_of
from ktui.adapters.connectors.members import ConnectMembers
from ktui.adapters.connectors.model import Connector, ConnectorsView, worst_first
from ktui.adapters.connectors.status_log import with_states_since
from ktui.frozen import frozen
from ktui.tui.cli.exits import Exit
from ktui.tui.text.connector_words import NO_CAUSE
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors.lines import failures

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.adapters.live.one_round import OpenCluster

Dated = dict[str, tuple[Connector, Connector]]
"""By key: a connector as it was told, and with the moments since when it has been so."""


@frozen
class ConnectorsSeen:
    """`reason`: why they, or some of them, are not known."""

    connectors: tuple[Connector, ...] = ()
    reason: str | None = None

    @property
    def failed(self) -> list[Connector]:
        return sorted((each for each in self.connectors if each.has_failed), key=worst_first)

    @property
    def view(self) -> ConnectorsView:
        """For who says what is wrong with them."""
        is_told = self.reason is None or self.connectors
        return ConnectorsView(self.connectors if is_told else None, self.reason)

    @property
    def verdict(self) -> Exit:
        if self.failed:
            return Exit.UNHEALTHY
        return Exit.DONE if self.reason is None else Exit.NO_CONNECTION

    def lines(self) -> Iterator[str]:
        yield ""
        if self.reason is not None:
            yield f"Connectors  {'incomplete' if self.connectors else 'unknown'}: {safe(self.reason)}"
        if self.reason is None or self.connectors:
            yield f"Connectors  {len(self.failed)} of {len(self.connectors)} failed"
        for connector in self.failed:
            for who, trace in failures(connector):
                cause = cause_of(trace) or NO_CAUSE
                yield f"  {safe(connector.key)}: {who} failed: {safe(cause)}"

    def document(self) -> dict[str, Any]:
        return {
            "total": None if self.reason is not None and not self.connectors else len(self.connectors),
            "failed": [
                {
                    "name": connector.name,
                    "connect": connector.connect,
                    "state": connector.state,
                    "tasks": [task.id for task in connector.failed],
                    "cause": next((cause_of(trace) for _, trace in failures(connector)), None),
                }
                for connector in self.failed
            ],
            "reason": self.reason,
        }


async def with_members(
    seen: ConnectorsSeen, cluster: OpenCluster, snapshot: ClusterSnapshot, dated: Dated | None = None
) -> ConnectorsSeen:
    """With the workers that are gone, of which Kafka Connect tells late, and since when what failed has.

    `dated`: what was found at the last look; it takes what this one finds. Megabytes of a log may be read for it.
    """
    members = ConnectMembers(cluster.pool, lambda: snapshot)
    failed = [each for each in seen.connectors if each.can_restart]
    before = {} if dated is None else dated
    known = {each.key: before[each.key] for each in failed if before.get(each.key, (None,))[0] == each}
    new = [each for each in failed if each.key not in known]
    told = await with_states_since(cluster.pool, snapshot.topics, new)
    known |= {each.key: (each, found) for each, found in zip(new, told, strict=True)}
    before.clear()
    before |= known
    connectors = [known[each.key][1] if each.key in known else each for each in seen.connectors]
    return replace(seen, connectors=await members.marked(connectors))


async def look_at_connectors(target: ConnectionConfig) -> ConnectorsSeen:
    try:
        told = await ask_all(workers_of(target))
        return ConnectorsSeen(told.connectors, told.reason)
    except AdapterError as error:
        return ConnectorsSeen(reason=str(error))
