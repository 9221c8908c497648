"""The base operation for changes after which a connector should run. It is polled until its state settles."""

import time
from abc import abstractmethod
from collections.abc import Callable
from typing import Any, Final

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange, ConnectorOperation
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.model import RUNNING, TRANSIENT_STATES, Connector

_STABLE_FRACTION: Final = 0.2
"""The fraction of the wait for which a state must last to count as settled.

A restarted task may fail again on the same unreadable record.
"""


class RunningOperation[C: ConnectorChange](ConnectorOperation[C]):
    """The base class for operations that wait for a connector's state to settle, and report whether it runs."""

    fails = "failed"
    """The phrase used in the outcome if the connector has failed."""

    @abstractmethod
    def proof(self, change: C) -> Proof[Any]:
        """Return a `Proof` that the change was applied, for use after a lost response.

        A running connector is not proof, because it also keeps running if the request never arrived.
        """

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: C) -> ChangeEvidence:
        lost = await self.send(context, plan, change)
        if lost is not None and not await context.wait_for_proof(self.proof(change), backs_off=True):
            return ChangeEvidence(
                lost, False, unknown=f"It is unknown whether {change.connector} was {self.done}."
            )
        found = await wait_until_settled(context, change)
        if found is not None and self.has_taken_effect(found):
            state_text = "is running" if found.state == RUNNING else f"is still {found.state.lower()}"
            return ChangeEvidence(lost, True, done=f"{change.connector} was {self.done} and {state_text}.")
        return ChangeEvidence(
            lost, True, done=self._describe_failure(change.connector, found), is_complete=False
        )

    def has_taken_effect(self, found: Connector | None) -> bool:
        """Return whether the connector exists and nothing in it is failed or in transition.

        A paused or stopped connector stays in that state, which counts as success.
        """
        return (
            found is not None and not found.has_failed and not TRANSIENT_STATES.intersection(_states(found))
        )

    def _describe_failure(self, name: str, found: Connector | None) -> str:
        """Return a message that explains why the connector is not running after the change."""
        if found is None:
            return f"The Connect worker accepted the request, but no longer reports the status of {name}."
        if not found.has_failed:
            return f"{name} was {self.done}, but is not fully running yet."
        traces = [found.trace, *(task.trace for task in found.failed)]
        cause = next(
            (cause for trace in traces if (cause := summarize_trace(trace))), "the worker reported no cause"
        )
        return f"{name} was {self.done} and {self.fails}: {cause}"


def _never(found: Connector) -> bool:
    """Return False for every connector. This is the default early-exit predicate when waiting for a stable state."""
    del found
    return False


async def wait_until_settled(
    context: ApplyContext,
    change: ConnectorChange,
    is_sure: Callable[[Connector], bool] = _never,
    *,
    backs_off: bool = False,
) -> Connector | None:
    """Poll the connector until its state stops changing or `is_sure` accepts it, and return its status.

    On timeout, returns the last result, which is None if the status could not be read.
    """
    since = time.monotonic()
    states: tuple[str, ...] = ()

    async def poll() -> Connector | None:
        return unknown_to_none(await best_effort(change.worker.connector(change.connector)))

    def is_settled(found: Connector | None) -> bool:
        nonlocal since, states
        current = () if found is None else _states(found)
        if current != states:
            states = current
            since = time.monotonic()
        if found is None or TRANSIENT_STATES.intersection(current):
            return False
        return is_sure(found) or time.monotonic() - since >= _STABLE_FRACTION * context.patience.wait_s

    return await context.patience.poll_until(poll, is_settled, backs_off=backs_off)


def _states(found: Connector) -> tuple[str, ...]:
    """Return the state of the connector, followed by the state of each of its tasks."""
    return (found.state, *(task.state for task in found.tasks))
