"""A connector without tasks until it is resumed; only then its offsets can be changed."""

from __future__ import annotations

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import (
    NAME_AGAIN,
    ConnectorChange,
    ConnectorOperation,
)
from ktui.adapters.connectors.model import STOPPED, Connector


class StopConnector(ConnectorChange):
    """Its configuration stays."""

    __slots__ = ()


class StopConnectorOperation(ConnectorOperation[StopConnector]):
    name = "stop-connector"
    change = StopConnector
    uses = (DocumentedChange("stop a connector", "connector stop"),)
    done = "stopped"
    verb = "stop"
    typed_again = NAME_AGAIN
    request = ("PUT", "/stop")
    undone_by = "resume"

    def has_taken_effect(self, found: Connector | None) -> bool:
        return found is not None and found.state == STOPPED and not found.tasks
