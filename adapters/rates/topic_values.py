"""A mapping from topic to number that one thread writes and other threads read as snapshots."""

from collections.abc import Mapping


class TopicValues:
    """A mapping from topic name to number, with snapshots that are copied only after a change."""

    def __init__(self) -> None:
        self._values: dict[str, float] = {}
        self._snapshot: Mapping[str, float] = {}
        self._is_changed = False

    def get(self, topic: str) -> float | None:
        return self._values.get(topic)

    def put(self, topic: str, value: float) -> None:
        """Store a value for a topic, unless the topic already has one."""
        if topic not in self._values:
            self._values[topic] = value
            self._is_changed = True

    def replace(self, topic: str, value: float) -> None:
        """Store a value for a topic, overwriting any existing value."""
        self._values[topic] = value
        self._is_changed = True

    def drop(self, topic: str) -> float | None:
        """Remove and return a topic's value, or return None if it has none."""
        value = self._values.pop(topic, None)
        self._is_changed = self._is_changed or value is not None
        return value

    def snapshot(self) -> Mapping[str, float]:
        """Return a copy of all values that is safe to read from any thread."""
        if self._is_changed:
            self._snapshot = dict(self._values)
            self._is_changed = False
        return self._snapshot
