"""Detection of topics that had traffic until all their partitions went offline.

The rate of such a topic cannot be measured, so it is not among the topics whose rate dropped to zero.
"""

from collections.abc import Iterator
from itertools import islice
from typing import Final

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.snapshot import RatesSnapshot

RECENT_S: Final = 300.0
MAX_TOPICS_CHECKED: Final = 20
_MEAN_WINDOW: Final = 30
"""The number of one-second samples that are averaged to give the rate before the outage."""


def find_interrupted_topics(topics: TopicMap, rates: RatesSnapshot) -> list[ActivityChange]:
    """Return the fully offline topics that had traffic in the last five minutes, most recent first."""
    found = []
    for topic in islice(_fully_offline_topics(topics), MAX_TOPICS_CHECKED):
        points = rates.history(topic.name, RECENT_S)
        known = [(at, value) for at, value in points if value is not None][-_MEAN_WINDOW:]
        active_times = [at for at, value in known if value]
        if active_times and not topic.belongs_to_kafka:
            mean = sum(value for _, value in known) / len(known)
            found.append(ActivityChange(topic.name, active_times[-1], mean))
    return sorted(found, key=lambda change: change.at, reverse=True)


def _fully_offline_topics(topics: TopicMap) -> Iterator[Topic]:
    """Yield the topics whose partitions are all offline."""
    offline = PartitionClass.OFFLINE
    if not topics.health.of_class(offline):
        return
    for chunk in topics.chunks:
        if chunk.health.of_class(offline):
            yield from (
                topic for topic in chunk.topics if topic.health.of_class(offline) == topic.partition_count
            )
