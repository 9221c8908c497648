"""Records which partitions a scan could not read, and why."""

from array import array
from collections import Counter
from collections.abc import Collection, Iterator, KeysView, MutableMapping, Sequence
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.failure_reason import FailureReason

_READ: Final = 0


class UnreadPartitions(MutableMapping[TopicPartition, FailureReason]):
    """A mapping from partition to the reason why it could not be read.

    An outage can make a million partitions unreadable. A `dict` would need over 100 bytes for each, and this class
    needs 4.
    """

    def __init__(self) -> None:
        self._reasons = [FailureReason("")]
        self._codes: dict[FailureReason, int] = {}
        """The position of each reason in `_reasons`."""
        self._by_topic: dict[str, array[int]] = {}
        """The code of each partition's reason, by topic and partition index. `_READ` marks an absent entry."""

    @property
    def topics(self) -> KeysView[str]:
        """Return the names of the topics that have an unread partition."""
        return self._by_topic.keys()

    def add(self, topic: str, indexes: Sequence[int], reason: FailureReason) -> None:
        """Record one reason for several partitions of a topic."""
        if not indexes:
            return
        code = self._codes.setdefault(reason, len(self._reasons))
        if code == len(self._reasons):
            self._reasons.append(reason)
        codes = self._by_topic.setdefault(topic, array("I"))
        codes.extend([_READ] * (max(indexes) + 1 - len(codes)))
        for index in indexes:
            codes[index] = code

    def summarize(self) -> dict[FailureReason, tuple[TopicPartition, int]]:
        """Return the first partition and the number of partitions for each reason."""
        counts = Counter[int]()
        first: dict[int, TopicPartition] = {}
        for topic, codes in self._by_topic.items():
            counts.update(codes)
            if len(counts) > len(first):
                first |= {code: (topic, codes.index(code)) for code in counts if code not in first}
        return {self._reasons[code]: (key, counts[code]) for code, key in first.items() if code != _READ}

    def overlaps(self, other: UnreadPartitions, *, ignoring: Collection[FailureReason]) -> bool:
        """Return whether a partition is unread in both mappings, each time for a reason that is not ignored."""
        ours = self._codes_except(ignoring)
        theirs = other._codes_except(ignoring)
        return bool(ours and theirs) and any(
            code in ours and other_code in theirs
            for topic, codes in self._by_topic.items()
            if not ours.isdisjoint(codes)
            for code, other_code in zip(codes, other._by_topic.get(topic, ()), strict=False)
        )

    def _codes_except(self, reasons: Collection[FailureReason]) -> set[int]:
        return {code for reason, code in self._codes.items() if reason not in reasons}

    def __getitem__(self, key: TopicPartition) -> FailureReason:
        topic, index = key
        codes = self._by_topic.get(topic, ())
        if not 0 <= index < len(codes) or codes[index] == _READ:
            raise KeyError(key)
        return self._reasons[codes[index]]

    def __setitem__(self, key: TopicPartition, reason: FailureReason) -> None:
        self.add(key[0], (key[1],), reason)

    def __delitem__(self, key: TopicPartition) -> None:
        if key not in self:
            raise KeyError(key)
        topic, index = key
        codes = self._by_topic[topic]
        codes[index] = _READ
        # Searching for a remaining entry instead would make deleting all of a topic's entries quadratic.
        while codes and codes[-1] == _READ:
            codes.pop()
        if not codes:
            del self._by_topic[topic]

    def __iter__(self) -> Iterator[TopicPartition]:
        for topic, codes in self._by_topic.items():
            yield from ((topic, index) for index, code in enumerate(codes) if code != _READ)

    def __len__(self) -> int:
        return sum(len(codes) - codes.count(_READ) for codes in self._by_topic.values())

    def __bool__(self) -> bool:
        return bool(self._by_topic)
