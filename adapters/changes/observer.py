"""Lets a command follow all that its executors plan and apply, whichever handler drives them."""

import asyncio
from contextvars import ContextVar
from typing import Protocol

from ktui.adapters.common.errors import AdapterError, UnknownOutcomeError
lazy from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan


class ChangeObserver(Protocol):
    def planned(self, plan: ChangePlan) -> None: ...
    def finished(self, plan: ChangePlan, result: ChangeOutcome | BaseException) -> None: ...


OBSERVER: ContextVar[ChangeObserver | None] = ContextVar("change_observer", default=None)


def failure_of(error: BaseException) -> BaseException:
    """Return the error that says how a change has ended. For an interruption, that is its cause."""
    return (error.__cause__ or error) if isinstance(error, asyncio.CancelledError) else error


def is_unapplied(error: BaseException) -> bool:
    """Return whether a change that ended with this error is known not to have been applied."""
    failure = failure_of(error)
    return isinstance(failure, AdapterError) and not isinstance(failure, UnknownOutcomeError)
