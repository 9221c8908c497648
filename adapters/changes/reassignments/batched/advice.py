"""The advice for an unfinished run."""

from ktui.adapters.changes.reassignments.batched.journal import CANCEL_COMMAND, RESUME_COMMAND


def how_to_continue() -> str:
    return f"To continue, run `{RESUME_COMMAND}`. To give up and remove the throttle, run `{CANCEL_COMMAND}`."
