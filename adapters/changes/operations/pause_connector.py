"""A connector that keeps its tasks, which do nothing until it is resumed."""

from __future__ import annotations

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import ConnectorChange, ConnectorOperation
from ktui.adapters.connectors.model import PAUSED, Connector


class PauseConnector(ConnectorChange):
    """Its tasks stay where they are."""

    __slots__ = ()


class PauseConnectorOperation(ConnectorOperation[PauseConnector]):
    name = "pause-connector"
    change = PauseConnector
    uses = (DocumentedChange("pause a connector", "connector pause"),)
    done = "paused"
    verb = "pause"
    request = ("PUT", "/pause")
    undone_by = "resume"

    def has_taken_effect(self, found: Connector | None) -> bool:
        return found is not None and found.state == PAUSED and not found.running
