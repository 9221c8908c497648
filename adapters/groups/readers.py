"""Collects the groups that consume one topic, coordinator by coordinator. Does no I/O."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from ktui.adapters.groups.model import TopicReaders


class ReadersSoFar:
    """The progress of a search for the groups that consume a topic.

    Groups are reported as soon as they are found. Results of an earlier pass remain until their coordinator has
    been searched again.
    """

    def __init__(self, topic: str) -> None:
        self.topic = topic
        self._found: dict[int, frozenset[str]] = {}
        self._before: dict[int, frozenset[str]] = {}
        self._asked: dict[int, int] = {}
        self._complete: set[int] = set()
        self._reasons: dict[int, str | None] = {}
        self._heirs: dict[int, set[int]] = {}
        """For each departed broker, the brokers that may have its groups now and have not been searched since."""

    def _forget_others(self, there: Collection[int]) -> None:
        """Drop a departed broker's results once all remaining brokers have been searched again."""
        self._heirs = {broker: heirs for broker, heirs in self._heirs.items() if broker not in there}
        for broker in self._found.keys() - set(there):
            heirs = self._heirs.setdefault(broker, set(there))
            heirs &= set(there)
            if not heirs:
                for known in (self._found, self._before, self._asked, self._reasons, self._heirs):
                    known.pop(broker, None)
                self._complete.discard(broker)

    def begin(self, broker: int) -> None:
        """Start a new pass over this coordinator's groups."""
        self._before[broker] = self._found.get(broker, frozenset())
        self._found[broker], self._asked[broker], self._reasons[broker] = frozenset(), 0, None

    def add(self, broker: int, asked: int, found: Collection[str], reason: str | None) -> None:
        """Record that `asked` more groups were checked, of which `found` consume the topic."""
        self._asked[broker] += asked
        self._found[broker] |= frozenset(found)
        self._reasons[broker] = self._reasons[broker] or reason

    def end(self, broker: int) -> None:
        """Mark the pass over this coordinator's groups as complete."""
        self._before.pop(broker, None)
        for others in self._heirs.values():
            others.discard(broker)
        self._complete.add(broker)

    def told(self, groups_by_broker: Mapping[int, int]) -> TopicReaders:
        """Return the consumers found so far, with the progress. `groups_by_broker` holds each broker's group count."""
        self._forget_others(groups_by_broker.keys())
        total = sum(groups_by_broker.values())
        asked = sum(
            groups_by_broker.get(broker, 0) if broker in self._complete else count
            for broker, count in self._asked.items()
        )
        names = frozenset().union(*self._found.values(), *self._before.values())
        reasons = tuple(dict.fromkeys(reason for reason in self._reasons.values() if reason))
        is_complete = groups_by_broker.keys() <= self._complete
        return TopicReaders(self.topic, names, min(asked, total), total, is_complete, reasons)
