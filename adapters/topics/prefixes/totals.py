"""Sums the partitions, health, sizes and rates of topics. A sum with an unknown part is a `LowerBound`."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from itertools import chain
from typing import Final

from ktui.adapters.cluster.health import ALL_HEALTHY
from ktui.adapters.cluster.partition_states import State, TopicSummary, summarize_topic
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.byte_rates.snapshot import ESTIMATED_SHARE
from ktui.adapters.rates.keys import BytesRate, RateMethod
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.adapters.topics.prefixes.prefixes import group_by_prefix
from ktui.lower_bound import LowerBound

STATES_WORST_FIRST: Final = (*(state for state in State if state is not State.DELETING), State.DELETING)
"""A deletion comes last, because it must not hide the health of the topics that remain."""
_TOPICS_PER_STEP: Final = 200


class TopicGroup:
    """The topics of one prefix, or any other set of topics."""

    def __init__(self, label: str, topics: Sequence[Topic], *, is_prefix: bool = True) -> None:
        self.label = label
        self.topics = topics
        self.is_prefix = is_prefix
        """Whether `label` is a prefix. Otherwise it is the name of the only topic."""
        self.names = [topic.name for topic in topics]

    @cached_property
    def partitions(self) -> int:
        return sum(topic.partition_count for topic in self.topics)

    def health(self, stalls: Stalls | None) -> TopicSummary:
        """Return the worst state of any topic, and the number of partitions in it."""
        return self._health_without_stalls if stalls is None else _summarize(self.topics, stalls)

    @cached_property
    def _health_without_stalls(self) -> TopicSummary:
        return _summarize(self.topics, None)


def group_topics(topics: TopicMap, within: str = "") -> Steps[list[TopicGroup]]:
    """Incrementally group topics by prefix, in order of name. All of their names start with `within`."""
    listed = list(chain.from_iterable(chunk.topics for chunk in topics.chunks))
    names = list(chain.from_iterable(chunk.names for chunk in topics.chunks))
    groups = []
    for label, start, end, is_prefix in group_by_prefix(names, within):
        groups.append(TopicGroup(label, listed[start:end], is_prefix=is_prefix))
        if start // _TOPICS_PER_STEP != end // _TOPICS_PER_STEP:
            yield
    return groups


def _summarize(topics: Iterable[Topic], stalls: Stalls | None) -> TopicSummary:
    counts: Counter[State] = Counter()
    for topic in topics:
        if stalls is None and topic.health is ALL_HEALTHY and not topic.is_deleting:
            counts[State.OK] += topic.partition_count
        else:
            state, partitions = summarize_topic(topic, stalls)
            counts[state] += partitions
    worst = min(counts, key=STATES_WORST_FIRST.index, default=State.OK)
    return TopicSummary(worst, counts[worst])


def sum_known(values: Iterable[float | None]) -> float | None:
    """Return the sum, which is a lower bound if a value is one or is unknown, and None if all are unknown."""
    listed = list(values)
    known = [value for value in listed if value is not None]
    if listed and not known:
        return None
    total = sum(known)
    return LowerBound(total) if len(known) < len(listed) or LowerBound in map(type, known) else total


def total_size(names: Iterable[str], sizes: Mapping[str, int]) -> float | None:
    """Return the bytes in the topics' leader replicas."""
    return sum_known(map(sizes.get, names))


def total_rate(names: Sequence[str], rates: RatesSnapshot) -> float | None:
    """Return the topics' messages per second."""
    slots = rates.topics.slots
    quiet = rates.quiet
    rate_of = rates.with_lower_bounds.per_s
    # Most topics have never had traffic, and need no call.
    return sum_known([0.0 if name in quiet and name not in slots else rate_of(name) for name in names])


def total_byte_rate(names: Sequence[str], rates: RatesSnapshot) -> BytesRate | None:
    """Return the topics' bytes per second."""
    slots = rates.topics.slots
    quiet = rates.quiet
    rate_of = rates.with_lower_bounds.bytes_per_s
    parts = [rate_of(name) for name in names if name in slots or name not in quiet]
    idle = [0.0] if len(parts) < len(names) else []
    total = sum_known([*idle, *(part.per_s if part else None for part in parts)])
    if total is None or (isinstance(total, LowerBound) and not total):
        return None
    estimated = sum(part.per_s for part in parts if part and part.method is RateMethod.RECORD_SIZE)
    is_estimated = estimated > ESTIMATED_SHARE * total
    return BytesRate(total, RateMethod.RECORD_SIZE if is_estimated else RateMethod.LOG_GROWTH)
