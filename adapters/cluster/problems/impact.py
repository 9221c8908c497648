"""Decides what a replica deficit means for clients, for the problem list and for the panels that detail it."""

from typing import Literal

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.problems.replica_deficits import ReplicaDeficit

type ImpactField = Literal["offline", "refuse_writes", "one_from_refusing", "one_from_offline", "lack_a_copy"]


def impact_field(deficit: ReplicaDeficit) -> ImpactField:
    """Return the one field of `ProblemImpact` that counts a partition with this deficit in its worst state."""
    if deficit.which is PartitionClass.OFFLINE:
        return "offline"
    if deficit.which is PartitionClass.UNDER_MIN_ISR:
        return "refuse_writes"
    if deficit.in_sync == 1:
        return "one_from_offline"
    return "one_from_refusing" if deficit.which is PartitionClass.AT_MIN_ISR else "lack_a_copy"


def may_refuse_writes(deficit: ReplicaDeficit) -> bool:
    """Return whether one replica is left and min ISR is unknown. Otherwise, the partition would be at or under it."""
    return deficit.in_sync == 1 and deficit.which is PartitionClass.UNDER_REPLICATED


def lacks_replica(deficit: ReplicaDeficit) -> bool:
    """Return whether the partition also counts as under-replicated. An offline one may have kept its whole ISR."""
    return len(deficit.last_in_sync) < len(deficit.out)
