"""The display order of topics: by name, with names that start with an underscore last.

Kafka, schema registries, Connect and monitoring tools keep their state in dozens of such topics, which users
rarely look for first.
"""

from bisect import bisect_left
from typing import NamedTuple

from ktui.adapters.cluster.topics import TopicMap


def count_names_before(topics: TopicMap, name: str) -> int:
    """Return the number of topic names that sort before this name."""
    return bisect_left(range(len(topics)), name, key=lambda index: topics.topic_at(index).name)


class NameOrder(NamedTuple):
    """A mapping between display rows and positions in name order that moves underscore topics to the end.

    The mapping is arithmetic and stores no list of rows.
    """

    first: int
    """The position, in name order, of the first item that is moved to the end."""
    end: int
    """The position after the last item that is moved."""
    total: int

    @staticmethod
    def for_topics(topics: TopicMap) -> NameOrder:
        """Build the order for a list with one row per topic."""
        return NameOrder(count_names_before(topics, "_"), count_names_before(topics, "`"), len(topics))

    @staticmethod
    def for_partitions(topics: TopicMap) -> NameOrder:
        """Build the order for a list with one row per partition."""
        first, end, count = NameOrder.for_topics(topics)
        rows = (
            topics.row_of(topics.topic_at(index).name) if index < count else None for index in (first, end)
        )
        first_row, end_row = (topics.partition_count if row is None else row for row in rows)
        return NameOrder(first_row, end_row, topics.partition_count)

    def place(self, row: int) -> int:
        """Return the position in name order of a display row."""
        if row < self.first:
            return row
        position = row + self.end - self.first
        return position if position < self.total else position - self.total + self.first

    def row(self, place: int) -> int:
        """Return the display row of a position in name order."""
        if place < self.first:
            return place
        return place + self.total - self.end if place < self.end else place - self.end + self.first
