"""Refuses to replace a running reassignment if the result would be wrong.

A KRaft controller compares the target with all current replicas. If the target adds none, or removes none, it keeps
that list from the running reassignment (`ReplicationControlManager.changePartitionReassignment`).
"""

from collections.abc import Iterable, Mapping
from itertools import groupby
from operator import itemgetter
from typing import Final

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.preconditions import Objections
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.formats import counted
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.partitions.model import Replicas

_UNKNOWN_WARNING: Final = (
    "It is unknown whether these partitions are already being reassigned. If so, this reassignment replaces the "
    "running one."
)


def check_replacements(
    targets: Mapping[TopicPartition, Replicas],
    partitions: Mapping[TopicPartition, Partition],
    running: Mapping[TopicPartition, Reassignment] | Unread,
    mode: Mode | None,
) -> Objections:
    """Count the reassignments that will be replaced, and refuse if one would not reach its new target."""
    if isinstance(running, Unread):
        return _check_unlisted(targets, partitions, running, mode)
    replaced = sorted(targets.keys() & running.keys())
    at_risk = [] if mode is Mode.ZOOKEEPER else replaced
    endless = [key for key in at_risk if _never_completes(set(targets[key]), running[key])]
    shrinking = [key for key in at_risk if _still_removes(set(targets[key]), running[key])]
    reasons = []
    if endless:
        reasons.append(
            f"The reassignment of {name_partitions(endless)} would never complete: KRaft keeps waiting for a new "
            "replica that this plan removes."
        )
    if shrinking:
        reasons.append(
            f"{name_partitions(shrinking)} would get fewer replicas than planned: KRaft still removes the replicas "
            "that the running reassignment is removing."
        )
    others = len(replaced) - len(endless) - len(shrinking)
    warnings = (f"This replaces the running reassignment of {counted(others, 'partition')}.",) * bool(others)
    if not reasons:
        return warnings, ()
    advice = f"Let the running reassignment finish, or first cancel it with: {_cancel_command(endless + shrinking)}"
    return warnings, (_refusal(*reasons, advice),)


def _check_unlisted(
    targets: Mapping[TopicPartition, Replicas],
    partitions: Mapping[TopicPartition, Partition],
    unread: Unread,
    mode: Mode | None,
) -> Objections:
    """Decide by the replicas alone. No reassignment lasts once all replicas are in sync."""

    def may_go_wrong(target: set[int], row: Partition) -> bool:
        if mode is Mode.ZOOKEEPER:  # See `unclean_cancellation.py`.
            return target.isdisjoint(row.isr)
        return target.issubset(row.replicas) or target.issuperset(row.replicas)

    lagging = [key for key in sorted(targets) if len(partitions[key].isr) < len(partitions[key].replicas)]
    if at_risk := [key for key in lagging if may_go_wrong(set(targets[key]), partitions[key])]:
        reason = (
            f"If a reassignment of {name_partitions(at_risk)} is running, this plan cannot safely replace it."
        )
        return (), (_refusal(reason, unread.text),)
    return (_UNKNOWN_WARNING,) * bool(lagging), ()


def _refusal(*sentences: str) -> GuardRefusal:
    return GuardRefusal(GuardName.REASSIGNMENT, " ".join(("Nothing was reassigned.", *sentences)))


def _cancel_command(keys: Iterable[TopicPartition]) -> str:
    by_topic = groupby(sorted(keys), key=itemgetter(0))
    words = (Positional(f"{topic}:{','.join(str(index) for _, index in own)}") for topic, own in by_topic)
    return suggest("partition", "cancel", *words)


def _never_completes(target: set[int], running: Reassignment) -> bool:
    return target.issubset(running.replicas) and not target.issuperset(running.adding)


def _still_removes(target: set[int], running: Reassignment) -> bool:
    return target.issuperset(running.replicas) and bool(running.removing)
