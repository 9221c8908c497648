"""A connector that shall run afterwards: it is looked at until its states no longer change."""

from __future__ import annotations

import time
from abc import abstractmethod
from collections.abc import Callable
from typing import Any, Final, TypeVar

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange, ConnectorOperation
from ktui.adapters.changes.endings import Evidence, Proof
from ktui.adapters.changes.extras import best_effort, or_none
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.plan import Plan
from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.model import BETWEEN, RUNNING, Connector

C = TypeVar("C", bound=ConnectorChange)
_HOLDS: Final = 0.2
"""A state counts when it has lasted this share of the wait: a record that cannot be read fails a task again."""


class RunningOperation(ConnectorOperation[C]):
    fails = "failed"
    """What is said of a connector that does not run."""

    @abstractmethod
    def proof(self, change: C) -> Proof[Any]:
        """Of the change itself, where its answer was lost: a connector runs on with what it had, too."""

    async def apply(self, context: ApplyContext, plan: Plan, change: C) -> Evidence:
        lost = await self.send(context, plan, change)
        if lost is not None and not await context.sees(self.proof(change)):
            return Evidence(lost, False, unknown=f"It is unknown whether {change.connector} was {self.done}.")
        found = await settled(context, change)
        if found is not None and self.has_taken_effect(found):
            runs = "is running" if found.state == RUNNING else f"is still {found.state.lower()}"
            return Evidence(lost, True, done=f"{change.connector} was {self.done} and {runs}.")
        return Evidence(lost, True, done=self._trouble(change.connector, found), is_whole=False)

    def has_taken_effect(self, found: Connector | None) -> bool:
        """One that is paused or stopped stays so."""
        return found is not None and not found.has_failed and not BETWEEN.intersection(_states(found))

    def _trouble(self, name: str, found: Connector | None) -> str:
        if found is None:
            return f"The Connect worker accepted the request, but no longer reports the status of {name}."
        if not found.has_failed:
            return f"{name} was {self.done}, but is not fully running yet."
        traces = [found.trace, *(task.trace for task in found.failed)]
        cause = next(
            (cause for trace in traces if (cause := cause_of(trace))), "the worker reported no cause"
        )
        return f"{name} was {self.done} and {self.fails}: {cause}"


def _nothing(found: Connector) -> bool:
    del found
    return False


async def settled(
    context: ApplyContext, change: ConnectorChange, is_sure: Callable[[Connector], bool] = _nothing
) -> Connector | None:
    """As it is when its states no longer change, or `is_sure`; the last look when the time is up."""
    since = time.monotonic()
    states: tuple[str, ...] = ()

    async def look() -> Connector | None:
        return or_none(await best_effort(change.worker.connector(change.connector)))

    def is_over(found: Connector | None) -> bool:
        nonlocal since, states
        now = () if found is None else _states(found)
        if now != states:
            states, since = now, time.monotonic()
        if found is None or BETWEEN.intersection(now):
            return False
        return is_sure(found) or time.monotonic() - since >= _HOLDS * context.patience.wait_s

    return await context.patience.until(look, is_over)


def _states(found: Connector) -> tuple[str, ...]:
    return (found.state, *(task.state for task in found.tasks))
