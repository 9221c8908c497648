"""Lists partitions by health and then by name. Unlike a sort, this keeps every row of a large cluster."""

from array import array
from collections import defaultdict
from collections.abc import Iterable, Sequence

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.health import CLASSES_WORST_FIRST, PartitionClass
from ktui.adapters.cluster.partition_states import stalled_partitions
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicChunk
from ktui.adapters.common.steps import Steps
from ktui.tui.lists.partition_health import HEALTHY_RANK, severity_ranks
from ktui.tui.lists.selection import AllPartitions, ChunkSelection, SelectedPartitions

type _Tier = tuple[int, bool]
"""A severity rank, and whether the topic's name starts with an underscore, which puts it last."""
type _Part = TopicChunk | ChunkSelection


class TieredPartitions:
    """A row index that lists several selections one after another."""

    def __init__(self, tiers: Sequence[SelectedPartitions], names: Sequence[Sequence[str]]) -> None:
        self.names = names
        self.count = sum(tier.count for tier in tiers)
        self._tiers = tiers

    def at(self, row: int) -> tuple[Topic, int]:
        for tier in self._tiers:
            if row < tier.count:
                return tier.at(row)
            row -= tier.count
        raise IndexError(row)

    def row_of(self, key: TopicPartition) -> int | None:
        before = 0
        for tier in self._tiers:
            if (row := tier.row_of(key)) is not None:
                return before + row
            before += tier.count
        return None


class WorstFirst:
    """An ordering that scans only the chunks that have changed since its last use."""

    def __init__(self) -> None:
        self._cache: dict[_Part, dict[_Tier, ChunkSelection]] = {}
        self._stalls: Stalls | None = None

    def order(
        self, index: AllPartitions | SelectedPartitions, stalls: Stalls | None
    ) -> Steps[TieredPartitions]:
        parts: Sequence[_Part] = index.topics.chunks if isinstance(index, AllPartitions) else index.parts
        known = self._cache if stalls == self._stalls else {}
        found = {}
        tiers = defaultdict(list)
        for part in parts:
            found[part] = known.get(part) or _split(part, stalls)
            for tier, selection in found[part].items():
                tiers[tier].append(selection)
            yield
        self._cache = found
        self._stalls = stalls
        ordered = [SelectedPartitions(tuple(tiers[tier])) for tier in sorted(tiers)]
        return TieredPartitions(ordered, [part.names for part in parts])


def _split(part: _Part, stalls: Stalls | None) -> dict[_Tier, ChunkSelection]:
    topics = defaultdict(list)
    indexes = defaultdict(list)
    for position, topic in enumerate(part.topics):
        listed = part.indexes[position] if isinstance(part, ChunkSelection) else range(topic.partition_count)
        for rank, numbers in _by_rank(topic, listed, stalls):
            tier = rank, topic.name.startswith("_")
            topics[tier].append(topic)
            indexes[tier].append(array("i", numbers))
    return {tier: ChunkSelection(tuple(topics[tier]), tuple(indexes[tier])) for tier in topics}


def _by_rank(
    topic: Topic, listed: Sequence[int], stalls: Stalls | None
) -> Iterable[tuple[int, Sequence[int]]]:
    if not (topic.health.unhealthy or stalls):
        return [(HEALTHY_RANK, listed)]
    ranks = severity_ranks(topic)
    found = defaultdict(list)
    for index in stalled_partitions(topic, stalls):
        ranks[index] = CLASSES_WORST_FIRST.index(PartitionClass.UNDER_MIN_ISR)
    for index in listed:
        found[ranks[index]].append(index)
    return found.items()
