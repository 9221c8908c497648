"""Orders the nodes that are down into one recovery list, in which each step can work after those before it."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.problems.model import (
    CONTROL_PLANE_KINDS,
    Problem,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)

type RecoveryStep = tuple[Problem, ...]
"""Problems of one kind that can be fixed in any order."""

_ACTIONS: Final = (SuggestedAction.START, SuggestedAction.CHECK_BROKER, SuggestedAction.RESTART_BROKER)
_DOWN_KINDS: Final = (ProblemKind.BROKER_FENCED, ProblemKind.BROKER_MISSING)
_BROKER_KINDS: Final = (ProblemKind.BROKER_NOT_RESPONDING, ProblemKind.BROKER_MISSING)
_CHECK_ZOOKEEPER: Final = Problem(
    ProblemKind.ZOOKEEPER_UNREACHABLE,
    ProblemSubject(),
    Severity.AMBER,
    next=SuggestedAction.START,
    may_be_running=True,
)
"""The step for a ZooKeeper that is only suspected to be down, and so is not among the problems."""


def recovery_steps(problems: Iterable[Problem]) -> list[RecoveryStep]:
    """Return the steps that bring all nodes back: ZooKeeper or the quorum, the brokers, then spare controllers."""
    listed = _active_and_required(list(problems))
    if any(problem.next is SuggestedAction.AUTHENTICATE for problem in listed):
        return []  # the other problems may be out of date

    def of(*kinds: ProblemKind) -> list[Problem]:
        return [each for kind in kinds for each in listed if each.kind is kind and each.next in _ACTIONS]

    brokers = of(*_BROKER_KINDS)
    awaited = {broker for problem in brokers for broker in problem.start_first or ()}
    brokers += [
        each for each in listed if each.kind is ProblemKind.BROKER_FENCED and each.subject.broker in awaited
    ]
    broker_ids = {problem.subject.broker for problem in brokers}
    is_zookeeper_suspected = any(problem.blocked_by and problem.failure for problem in brokers)
    steps: list[RecoveryStep] = [(_CHECK_ZOOKEEPER,)] if is_zookeeper_suspected else []
    voters: set[int] = set()
    for problem in (each for kind in CONTROL_PLANE_KINDS for each in listed if each.kind is kind):
        if problem.next is not SuggestedAction.START:
            is_down = problem.next is not SuggestedAction.CHECK_NETWORK
            steps += [(problem,)] if is_down and not problem.explained_by else []
        elif problem.subject.controllers and broker_ids.issuperset(problem.subject.controllers):
            voters.update(problem.subject.controllers)  # combined nodes, which return with their brokers
        else:
            steps.append((problem,))
    if unreachable := of(ProblemKind.CLUSTER_UNREACHABLE):
        if unreachable[0].may_be_network:  # which would explain the other steps too
            return [tuple(unreachable), *steps]
        return [*steps, tuple(unreachable)]
    steps += _broker_steps([problem for problem in brokers if problem.subject.broker in voters])
    steps += _broker_steps([problem for problem in brokers if problem.subject.broker not in voters])
    spare = (each for each in of(ProblemKind.CONTROLLER_MISSING) if each.subject.controller not in broker_ids)
    return steps + [(each,) for each in spare if each.explained_by is None]


def _active_and_required(problems: Sequence[Problem]) -> list[Problem]:
    """Return the problems that affect health, and those that must be fixed first even if snoozed or ignored."""
    listed = [problem for problem in problems if problem.affects_health]
    blockers = {problem.blocked_by for problem in listed}
    listed += [problem for problem in problems if problem.kind in blockers and not problem.affects_health]
    down = {problem.subject.broker: problem for problem in problems if problem.kind in _DOWN_KINDS}
    included = {broker for broker, problem in down.items() if problem.affects_health}
    for problem in listed:  # This also visits the appended brokers, which may wait for others.
        for broker in set(problem.start_first or ()) - included:
            included.add(broker)
            ignored = replace(
                problem, subject=ProblemSubject(broker=broker), start_first=None, may_be_running=False
            )
            listed.append(down.get(broker, ignored))
    return listed


def _broker_steps(pending: Sequence[Problem]) -> Iterator[RecoveryStep]:
    """Yield the brokers in groups, each broker after those that have newer data."""
    while pending:
        ids = {problem.subject.broker for problem in pending}
        ready = [problem for problem in pending if ids.isdisjoint(problem.start_first or ())] or pending
        first = min(ready, key=lambda problem: problem.may_be_running)
        step = {
            problem.key: problem
            for problem in ready
            if (problem.kind, problem.next, problem.may_be_running)
            == (first.kind, first.next, first.may_be_running)
        }
        yield tuple(sorted(step.values(), key=lambda problem: problem.subject.broker or 0))
        pending = [problem for problem in pending if problem.key not in step]


def with_prerequisites(problems: Sequence[Problem]) -> list[Problem]:
    """Mark the brokers that cannot rejoin until ZooKeeper or the quorum is back, and the voters' order."""
    problems = _with_voter_order(problems)
    lost = (each for kind in CONTROL_PLANE_KINDS for each in problems if each.kind is kind)
    blocker = next((problem for problem in lost if problem.next is SuggestedAction.START), None)
    return [
        replace(problem, blocked_by=blocker.kind, first_may_be_running=blocker.may_be_running)
        if blocker is not None
        and problem.kind is ProblemKind.BROKER_MISSING
        and problem.subject.broker not in blocker.subject.controllers
        else problem
        for problem in problems
    ]


def _with_voter_order(problems: Sequence[Problem]) -> list[Problem]:
    """Give the controllers of combined nodes their brokers' start order, since starting one starts both."""
    brokers = {problem.subject.broker: problem for problem in problems if problem.kind in _BROKER_KINDS}

    def ordered(problem: Problem) -> Problem:
        subject = problem.subject
        nodes = subject.controllers if subject.controller is None else (subject.controller,)
        if problem.next is not SuggestedAction.START or not all(node in brokers for node in nodes):
            return problem
        voters = [brokers[node] for node in nodes]
        if not any(voter.start_first for voter in voters):
            return problem
        if problem.kind is ProblemKind.CONTROLLER_MISSING:
            return replace(problem, start_first=voters[0].start_first)
        order = (voter.subject.broker for step in _broker_steps(voters) for voter in step)
        return replace(problem, start_first=tuple(node for node in order if node is not None))

    return list(map(ordered, problems))
