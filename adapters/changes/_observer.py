"""Lets a command follow all that its executors plan and apply, whichever handler drives them."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan


class ChangeObserver(Protocol):
    def planned(self, plan: ChangePlan) -> None: ...

    def finished(self, plan: ChangePlan, result: ChangeOutcome | BaseException) -> None: ...


OBSERVER: ContextVar[ChangeObserver | None] = ContextVar("change_observer", default=None)
