"""Resumes a paused or stopped connector from where it left off."""

from typing import Final

from ktui.adapters.changes.change import DocumentedChange
from ktui.adapters.changes.connectors.connector_operation import ConnectorChange, ConnectorOperation
from ktui.adapters.changes.connectors.running_operation import wait_until_settled
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.connectors.model import PAUSED, STOPPED, TRANSIENT_STATES, Connector

_STILL_FAILED: Final = "The connector or one of its tasks has failed and will not run until it is restarted."


class ResumeConnector(ConnectorChange):
    """A request to resume a connector. Failed tasks are not restarted."""

    __slots__ = ()


class ResumeConnectorOperation(ConnectorOperation[ResumeConnector]):
    """The operation that resumes a connector and waits until neither it nor its tasks are paused."""

    name = "resume-connector"
    change = ResumeConnector
    documented_changes = (DocumentedChange("resume a connector", "connector resume"),)
    done = "resumed"
    verb = "resume"
    request = ("PUT", "/resume")
    undo_verb = "pause"

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector has left the paused or stopped state and no task is paused."""
        if found is None or found.state in (PAUSED, STOPPED, *TRANSIENT_STATES):
            return False
        return all(task.state != PAUSED for task in found.tasks)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: ResumeConnector) -> ChangeEvidence:
        """Resume the connector and wait for its state to settle.

        Its tasks may start a little later, and a connector with no work has none.
        """
        lost = await self.send(context, plan, change)
        found = await wait_until_settled(
            context,
            change,
            lambda found: bool(found.tasks) and self.has_taken_effect(found),
            backs_off=lost is not None,
        )
        return ChangeEvidence(
            lost,
            self.has_taken_effect(found),
            done=f"{change.connector} is resumed.",
            unknown=f"It is unknown whether {change.connector} was resumed.",
            unconfirmed=f"The Connect worker accepted the request, but {change.connector} has not resumed yet.",
            notes=(_STILL_FAILED,) if found is not None and found.can_restart else (),
        )
