"""The state of a batched reassignment: its moves, how far each has got, and the throttles that it has set."""

import os
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from hashlib import sha256
from pathlib import Path
from typing import Final

from ktui.adapters.changes.reassignments.rollback import new_rollback_path
from ktui.adapters.changes.reassignments.throttle import ThrottleConfigs
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.adapters.partitions.model import DEFAULT_LIMIT, Move
from ktui.frozen import frozen

DEFAULT_MOVES_PER_BROKER: Final = 5
RESUME_COMMAND: Final = SuggestedCommand(("partition", "balance", "--resume"), "balance")
CANCEL_COMMAND: Final = SuggestedCommand(("partition", "balance", "--cancel"), "cancel-balance")
_DIRECTORY: Final = "reassignments"


@frozen
class BatchSettings:
    """The limits within which moves run."""

    throttle: int | None
    """The replication limit per broker in bytes per second, or None for no limit."""
    limit: float = DEFAULT_LIMIT
    """The fraction of a destination's disks that no move may take it above."""
    moves_per_broker: int = DEFAULT_MOVES_PER_BROKER
    """The number of incoming moves, and of outgoing moves, that a broker may have at once."""
    keeps_lower_rates: bool = field(default=False, compare=False)
    """Whether a broker keeps a rate below `throttle`, because this command did not specify one. It is not stored."""


class MoveState(StrEnum):
    """The stage that a move has reached. Journals store the values."""

    PENDING = "pending"
    SENDING = "sending"
    """The request may or may not have reached the controller."""
    RUNNING = "running"
    DONE = "done"
    SKIPPED = "skipped"


@frozen
class EarlierRates:
    """A broker's own throttle rates before the run replaced them."""

    rates: ThrottleConfigs
    was_busy: bool
    """Whether the broker was part of another reassignment."""
    written: Mapping[str, tuple[str, ...]] | None = None
    """The values that the run may have set, by config. None in older journals, where any value counts as the run's."""


@dataclass
class Baseline:
    """The cluster when the run began. A fault is dropped once it is over, so that its return pauses the run."""

    topic_ids: Mapping[str, bytes]
    down_brokers: frozenset[int]
    under_replicated: frozenset[TopicPartition]


@dataclass(eq=False)
class MoveJournal:
    """One run of moves. A cluster has at most one, and its file exists until the run has removed its throttles."""

    path: Path
    cluster_id: str
    run_id: str
    created_at: float
    """The time at which the run was created, in seconds since the epoch."""
    moves: tuple[Move, ...] = field(repr=False)
    settings: BatchSettings
    rollback_path: Path
    is_new: bool = False
    """Whether the journal was created in this process, rather than read from its file."""
    is_abandoned: bool = False
    baseline: Baseline | None = None
    in_flight: dict[TopicPartition, MoveState] = field(default_factory=dict)
    """The moves that are SENDING or RUNNING."""
    done: set[TopicPartition] = field(default_factory=set)
    skipped: dict[TopicPartition, str] = field(default_factory=dict)
    """The reason for each skipped move, as a clause."""
    earlier_rates: dict[int, EarlierRates] = field(default_factory=dict)
    """The brokers that may have the run's throttle rate."""
    added_entries: dict[str, dict[str, set[str]]] = field(default_factory=dict)
    """The throttled-replica entries that the run may have added, by topic and config."""
    drained_broker: int | None = None
    """The broker that the run moves replicas off. Its failure does not pause the run."""
    is_full_drain: bool = False
    """Whether the run succeeds only if that broker ends up with no replicas."""
    unordered: set[TopicPartition] = field(default_factory=set)
    """The partitions whose replica order a cancellation has changed, and that could not be put back."""

    @staticmethod
    def create(
        state_directory: Path, cluster_id: str | None, moves: Iterable[Move], settings: BatchSettings
    ) -> MoveJournal:
        """Create the journal of a new run. Nothing is written until `run_moves` starts it.

        Raises ConfigError if the cluster has no ID, because a resume could then reach another cluster.
        """
        if cluster_id is None:
            raise ConfigError(
                "Cannot reassign partitions in batches: the cluster does not report a cluster ID."
            )
        path = journal_path(state_directory, cluster_id)
        rollback = new_rollback_path(state_directory)
        return MoveJournal(
            path=path,
            cluster_id=cluster_id,
            run_id=os.urandom(8).hex(),
            created_at=time.time(),
            moves=tuple(moves),
            settings=settings,
            rollback_path=rollback,
            is_new=True,
        )

    @property
    def state_directory(self) -> Path:
        """Return the state directory in which `find_journal` finds this run."""
        return self.path.parents[1]

    def state_of(self, partition: TopicPartition) -> MoveState:
        """Return the stage that a partition's move has reached."""
        if partition in self.done:
            return MoveState.DONE
        if partition in self.skipped:
            return MoveState.SKIPPED
        return self.in_flight.get(partition, MoveState.PENDING)

    def set_state(self, partition: TopicPartition, state: MoveState, reason: str = "") -> None:
        """Advance a move that has not ended. `reason` says why it is skipped."""
        self.in_flight.pop(partition, None)
        if state is MoveState.DONE:
            self.done.add(partition)
            self.unordered.discard(partition)
        elif state is MoveState.SKIPPED:
            self.skipped[partition] = reason
        elif state is not MoveState.PENDING:
            self.in_flight[partition] = state

    @property
    def remaining(self) -> tuple[Move, ...]:
        """Return the moves that are pending or in flight, in the order of the plan."""
        done = self.done
        skipped = self.skipped
        return tuple(
            move for move in self.moves if move.partition not in done and move.partition not in skipped
        )

    @property
    def has_remaining(self) -> bool:
        return len(self.done) + len(self.skipped) < len(self.moves)

    @property
    def has_throttles(self) -> bool:
        """Return whether any throttle config of this run may still be set."""
        return bool(self.earlier_rates or self.added_entries)


def journal_path(state_directory: Path, cluster_id: str) -> Path:
    """Return the path of a cluster's journal. The ID is hashed, because a server may report any text."""
    return state_directory / _DIRECTORY / f"{sha256(cluster_id.encode()).hexdigest()[:16]}.json"
