"""The shell commands that carry out a problem's next step."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.problems.model import TRANSACTION_KINDS, Problem, SuggestedAction
from ktui.tui.text.voter_steps import add_voter_step, replace_voter_steps

DISK_RELIEF_PERCENT: Final = 80
"""The usage that is suggested as the goal for a nearly full disk, which is enough to end the problem."""


def next_command(problem: Problem) -> str | None:
    """Return the shell command for the next step on the current cluster, or None if no command applies."""
    if arguments := cli_arguments(problem):
        return suggest(*arguments)
    return " && ".join(voter_steps(problem)) or None


def voter_steps(problem: Problem) -> Sequence[str]:
    """Return the commands for a next step that changes the voters, or nothing for any other."""
    if problem.next is SuggestedAction.REPLACE_VOTER:
        return replace_voter_steps(problem.subject.controller, problem.subject.directory_id)
    return (add_voter_step(problem.subject.controller),) if problem.next is SuggestedAction.ADD_VOTER else ()


def cli_arguments(problem: Problem) -> Sequence[str]:
    """Return the ktui arguments that carry out the problem's next step, or an empty sequence if no command applies."""
    subject = problem.subject
    match problem.next:
        case SuggestedAction.WHY if subject.group is not None:
            return ("group", "why", Positional(subject.group))
        case SuggestedAction.DIAGNOSE_BROKER:
            return ("broker", "why", str(subject.broker))
        case SuggestedAction.RESTART if subject.connector is not None:
            if subject.connect is None:
                return ("connector", "restart", Positional(subject.connector))
            name = subject.connector.removesuffix(f" at {subject.connect}")
            return ("connector", "restart", Positional(name), "--kafka-connect", subject.connect)
        case SuggestedAction.ELECT:
            return ("partition", "elect", "--all-topic-partitions")
        case SuggestedAction.REASSIGN if subject.topic is not None:
            factor = str(problem.replication_factor)
            return ("partition", "reassign", "--topic", subject.topic, "--replication-factor", factor)
        case SuggestedAction.FREE_SPACE:
            needs_relief = 100 * (problem.impact.used or 0) > DISK_RELIEF_PERCENT
            return ("partition", "balance", *(("--below", str(DISK_RELIEF_PERCENT)) if needs_relief else ()))
        case SuggestedAction.CLEAR_THROTTLE:
            return ("partition", "reassignments", "--clear-throttle")
        case SuggestedAction.ABORT if subject.topic is not None:
            where = ("--partition", str(subject.place), "--start-offset", str(subject.start_offset))
            return ("transaction", "abort", Positional(subject.topic), *where)
        case SuggestedAction.INVESTIGATE if problem.kind in TRANSACTION_KINDS:
            return ("transaction", "list", *(() if subject.topic is None else ("--topic", subject.topic)))
        case SuggestedAction.CHECK_UPGRADE:
            return ("upgrade", "check")
        case SuggestedAction.CHECK_MIRROR:
            return ("mirror", "status")
        case _:
            return ()
