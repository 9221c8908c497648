"""Detects failed log directories and disks that are nearly full."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, DirectoryUse
from ktui.adapters.cluster.problems.brokers import AWAY, effect_of, keys_of_away
from ktui.adapters.cluster.problems.lacking import lacks_of
from ktui.adapters.problems.model import About, Act, Effect, Kind, Problem, Severity, key_of

AMBER_FROM: Final = 0.85
RED_FROM: Final = 0.95
"""The used fraction of a disk at which the problem becomes critical."""


def storage(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a problem for each log directory that has failed, is nearly full or is predicted to fill up soon."""
    relevant = _relevant_broker_ids(snapshot)
    for broker, directories in snapshot.sizes.directories.items():
        causes = keys_of_away(snapshot.brokers, (broker,))
        for directory in directories if broker in relevant else ():
            about = About(broker=broker, place=directory.path)
            if directory.error:
                yield Problem(
                    Kind.LOG_DIRECTORY_FAILED,
                    about,
                    Severity.RED,
                    effect=_failed_directory_effect(snapshot, broker),
                    next=Act.LOOK,
                    reason=directory.error,
                    may_follow_from=causes,
                )
                continue
            used, full_in_s = used_share(directory), directory.full_in_s
            if used is not None and (used >= AMBER_FROM or full_in_s is not None):
                severity = Severity.RED if used >= RED_FROM else Severity.AMBER
                yield Problem(
                    Kind.DISK_FULL,
                    about,
                    severity,
                    effect=Effect(used=round(used, 2), left_s=full_in_s),
                    next=Act.FREE_SPACE,
                    may_follow_from=causes,
                )


def failed_directories(snapshot: ClusterSnapshot) -> Mapping[int, str]:
    """Return the problem key of the failed log directory for each running broker that has one.

    That broker's out-of-sync replicas are assumed to be in the failed directory.
    """
    down = _down_broker_ids(snapshot)
    return {
        broker: key_of(Kind.LOG_DIRECTORY_FAILED, About(broker=broker, place=directory.path))
        for broker, directories in snapshot.sizes.directories.items()
        for directory in directories
        if directory.error and broker not in down
    }


def _failed_directory_effect(snapshot: ClusterSnapshot, broker: int) -> Effect:
    """Return the effect of the broker's out-of-sync replicas.

    Partitions that a down broker also affects are left out, because they are reported with that broker.
    """
    down, deficits = _down_broker_ids(snapshot), lacks_of(snapshot.topics)
    return effect_of(
        {
            deficit: count
            for deficit, count in deficits.items()
            if broker in deficit.out and down.isdisjoint(deficit.out)
        }
    )


def _down_broker_ids(snapshot: ClusterSnapshot) -> set[int]:
    return {broker.id for broker in snapshot.brokers if broker.state in AWAY}


def used_share(directory: DirectoryUse) -> float | None:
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
