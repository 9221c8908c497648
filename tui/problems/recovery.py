"""The text of the recovery list, such as `start ZooKeeper, then brokers 2 and 3`."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.formats import counted, plural
from ktui.adapters.problems.model import ProblemKind, SuggestedAction
from ktui.adapters.problems.recovery import RecoveryStep
from ktui.tui.problems.descriptions import join_with_conjunction, next_step, start_verb

_MAX_NAMED_BROKERS: Final = 6


def describe_step(step: RecoveryStep) -> str:
    """Describe one step of the recovery list."""
    first = step[0]
    if (
        first.kind is ProblemKind.NO_CONTROLLER
        and first.next is SuggestedAction.INVESTIGATE
        and first.impact.count
        and first.may_follow_from
    ):
        return next_step(first).words
    if first.kind is ProblemKind.NO_CONTROLLER and first.next is not SuggestedAction.START:
        return "wait for the election" if first.next is SuggestedAction.WAIT else "check the controller logs"
    if first.kind is ProblemKind.NO_CONTROLLER and first.explained_by:
        return "check the controllers"  # no node responds, and they may only be behind a firewall
    if first.subject.broker is None:
        return next_step(first).words
    names = [str(problem.subject.broker) for problem in step[:_MAX_NAMED_BROKERS]]
    names += [f"{len(step) - len(names):,} more"] if len(step) > len(names) else []
    text = f"{start_verb(first)} {plural(len(step), 'broker')} {join_with_conjunction(names, 'and')}"
    has_no_safe_order = len(step) > 1 and any(problem.start_first == () for problem in step)
    return f"{text} with unclean elections off" if has_no_safe_order else text


def describe_recovery(steps: Sequence[RecoveryStep], width: int | None = None) -> str:
    """Describe the steps in order, and only count the last ones if they do not fit in `width`."""
    phrases = list(map(describe_step, steps))
    phrases = [
        phrase.removeprefix("start ") if previous.startswith("start ") else phrase
        for previous, phrase in zip(("", *phrases), phrases, strict=False)
    ]
    text = ", then ".join(phrases)
    while width is not None and len(text) > width and len(phrases) > 1:
        phrases.pop()
        text = ", then ".join([*phrases, counted(len(steps) - len(phrases), "more step")])
    return text
