"""Since when each troubled partition is in its class: follows the topics from snapshot to snapshot."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.cluster.health import ALL_WELL, PartitionClass, troubles
from ktui.adapters.cluster.reducer_memory import Trouble
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings, changed_topics
from ktui.adapters.common.yield_to_screen import ScreenPriority

KnownProblems = dict[int, tuple[PartitionClass, float | None]]
"""Class and the moment it was first seen, by partition index."""


MOST_STEPS: Final = 4
"""Of a topic that changes again and again: then what was known of it is worked out, and its older tables go."""
_NOTHING: Final[KnownProblems] = {}
_NOT_SEEN: Final = (PartitionClass.OK, None)


class _TroubledTopic:
    """A troubled topic since a moment, and what was known of it before; worked out when asked for.

    A storm changes many topics again and again, of which few are looked at before they are well again.
    """

    __slots__ = ("_before", "_is_first", "_known", "_since", "steps", "topic")

    def __init__(self, topic: Topic, since: float | None, before: _TroubledTopic | KnownProblems) -> None:
        self.topic: Final = topic
        self._since = since
        self._before = before
        self._is_first = since is None and not before
        self._known: KnownProblems | None = None
        self.steps: int = 1 + before.steps if isinstance(before, _TroubledTopic) else 1
        """Tables that are kept until it is worked out."""

    def is_only_judged_by(self, topic: Topic) -> bool:
        """Whether all that is new is min.insync.replicas, and nothing has been seen to begin."""
        was_unknown = self.topic.settings.min_isr is None
        return self._is_first and was_unknown and topic.table is self.topic.table

    @property
    def known(self) -> KnownProblems:
        before, known = self._before, self._known  # in this order: another thread may just have worked it out
        if known is None:
            known = {}
            if isinstance(before, _TroubledTopic):
                before = before.judged(self.topic.settings)
            for index, which in self.topic.troubles():
                was = before.get(index)
                known[index] = was if was is not None and was[0] is which else (which, self._since)
            self._known, self._before, self.steps = known, _NOTHING, 1
        return known

    def judged(self, rule: TopicSettings) -> KnownProblems:
        """What is known, told by min.insync.replicas where that was not known yet: to learn it is not a change."""
        if rule.min_isr is None or self.topic.settings.min_isr is not None:
            return self.known
        told = troubles(self.topic.table, rule.min_isr, rule.is_strict)
        return {index: (which, self.known.get(index, _NOT_SEEN)[1]) for index, which in told}


def _is_only_another_rule(old: Topic, new: Topic) -> bool:
    """Whether only the release of the brokers has become known, by which min.insync.replicas is read."""
    return old.table is new.table and old.settings.is_strict is not new.settings.is_strict


class ProblemsSince(Mapping[tuple[str, int], float]):
    """By (topic, partition): when its class was first seen; absent when it was so at the first look."""

    def __init__(self, by_topic: Mapping[str, _TroubledTopic]) -> None:
        self._by_topic = by_topic

    def __getitem__(self, key: tuple[str, int]) -> float:
        since = self._by_topic[key[0]].known[key[1]][1]
        if since is None:
            raise KeyError(key)
        return since

    def __iter__(self) -> Iterator[tuple[str, int]]:
        for name, troubled in self._by_topic.items():
            yield from ((name, index) for index, (_, since) in troubled.known.items() if since is not None)

    def __len__(self) -> int:
        return sum(1 for _ in self)


@dataclass(slots=True)
class ProblemTimes:
    """`current` is a new object only when troubled topics changed."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    current: ProblemsSince = field(default_factory=lambda: ProblemsSince({}))
    _by_topic: dict[str, _TroubledTopic] = field(default_factory=dict)
    _recalled: dict[str, KnownProblems] = field(default_factory=dict)
    """What another one knew of topics that this one has not seen yet."""
    _topics: TopicMap = field(default_factory=TopicMap)

    def follow(self, topics: TopicMap, now: float, *, is_first_look: bool) -> None:
        """Look at the topics that are not the same objects as before."""
        if topics.chunks is self._topics.chunks:
            return
        _ = topics.health  # Many topics are judged quicker together than one by one below.
        by_topic, is_other = dict(self._by_topic), False
        since = None if is_first_look else now
        for old, new in self.screen.before_each(changed_topics(self._topics, topics)):
            if new is None:
                assert old is not None
                is_other |= by_topic.pop(old.name, None) is not None
            elif new.health is ALL_WELL:
                is_other |= by_topic.pop(new.name, None) is not None
            else:
                is_other = True
                held = by_topic.get(new.name)
                if held is not None and held.is_only_judged_by(new):
                    by_topic[new.name] = _TroubledTopic(new, None, _NOTHING)
                    continue
                if held is not None and held.steps >= MOST_STEPS:
                    _ = held.known
                before = self._recalled.get(new.name, _NOTHING) if held is None else held
                is_learned = old is not None and _is_only_another_rule(old, new)
                by_topic[new.name] = _TroubledTopic(new, None if is_learned else since, before)
        self._topics = topics
        if self._recalled and topics.chunks:
            self._recalled = {}
        if is_other:
            self._by_topic = by_topic
            self.current = ProblemsSince(by_topic)

    def troubles(self) -> dict[str, tuple[Trouble, ...]]:
        """All that is held, by topic."""
        return {
            name: tuple(Trouble(index, which, since) for index, (which, since) in troubled.known.items())
            for name, troubled in self._by_topic.items()
        }

    def recall(self, troubles: Mapping[str, tuple[Trouble, ...]]) -> None:
        """Begin with what was held elsewhere."""
        self._recalled = {
            name: {index: (which, since) for index, which, since in known} for name, known in troubles.items()
        }
