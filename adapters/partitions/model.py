"""Defines the input and the result of planning: the cluster's layout, the goal, and the moves."""

from collections.abc import Mapping, Sequence
from dataclasses import field
from enum import Enum
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import LogDirUsage
from ktui.frozen import frozen

Replicas = tuple[int, ...]
"""The broker IDs of a partition's replicas, with the preferred leader first."""
DEFAULT_LIMIT: Final = 0.85


class PartitionState(Enum):
    """The state of a partition, as far as it affects planning."""

    HEALTHY = "healthy"
    UNDER_REPLICATED = "under-replicated"
    OFFLINE = "offline"
    REASSIGNING = "already being reassigned"
    CHANGING_DIRECTORY = "moving between log directories"


class PartitionLayout(NamedTuple):
    """One partition's replicas and size. This is a tuple because a cluster may have 200,000 of them."""

    partition: TopicPartition
    replicas: Replicas
    """The replicas that the partition has once any running reassignment has finished."""
    size: int | None
    """The bytes of the largest replica, because the others may lag, or None if no broker reports a size."""
    isr: Replicas
    state: PartitionState = PartitionState.HEALTHY


@frozen
class BrokerLayout:
    """One broker's rack and disks."""

    id: int
    rack: str | None = None
    is_up: bool = True
    directories: tuple[LogDirUsage, ...] = ()
    stored_bytes: int | None = None
    """The bytes of all replicas on the broker, including hidden and future ones, or None if they cannot be read."""
    arriving_bytes: int = 0
    """The bytes that running reassignments and moves between log directories have yet to write."""
    leaving_bytes: int = 0
    """The bytes that the broker deletes once those have finished."""
    directory_bytes: Mapping[str, int] = field(default_factory=dict, compare=False)
    """The bytes of the replicas in each log directory, or empty if they are unknown."""
    separate_paths: frozenset[str] = frozenset()
    """The directories that have a disk of their own, although others have the same size and free space."""
    has_ambiguous_disks: bool = False
    """Whether it is unknown if some directories share a disk. The planner sets this and `separate_paths`."""


@frozen(eq=False)
class ClusterLayout:
    """The brokers of a cluster and the partitions that the principal can describe."""

    brokers: tuple[BrokerLayout, ...]
    partitions: Sequence[PartitionLayout]
    notes: tuple[str, ...] = ()
    """Sentences about what could not be read, which every plan repeats."""


@frozen
class BalanceGoal:
    """The goal of balancing. `below` and `limit` are fractions of a broker's disks."""

    below: float | None = None
    """The usage that no broker should exceed, or None to even out all brokers."""
    limit: float = DEFAULT_LIMIT
    """The usage that no move may take a destination above, at any time."""
    to_brokers: frozenset[int] = frozenset()
    """The only brokers that may receive replicas, or empty for all brokers."""
    excluded_topics: frozenset[str] = frozenset()
    """The topics that must stay where they are, such as protected ones."""


@frozen
class Move:
    """The reassignment of one partition. A partition appears at most once in a plan."""

    partition: TopicPartition
    before: Replicas
    after: Replicas
    size: int | None
    """The bytes per replica, or None if unknown."""
    log_dirs: Mapping[int, str] = field(default_factory=dict)
    """The directory of each new replica, for brokers that have several."""

    @property
    def added(self) -> Replicas:
        """Return the brokers that receive a replica."""
        return tuple(broker for broker in self.after if broker not in self.before)

    @property
    def removed(self) -> Replicas:
        """Return the brokers that lose their replica."""
        return tuple(broker for broker in self.before if broker not in self.after)

    @property
    def moved_bytes(self) -> int | None:
        """Return the bytes that are copied to all new replicas, or None if unknown."""
        return None if self.size is None else self.size * len(self.added)


@frozen
class BrokerUsage:
    """Kafka's own bytes on one broker before, during and after a plan."""

    broker: int
    rack: str | None
    before_bytes: int
    peak_bytes: int
    """The bytes before plus everything that the broker receives, which no order of execution can exceed."""
    after_bytes: int
    capacity_bytes: int | None
    """The size of the broker's disks, or None if it is unknown."""
    other_bytes: int | None
    """The bytes of everything else on those disks, or None if unknown."""
    before_leaders: int | None = None
    after_leaders: int | None = None
    """The number of partitions whose preferred leader is this broker."""


@frozen
class TopicShare:
    """The part of a topic's replicas that one broker holds."""

    topic: str
    broker: int
    replicas: int
    total_replicas: int
    fair_replicas: int
    """The broker's fair share, rounded up."""


@frozen
class Concentration:
    """The topic and broker with the most replicas above a fair share, before and after a plan."""

    before: TopicShare
    after: TopicShare


@frozen
class PlacementPlan:
    """The moves that reach a goal, or that get as close to it as the planner could."""

    moves: tuple[Move, ...]
    brokers: tuple[BrokerUsage, ...]
    """The brokers whose sizes could be read. `notes` names the others."""
    reachable: bool = True
    why: str | None = None
    """The reason why the goal is out of reach, if it is."""
    notes: tuple[str, ...] = ()
    concentration: Concentration | None = None

    @property
    def moved_bytes(self) -> int:
        """Return the bytes that the plan copies. Balancing only moves partitions of known size."""
        return sum(move.moved_bytes or 0 for move in self.moves)
