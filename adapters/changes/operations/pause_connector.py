"""Pauses a connector. Its tasks stay assigned but do no work until it is resumed."""

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import ConnectorChange, ConnectorOperation
from ktui.adapters.connectors.model import PAUSED, Connector


class PauseConnector(ConnectorChange):
    """A request to pause a connector, which keeps its tasks assigned."""

    __slots__ = ()


class PauseConnectorOperation(ConnectorOperation[PauseConnector]):
    """The operation that pauses a connector and waits until none of its tasks is running."""

    name = "pause-connector"
    change = PauseConnector
    documented_changes = (DocumentedChange("pause a connector", "connector pause"),)
    done = "paused"
    verb = "pause"
    request = ("PUT", "/pause")
    undo_verb = "resume"

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector is paused and none of its tasks is running."""
        return found is not None and found.state == PAUSED and not found.running
