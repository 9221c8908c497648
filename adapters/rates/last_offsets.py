"""The last end offsets that were sampled before a topic's partitions lost their leaders."""

from collections.abc import Mapping
from typing import Final

from ktui.frozen import frozen
lazy from ktui.adapters.client.types import TopicDescription

_MAX_EPOCHS_SINCE_SAMPLE: Final = 2
"""Going offline, an unclean election and going offline again take three leader epochs."""


@frozen
class LastEndOffsets:
    """The last sampled high watermarks of one topic."""

    topic_id: bytes | None
    samples: Mapping[int, tuple[int, int]]
    """The end offset and the leader epoch at that time, by partition."""

    def valid_for(self, topic: TopicDescription) -> dict[int, int]:
        """Return the offsets by partition, except where the log may since have been replaced or truncated."""
        if None not in (self.topic_id, topic.id) and self.topic_id != topic.id:
            return {}
        valid = {}
        for row in topic.partitions:
            if row.index in self.samples:
                offset, epoch = self.samples[row.index]
                if 0 <= row.leader_epoch - epoch <= _MAX_EPOCHS_SINCE_SAMPLE:
                    valid[row.index] = offset
        return valid
