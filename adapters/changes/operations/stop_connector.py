"""Stops a connector and shuts down its tasks until it is resumed. Offsets can only be changed in this state."""

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import (
    CONFIRM_BY_NAME,
    ConnectorChange,
    ConnectorOperation,
)
from ktui.adapters.connectors.model import STOPPED, Connector


class StopConnector(ConnectorChange):
    """A request to stop a connector, which keeps its configuration."""

    __slots__ = ()


class StopConnectorOperation(ConnectorOperation[StopConnector]):
    """The operation that stops a connector and waits until it has no tasks."""

    name = "stop-connector"
    change = StopConnector
    documented_changes = (DocumentedChange("stop a connector", "connector stop"),)
    done = "stopped"
    verb = "stop"
    confirm_option = CONFIRM_BY_NAME
    request = ("PUT", "/stop")
    undo_verb = "resume"

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector is stopped and has no tasks."""
        return found is not None and found.state == STOPPED and not found.tasks
