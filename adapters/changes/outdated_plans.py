"""Refuses a plan whose facts someone else has changed while the user was reviewing it."""

from dataclasses import replace

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.common.errors import GuardError


def as_reviewed(plan: ChangePlan) -> ChangePlan:
    """Mark a plan that has waited at a prompt or in a dialog. A script relies on none of its plan's facts."""
    return replace(plan, is_reviewed=True)


def outdated_plan_error(what_changed: str) -> GuardError:
    """Return the refusal. `what_changed` is a clause without a period."""
    text = f"This change was refused: since the plan was made, {what_changed}."
    return GuardError(GuardName.OUTDATED, f"{text} Start again to review a new plan.")
