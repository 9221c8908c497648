"""Records where dead letters were written, to detect a target topic that was recreated or truncated since."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicDescription


class Receipt(NamedTuple):
    """The location of the record batch that delivered a dead letter. A negative offset is unknown."""

    topic_id: str | None = None
    partition: int = -1
    offset: int = -1
    nonce: str = ""
    """Distinguishes two deliveries to the same offset, before and after a truncation."""
    is_lost: bool = False
    """Whether a run found the batch missing. New records may have filled its offsets since."""

    def is_missing_from(self, topic: TopicDescription, ends: Mapping[int, int]) -> bool:
        """Return whether the topic's ID or its known high watermarks show that it has lost the batch.

        Retention and compaction change neither, so they do not count as a loss.
        """
        if self.is_lost or (self.topic_id and topic.id and self.topic_id != topic.id.hex()):
            return True
        if self.partition >= len(topic.partitions) > 0:
            # Only recreating a topic removes partitions. With the same ID, the metadata is merely stale.
            return not (self.topic_id and topic.id)
        if self.offset < 0:
            return len(ends) == len(topic.partitions) and not any(ends.values())
        return self.partition in ends and ends[self.partition] <= self.offset


NO_RECEIPT: Final = Receipt()
