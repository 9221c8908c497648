"""Keeps track of the different stored keys that one typed key selects. Kafka identifies a key by its bytes."""

from typing import Final

from ktui.adapters.records.filters.conditions import PartialRecord, RecordContents
from ktui.adapters.records.filters.typed_key import Closeness

MAX_COUNTED: Final = 1_000


class MatchedKeys:
    """The stored keys that have matched, and how closely."""

    def __init__(self) -> None:
        self.examples: list[PartialRecord] = []
        """The first two keys, with the headers that may name their schemas."""
        self._hashes: set[int] = set()
        self._levels: dict[Closeness, int] = {}
        """The newest timestamp of the matches at each level."""
        self._required = Closeness.SAME_VALUE

    @property
    def count(self) -> int:
        """Return the number of different keys, up to `MAX_COUNTED`."""
        return len(self._hashes)

    @property
    def has_newer_similar(self) -> bool:
        """Return whether a looser match was written after all the closest ones."""
        return bool(self._levels) and max(self._levels.values()) > self._levels[max(self._levels)]

    def accept(self, record: RecordContents, closeness: Closeness) -> bool:
        """Note a matching key, and return whether it is close enough to be selected."""
        self._levels[closeness] = max(self._levels.get(closeness, -1), record.timestamp or -1)
        if len(self._hashes) < MAX_COUNTED and (digest := hash(record.key)) not in self._hashes:
            self._hashes.add(digest)
            if len(self.examples) < 2:
                self.examples.append(PartialRecord(record.key, headers=tuple(record.headers)))
        return closeness >= self._required

    def require_closest(self) -> bool:
        """Select only the closest of the matches from now on. Return whether there were others."""
        self._required = max(self._levels, default=self._required)
        return len(self._levels) > 1
