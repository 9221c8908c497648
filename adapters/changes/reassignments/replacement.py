"""Predicts what happens when a reassignment replaces a running one.

A KRaft controller compares the target with all current replicas. If the target adds none, or removes none, it keeps
that list from the running reassignment (`ReplicationControlManager.changePartitionReassignment`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.formats import counted
from ktui.adapters.placement.model import Replicas

_CANCEL_FIRST: Final = "First cancel the running reassignment with `ktui partition cancel`, or let it finish."


def replacement_warnings(
    targets: Mapping[TopicPartition, Replicas],
    running: Mapping[TopicPartition, Reassignment],
    mode: Mode | None,
) -> Iterator[str]:
    """Count the reassignments that will be replaced, and name those that will not reach their new target."""
    replaced = sorted(targets.keys() & running.keys())
    at_risk = [] if mode is Mode.ZOOKEEPER else replaced
    endless = [key for key in at_risk if _never_completes(set(targets[key]), running[key])]
    shrinking = [key for key in at_risk if _still_removes(set(targets[key]), running[key])]
    if endless:
        yield (
            f"The reassignment of {name_partitions(endless)} would never complete: KRaft keeps waiting for a new "
            f"replica that this plan removes. {_CANCEL_FIRST}"
        )
    if shrinking:
        yield (
            f"{name_partitions(shrinking)} would get fewer replicas than planned: KRaft still removes the replicas "
            f"that the running reassignment is removing. {_CANCEL_FIRST}"
        )
    if others := len(replaced) - len(endless) - len(shrinking):
        yield f"This replaces the running reassignment of {counted(others, 'partition')}."


def _never_completes(target: set[int], running: Reassignment) -> bool:
    return target.issubset(running.replicas) and not target.issuperset(running.adding)


def _still_removes(target: set[int], running: Reassignment) -> bool:
    return target.issuperset(running.replicas) and bool(running.removing)
