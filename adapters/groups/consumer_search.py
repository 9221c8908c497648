"""Collects the groups that consume one topic, coordinator by coordinator. Does no I/O."""

from collections.abc import Collection, Mapping

from ktui.adapters.groups.model import TopicConsumers


class TopicConsumerSearch:
    """The progress of a search for the groups that consume a topic.

    Groups are reported as soon as they are found. Results of an earlier pass remain until their coordinator has
    been searched again.
    """

    def __init__(self, topic: str) -> None:
        self.topic = topic
        self._found: dict[int, frozenset[str]] = {}
        self._previous: dict[int, frozenset[str]] = {}
        self._checked: dict[int, int] = {}
        self._complete: set[int] = set()
        self._reasons: dict[int, str | None] = {}
        self._successors: dict[int, set[int]] = {}
        """For each departed broker, the brokers that may have its groups now and have not been searched since."""

    def _drop_departed_brokers(self, live_brokers: Collection[int]) -> None:
        """Drop a departed broker's results once all remaining brokers have been searched again."""
        self._successors = {
            broker: successors
            for broker, successors in self._successors.items()
            if broker not in live_brokers
        }
        for broker in self._found.keys() - set(live_brokers):
            successors = self._successors.setdefault(broker, set(live_brokers))
            successors &= set(live_brokers)
            if not successors:
                for table in (self._found, self._previous, self._checked, self._reasons, self._successors):
                    table.pop(broker, None)
                self._complete.discard(broker)

    def begin(self, broker: int) -> None:
        """Start a new pass over this coordinator's groups."""
        self._previous[broker] = self._found.get(broker, frozenset())
        self._found[broker] = frozenset()
        self._checked[broker] = 0
        self._reasons[broker] = None

    def add(self, broker: int, checked: int, found: Collection[str], reason: str | None) -> None:
        """Record that `checked` more groups were checked, of which `found` consume the topic."""
        self._checked[broker] += checked
        self._found[broker] |= frozenset(found)
        self._reasons[broker] = self._reasons[broker] or reason

    def end(self, broker: int) -> None:
        """Mark the pass over this coordinator's groups as complete."""
        self._previous.pop(broker, None)
        for others in self._successors.values():
            others.discard(broker)
        self._complete.add(broker)

    def result(self, groups_by_broker: Mapping[int, int]) -> TopicConsumers:
        """Return the consumers found so far, with the progress. `groups_by_broker` holds each broker's group count."""
        self._drop_departed_brokers(groups_by_broker.keys())
        total = sum(groups_by_broker.values())
        checked = sum(
            groups_by_broker.get(broker, 0) if broker in self._complete else count
            for broker, count in self._checked.items()
        )
        names = frozenset().union(*self._found.values(), *self._previous.values())
        reasons = tuple(dict.fromkeys(reason for reason in self._reasons.values() if reason))
        is_complete = groups_by_broker.keys() <= self._complete
        return TopicConsumers(self.topic, names, min(checked, total), total, is_complete, reasons)
