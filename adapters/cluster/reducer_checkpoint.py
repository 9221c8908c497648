"""Defines a reducer's saved state, from which another process can resume."""

from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import NamedTuple

from ktui.adapters.cluster.elections import UncleanByTopic
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import Broker, Controller
from ktui.frozen import frozen


class UnhealthyPartition(NamedTuple):
    """An unhealthy partition, its class, and when that class was first seen (None if it was so from the start)."""

    partition: int
    which: PartitionClass
    since: float | None


@frozen
class ReducerCheckpoint:
    """The saved state of a reducer: the events that rebuild it, and the history that cannot be derived from them."""

    events: Sequence[ClusterEvent] = ()
    """The smallest set of events that describes the current state of all sources."""
    revision: int = 0
    taken_at: float = 0.0
    brokers: Sequence[Broker] = ()
    """All brokers ever seen, each with the time when its state was first seen."""
    controller: Controller | None = None
    unhealthy_partitions: Mapping[str, tuple[UnhealthyPartition, ...]] = field(default_factory=dict)
    """The unhealthy partitions by topic."""
    unclean_elections: UncleanByTopic = field(default_factory=dict)
