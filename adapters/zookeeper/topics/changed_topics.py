"""Tracks the znodes below `/brokers/topics` that have changed and not been read again yet. No I/O."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ktui.adapters.zookeeper.decode import TOPICS
from ktui.aliases import method_aliases

_TOPIC_DEPTH: Final = TOPICS.count("/") + 1
_STATE_DEPTH: Final = _TOPIC_DEPTH + 3
"""The number of slashes in the path of a partition state. `_TOPIC_DEPTH` is the same for a topic's znode."""
_MAX_PARTITION_DIGITS: Final = 9


@method_aliases(note="add_path")
class ChangedTopics:
    """The partitions whose state has changed, by topic. An empty set means that only the topic's znode changed.

    A znode is read once, however often it changes before the read.
    """

    def __init__(self) -> None:
        self._partitions: dict[str, set[int]] = {}

    def __bool__(self) -> bool:
        return bool(self._partitions)

    def add_path(self, path: str) -> bool:
        """Record a changed path, and return whether it is a topic or partition state that must be read."""
        slashes = path.count("/")
        if not path.startswith(TOPICS) or slashes not in (_TOPIC_DEPTH, _STATE_DEPTH):
            return False
        parts = path.split("/")
        if slashes == _TOPIC_DEPTH:
            self._partitions.setdefault(parts[_TOPIC_DEPTH], set())
            return True
        if parts[-1] != "state" or not parts[-2].isdecimal() or len(parts[-2]) > _MAX_PARTITION_DIGITS:
            return False
        self.add(parts[_TOPIC_DEPTH], (int(parts[-2]),))
        return True

    def add(self, name: str, rows: Iterable[int]) -> None:
        """Mark the partitions `rows` of a topic as needing a read."""
        self._partitions.setdefault(name, set()).update(rows)

    def drop(self, name: str, rows: Iterable[int]) -> None:
        """Unmark a topic's znode and the partitions `rows`, because they are being read."""
        if name in self._partitions:
            self._partitions[name].difference_update(rows)
            if not self._partitions[name]:
                del self._partitions[name]

    def take(self, most_nodes: int) -> dict[str, set[int]]:
        """Remove and return the oldest changes, covering about `most_nodes` znodes."""
        batch: dict[str, set[int]] = {}
        while self._partitions and most_nodes > 0:
            name = next(iter(self._partitions))
            batch[name] = self._partitions.pop(name)
            most_nodes -= len(batch[name]) + 1
        return batch
