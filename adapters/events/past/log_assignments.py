"""Finds the replicas that reassigned partitions had when a period of the metadata log began."""

from collections.abc import Mapping
from typing import NamedTuple

from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.common.steps import Steps
from ktui.adapters.kraft.decoding.batch_decoder import decode_metadata_batch
from ktui.adapters.kraft.decoding.batches import LogBatch
from ktui.adapters.kraft.decoding.records import PartitionChanged


class EarlierAssignment(NamedTuple):
    """A partition's replicas before the first record that changes them."""

    replicas: int
    is_partial: bool
    """Whether there may have been more. Only the start of a reassignment lists those that will be removed."""


class EarlierAssignments:
    """A collector that is fed a period's batches in log order. Other partitions still have today's replicas."""

    def __init__(self) -> None:
        self._topics: dict[bytes, dict[int, EarlierAssignment]] = {}

    def of(self, topic_id: bytes) -> Mapping[int, EarlierAssignment]:
        """Return the assignments of a topic's reassigned partitions, by index."""
        return self._topics.get(topic_id, {})

    def add(self, batch: LogBatch) -> Steps[None]:
        """Note the partitions whose replicas the next batch changes for the first time."""
        for change in (yield from decode_metadata_batch(batch)):
            if isinstance(change, PartitionChanged) and change.replicas is not None:
                added = lookup_replicas(change.adding_replicas)
                kept = intern_replicas(each for each in lookup_replicas(change.replicas) if each not in added)
                earlier = EarlierAssignment(kept, is_partial=not (change.adding or change.removing))
                self._topics.setdefault(change.topic, {}).setdefault(change.partition, earlier)
        yield
