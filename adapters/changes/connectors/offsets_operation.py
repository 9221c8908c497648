"""The base operation for changing a connector's offsets, which workers only allow while it is stopped."""

from abc import abstractmethod
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.connectors.connector_operation import (
    CONFIRM_BY_NAME,
    ConnectorChange,
    ConnectorOperation,
    connector_undo_command,
)
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.outdated_plans import outdated_plan_error
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.connectors.model import STOPPED, Connector
from ktui.adapters.connectors.offsets import SourceOffset
from ktui.frozen import frozen

_EXTERNAL_OFFSETS_NOTE: Final = (
    "This connector may also store offsets in an external system. Change those offsets separately."
)
Offsets = tuple[SourceOffset, ...]


@frozen
class ConnectorOffsetsChange(ConnectorChange):
    """The base class for changes to the offsets of a stopped connector."""

    offsets: Offsets = ()
    """The offsets to set. Depending on the operation, the others are kept or deleted."""
    before: Offsets = ()
    """All the connector's offsets when the plan was made."""


class ConnectorOffsetsOperation[C: ConnectorOffsetsChange](ConnectorOperation[C]):
    """The base class for operations that change the offsets of a stopped connector."""

    confirm_option = CONFIRM_BY_NAME

    def check_state(self, found: Connector) -> None:
        """Raise RequestError unless the connector is stopped."""
        if found.state != STOPPED:
            reason = f"the connector is {found.state.lower()}. Stop it first"
            raise PreconditionError("NOT_STOPPED", f"Cannot change the offsets of {found.name}: {reason}.")

    async def plan(self, context: PlanContext, change: C) -> PlanDraft:
        draft = await super().plan(context, change)
        change = replace(change, before=await change.worker.offsets(change.connector))
        steps = tuple(self.diff_lines(change))
        if not steps:
            raise NothingToDoError(f"{change.connector} already has these offsets.")

        def check(now: Offsets) -> None:
            if not self.offsets_match(change, now) and _replaced(change, now) != _replaced(
                change, change.before
            ):
                raise outdated_plan_error(f"the offsets of {change.connector} have changed")

        read = partial(change.worker.offsets, change.connector)
        undo = self.undo(change, context.target)
        shown = Precondition("connector offsets", change.before, lambda _: read(), check, is_advisory=True)
        return replace(draft, change=change, facts=(*draft.facts, *steps), undo=undo, preconditions=(shown,))

    def undo(self, change: C, target: ConnectionConfig) -> str:
        """Return the plan's text on how to restore the previous offsets."""
        if not change.before:
            command = connector_undo_command("reset-offsets", change, target)
            return f"run `{command}` (the connector currently has no offsets)."
        return (
            "restore the previous offsets: "
            f"{', '.join(f'{entry.partition_text}={entry.offset_text}' for entry in change.before)}."
        )

    @abstractmethod
    def diff_lines(self, change: C) -> Iterator[str]:
        """Yield an "old → new" plan line for each offset that changes."""

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: C) -> ChangeEvidence:
        context.report_sent(plan)
        method, action = self.request
        response, lost = await context.await_response(
            change.worker.send(method, change.connector, action, self.body(change))
        )
        outcome = await self.verify(context, change, lost)
        notes = (_EXTERNAL_OFFSETS_NOTE,) if "externally" in str(response) else ()
        return replace(outcome, notes=(*outcome.notes, *notes))

    async def is_applied(self, change: C) -> bool:
        """Read the connector's offsets and return whether they reflect the change."""
        return self.offsets_match(change, await change.worker.offsets(change.connector))

    @abstractmethod
    def offsets_match(self, change: C, offsets: Offsets) -> bool:
        """Return whether the connector's current offsets reflect the change."""

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector exists and is stopped."""
        return found is not None and found.state == STOPPED


def _replaced(change: ConnectorOffsetsChange, current: Offsets) -> Mapping[object, object]:
    """Return the offsets that the change would overwrite. A change that names none deletes them all."""
    keys = {entry.partition_key for entry in change.offsets or current}
    return {entry.partition_key: entry.offset for entry in current if entry.partition_key in keys}
