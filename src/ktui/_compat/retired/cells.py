"""Released definitions from `cells`."""

from __future__ import annotations

from ktui._adapters.cluster.partitions import Partition
from ktui._adapters.cluster.topics import Topic
from ktui._tui.text.partition_states import partition_state_text
from ktui._widgets.text.cells import TextRun


def health_cell(topic: Topic, partition: Partition) -> TextRun:
    """Format a partition's state as a cell, without regard to stalls."""
    return partition_state_text(topic, partition, None)
