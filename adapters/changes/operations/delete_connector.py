"""Deletes a connector and its configuration."""

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import (
    CONFIRM_BY_NAME,
    ConnectorChange,
    ConnectorOperation,
)
from ktui.adapters.connectors.model import Connector


class DeleteConnector(ConnectorChange):
    """A request to delete a connector."""

    __slots__ = ()


class DeleteConnectorOperation(ConnectorOperation[DeleteConnector]):
    """The operation that deletes a connector and waits until the worker no longer reports it."""

    name = "delete-connector"
    change = DeleteConnector
    documented_changes = (DocumentedChange("delete a connector", "connector delete"),)
    done = "deleted"
    verb = "delete"
    confirm_option = CONFIRM_BY_NAME
    request = ("DELETE", "")
    no_undo = (
        "not possible. The configuration is deleted, but the offsets are kept: a new connector with the same "
        "name resumes from them."
    )

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector no longer exists."""
        return found is None
