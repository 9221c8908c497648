"""Restarts a failed connector, its failed tasks, or both. Healthy tasks are left alone."""

from functools import partial

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.connectors.running_operation import RunningOperation
from ktui.adapters.changes.evidence import Proof
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.common.errors import AdapterError, NothingToDoError
from ktui.adapters.connectors.model import Connector


class RestartConnector(ConnectorChange):
    """A request to restart the failed parts of a connector."""

    __slots__ = ()


class RestartConnectorOperation(RunningOperation[RestartConnector]):
    """The operation that restarts a failed connector or its failed tasks, and checks that they stay running."""

    name = "restart-connector"
    change = RestartConnector
    documented_changes = (
        DocumentedChange("restart a failed connector or its failed tasks", "connector restart"),
    )
    done = "restarted"
    fails = "failed again"
    verb = "restart"
    request = ("POST", "/restart?includeTasks=true&onlyFailed=true")
    no_undo = "not needed. The connector resumes from its last offsets."

    def check_state(self, found: Connector) -> None:
        """Raise NothingToDoError if neither the connector nor any of its tasks has failed."""
        if not found.can_restart:
            text = f"Nothing was restarted: neither {found.name} nor any of its tasks has failed."
            raise NothingToDoError(text)

    async def send(self, context: ApplyContext, plan: ChangePlan, change: RestartConnector) -> str | None:
        """Send the restart request. Return the reason if its outcome is unknown, or None.

        Workers before 3.0 restart only the connector and return no body, so each failed task is then restarted
        separately.
        """
        context.report_sent(plan)
        worker = change.worker
        name = change.connector
        method, action = self.request
        response, lost = await context.await_response(worker.send(method, name, action))
        if response is not None or lost is not None:
            return lost
        found = await best_effort(worker.connector(name))
        if found is UNKNOWN:
            return "The Connect worker did not report which tasks have failed."
        for task in found.failed:
            try:
                _, lost = await context.await_response(worker.send(method, name, f"/tasks/{task.id}/restart"))
            except AdapterError as error:  # Not "nothing was sent": the connector itself was restarted.
                lost = str(error)
            if lost is not None:
                return lost
        return None

    def proof(self, change: RestartConnector) -> Proof[bool]:
        """Return a `Proof` that the connector and its tasks have left the FAILED state, which they never do unaided."""
        return Proof(True, partial(self.is_applied, change))
