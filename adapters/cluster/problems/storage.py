"""Detects failed log directories and disks that are nearly full."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, LogDirUsage
from ktui.adapters.cluster.problems.brokers import DOWN_BROKER_KINDS, down_broker_keys, summarize_deficits
from ktui.adapters.cluster.problems.replica_deficits import count_deficits
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

DISK_WARNING_RATIO: Final = 0.85
DISK_CRITICAL_RATIO: Final = 0.95
"""The used fraction of a disk at which the problem becomes critical."""


def check_log_directories(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each log directory that has failed, is nearly full or is predicted to fill up soon."""
    relevant = _relevant_broker_ids(snapshot)
    for broker, directories in snapshot.sizes.directories.items():
        causes = down_broker_keys(snapshot.brokers, (broker,))
        for directory in directories if broker in relevant else ():
            subject = ProblemSubject(broker=broker, place=directory.path)
            if directory.error:
                yield Problem(
                    ProblemKind.LOG_DIRECTORY_FAILED,
                    subject,
                    Severity.RED,
                    impact=_failed_directory_effect(snapshot, broker),
                    next=SuggestedAction.INVESTIGATE,
                    # Kafka reports a full disk like any other storage error.
                    reason=f"{directory.path}: {directory.error}; check its free space and the broker's log",
                    may_follow_from=causes,
                )
                continue
            used = disk_usage_ratio(directory)
            full_in_s = directory.full_in_s
            if used is not None and (used >= DISK_WARNING_RATIO or full_in_s is not None):
                severity = Severity.RED if used >= DISK_CRITICAL_RATIO else Severity.AMBER
                yield Problem(
                    ProblemKind.DISK_FULL,
                    subject,
                    severity,
                    impact=ProblemImpact(used=round(used, 2), left_s=full_in_s),
                    next=SuggestedAction.FREE_SPACE,
                    may_follow_from=causes,
                )


def failed_directories(snapshot: ClusterSnapshot) -> Mapping[int, str]:
    """Return the problem key of the failed log directory for each running broker that has one.

    That broker's out-of-sync replicas are assumed to be in the failed directory.
    """
    down = _down_broker_ids(snapshot)
    return {
        broker: problem_key(
            ProblemKind.LOG_DIRECTORY_FAILED, ProblemSubject(broker=broker, place=directory.path)
        )
        for broker, directories in snapshot.sizes.directories.items()
        for directory in directories
        if directory.error and broker not in down
    }


def _failed_directory_effect(snapshot: ClusterSnapshot, broker: int) -> ProblemImpact:
    """Return the effect of the broker's out-of-sync replicas.

    Partitions that a down broker also affects are left out, because they are reported with that broker.
    """
    down = _down_broker_ids(snapshot)
    deficits = count_deficits(snapshot.topics)
    return summarize_deficits(
        {
            deficit: count
            for deficit, count in deficits.items()
            if broker in deficit.out and down.isdisjoint(deficit.out)
        }
    )


def _down_broker_ids(snapshot: ClusterSnapshot) -> set[int]:
    return {broker.id for broker in snapshot.brokers if broker.state in DOWN_BROKER_KINDS}


def disk_usage_ratio(directory: LogDirUsage) -> float | None:
    """Return the used fraction of a log directory's volume, or None if the broker does not report its size."""
    if not directory.total_bytes or directory.usable_bytes is None:
        return None
    return 1 - directory.usable_bytes / directory.total_bytes


def _relevant_broker_ids(snapshot: ClusterSnapshot) -> set[int]:
    """Return the brokers whose disks matter, which excludes missing brokers that hold no replicas.

    The last report of a missing broker with replicas may explain why it is missing.
    """
    present = {broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING}
    return present | snapshot.shares.keys()
