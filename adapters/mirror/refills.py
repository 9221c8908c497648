"""Finds source topics that were recreated and refilled beyond MirrorMaker's position.

MirrorMaker continues at its old position, so its offsets and the newest records agree, and only older records differ.

The oldest synced record is therefore compared, in one partition without offset gaps.
"""

from collections.abc import Mapping

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.mirror.progress import PartitionState
from ktui.adapters.mirror.samples import Sampler


async def find_refilled(
    sampler: Sampler, copies: Mapping[str, str], partitions: Mapping[TopicPartition, PartitionState]
) -> set[str]:
    """Return the topics whose oldest synced record differs from its copy. One partition stands for each topic."""
    pairs: dict[str, tuple[PartitionOffset, PartitionOffset]] = {}
    for (topic, index), state in partitions.items():
        if topic in pairs or state.synced is None or state.is_contradicted or state.is_unsampled:
            continue
        if (oldest := state.oldest_synced) and oldest[0] < state.synced.last.upstream:
            pairs[topic] = (
                PartitionOffset(topic, index, oldest[0]),
                PartitionOffset(copies[topic], index, oldest[1]),
            )
    samples = await sampler.read([left for left, _ in pairs.values()], [right for _, right in pairs.values()])
    return {topic for topic, pair in pairs.items() if samples.is_same(*pair) is False}
