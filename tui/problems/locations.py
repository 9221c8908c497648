"""The location that `enter` opens for each problem."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.problems.model import TRANSACTION_KINDS, Problem, ProblemKind
from ktui.tui.actions.page_stack import Location, ScreenName

_BY_KIND: Final[Mapping[ProblemKind, ScreenName]] = {
    ProblemKind.CLUSTER_UNREACHABLE: ScreenName.BROKERS,
    ProblemKind.CLUSTER_MISMATCH: ScreenName.BROKERS,
    ProblemKind.NO_CONTROLLER: ScreenName.QUORUM,
    ProblemKind.ZOOKEEPER_UNREACHABLE: ScreenName.QUORUM,
    ProblemKind.ZOOKEEPER_SERVER_MISSING: ScreenName.QUORUM,
    ProblemKind.DUPLICATE_ADDRESS: ScreenName.BROKERS,
    ProblemKind.WRONG_ADDRESS: ScreenName.BROKERS,
    ProblemKind.CONTROLLER_MISSING: ScreenName.QUORUM,
    ProblemKind.MOVE_STUCK: ScreenName.REASSIGNMENTS,
    ProblemKind.THROTTLE_LEFT: ScreenName.REASSIGNMENTS,
    ProblemKind.CERTIFICATE_ENDS: ScreenName.BROKERS,
    ProblemKind.INTERNAL_TOPIC_MISSING: ScreenName.BROKERS,
    ProblemKind.VERSIONS_DIFFER: ScreenName.BROKERS,
    ProblemKind.UPGRADE_NOT_FINALIZED: ScreenName.UPGRADE,
}


def problem_location(problem: Problem) -> Location:
    """Return the location of the screen that shows the problem's subject."""
    subject = problem.subject
    if problem.kind in _BY_KIND:
        return Location(_BY_KIND[problem.kind])
    if problem.kind in (ProblemKind.MIRROR_STOPPED, ProblemKind.MIRROR_TASK_FAILED):
        return Location("mirror")
    if problem.kind is ProblemKind.SLOW_BROKER:
        return Location(ScreenName.LATENCY, subject.broker)
    if problem.kind in TRANSACTION_KINDS:
        return Location(
            ScreenName.TRANSACTIONS, None if subject.topic is None else f"{subject.topic}-{subject.place}"
        )
    if subject.group is not None:
        return Location(ScreenName.GROUP, subject.group)
    if subject.connector is not None:
        return Location(ScreenName.CONNECTOR, subject.connector)
    if subject.topic is not None:
        return Location(ScreenName.TOPIC, subject.topic)
    return (
        Location(ScreenName.PARTITIONS)
        if subject.broker is None
        else Location(ScreenName.BROKER, subject.broker)
    )
