"""The text that follows a problem's title."""

from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.tui.text.sanitise import safe


def describe_reason(problem: Problem) -> str:
    """Return the text that follows a problem's title. A wrong address has its reason as the title."""
    if problem.kind is ProblemKind.WRONG_ADDRESS:
        return f"requests for broker {problem.subject.broker}'s partitions fail at this address"
    return safe(problem.reason or "")
