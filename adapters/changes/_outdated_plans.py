"""Refuses a plan whose facts someone else has changed while the user was reviewing it.

A fact that cannot be read again counts as unchanged, and a new plan always shows what caused the refusal.
"""

from __future__ import annotations

import time
from typing import Final

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.common.errors import GuardError

_FRESH_S: Final = 1.0
"""The age up to which nobody can have reviewed a plan, so that reading its facts again would only add round trips."""


def is_fresh(plan: ChangePlan) -> bool:
    """Return whether the plan was only just made. This uses the wall clock, which also runs while a laptop sleeps."""
    return 0 <= time.time() - plan._planned_at < _FRESH_S


def outdated_plan_error(what_changed: str) -> GuardError:
    """Return the refusal. `what_changed` is a clause without a period."""
    return GuardError(
        GuardName.OUTDATED,
        f"Nothing was changed: since the plan was made, {what_changed}. Start again to review a new plan.",
    )
