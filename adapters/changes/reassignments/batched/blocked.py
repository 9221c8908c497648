"""Tracks the moves that have copied everything, but that Kafka does not complete.

In ZooKeeper mode, the controller completes a reassignment only when all target replicas are in sync, including
those that the partition already had. KRaft's rule depends on the version: Kafka 4.4 waits for those replicas only
if the replication factor decreases. The state is therefore observed rather than predicted.
"""

from collections.abc import Iterable, Mapping

from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal import CANCEL_COMMAND, Baseline
from ktui.adapters.changes.reassignments.batched.verdicts import find_partition, has_caught_up
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.model import Move
from ktui.adapters.partitions.notes import name_brokers


class BlockedMoves:
    """The running moves whose new replicas are in sync, and that wait for a replica which they keep."""

    def __init__(self) -> None:
        self._suspected: set[TopicPartition] = set()
        self._awaited: dict[TopicPartition, set[int]] = {}
        """The brokers that each blocked move waits for."""
        self._up: frozenset[int] = frozenset()
        self.parked: set[TopicPartition] = set()
        """The blocked moves that need neither a slot nor a throttle.

        Their partitions were under-replicated before the run began. A replica that fell behind later may be a sign
        that the run overloads the cluster, so its move keeps its slot.
        """

    def update(
        self,
        in_flight: Iterable[Move],
        view: ClusterView,
        topics: Mapping[str, TopicDescription],
        baseline: Baseline,
    ) -> None:
        """Examine the moves in flight. `topics` must be read after `view`."""
        found: dict[TopicPartition, set[int]] = {}
        for move in filter(view.is_running, in_flight):
            partition = find_partition(topics, move)
            if partition is None or not has_caught_up(partition, move):
                continue
            if lagging := set(move.after).difference(partition.isr):
                found[move.partition] = lagging
        # A move may have completed between the two reads, so it is blocked only if the next view still lists it.
        self._awaited = {key: brokers for key, brokers in found.items() if key in self._suspected}
        self._suspected = set(found)
        self._up = view.up
        self.parked = self._awaited.keys() & baseline.under_replicated

    def warning(self) -> str | None:
        """Return a message that names the brokers which the moves wait for and says what to do, if any is blocked."""
        if not self._awaited:
            return None
        awaited = set().union(*self._awaited.values())
        if down := sorted(awaited - self._up):
            count = sum(not brokers <= self._up for brokers in self._awaited.values())
            start, gone = ("the broker", "it") if len(down) == 1 else ("the brokers", "a broker")
            return (
                f"{brokers_with_verb(down).capitalize()} down, and Kafka cannot complete "
                f"{counted(count, 'move')} until the replicas there are in sync. Start {start}. If {gone} is "
                f"gone permanently, run `{CANCEL_COMMAND}`, then drain that broker."
            )
        return (
            f"Kafka cannot complete {counted(len(self._awaited), 'move')} until the existing replicas on "
            f"{name_brokers(sorted(awaited))} are in sync. If they do not catch up, check for an offline log "
            f"directory, or run `{CANCEL_COMMAND}`."
        )
