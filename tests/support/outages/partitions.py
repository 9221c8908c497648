"""Works out what each partition's state really is, from librdkafka's view and the faults, without ktui's code."""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Final

WORST_FIRST: Final = (
    "deleting", "offline", "under-min-isr", "stalled", "at-min-isr", "under-replicated", "reassigning", "ok",
)  # fmt: skip


@dataclass(frozen=True)
class PartitionTruth:
    """One partition. `leader` and `isr` exclude dead brokers, even if frozen metadata still lists them."""

    topic: str
    index: int
    leader: int | None
    replicas: frozenset[int]
    isr: frozenset[int]
    min_isr: int | None
    adding: frozenset[int] = frozenset()
    """The replicas that the test's reassignment is adding."""
    is_waiting: bool = False
    """Whether Kafka's ISR contains a dead or hung broker, which no controller can remove."""
    is_deleting: bool = False

    @property
    def name(self) -> str:
        return f"{self.topic}-{self.index}"

    @property
    def is_under_replicated(self) -> bool:
        """Apply the rule of `kafka-topics.sh --under-replicated-partitions`."""
        return not self.is_deleting and len(self.isr) < len(self.replicas - self.adding)

    @property
    def health(self) -> str:
        """Return the state that the leader and ISR alone show."""
        if self.is_deleting:
            return "ok"
        if self.leader is None:
            return "offline"
        if self.min_isr is not None and len(self.isr) < self.min_isr:
            return "under-min-isr"
        if not self.is_under_replicated:
            return "ok"
        return "at-min-isr" if len(self.isr) == self.min_isr else "under-replicated"

    @property
    def state(self) -> str:
        if self.is_deleting:
            return "deleting"
        if self.is_waiting and self.health not in ("offline", "under-min-isr"):
            return "stalled"
        return "reassigning" if self.adding and self.health == "ok" else self.health


def totals(partitions: Collection[PartitionTruth]) -> dict[str, int]:
    """Count the partitions in each state. As in Kafka's metrics, the counts overlap."""
    health = Counter(each.health for each in partitions)
    return {
        **{state: health[state] for state in ("offline", "under-min-isr", "at-min-isr")},
        "under-replicated": sum(each.is_under_replicated for each in partitions),
        "stalled": sum(each.state == "stalled" for each in partitions),
        "reassigning": sum(bool(each.adding) for each in partitions),
    }


def topic_states(partitions: Collection[PartitionTruth]) -> dict[str, tuple[str, int]]:
    """Return each topic's worst state, and the number of its partitions in that state."""
    summaries = {}
    for topic in {each.topic for each in partitions}:
        states = [each.state for each in partitions if each.topic == topic]
        worst = min(states, key=WORST_FIRST.index)
        summaries[topic] = worst, states.count(worst)
    return summaries


def without_min_isr(partitions: Sequence[PartitionTruth]) -> list[PartitionTruth]:
    """Return the ground truth as seen by a client that cannot read topic configs."""
    return [replace(each, min_isr=None) for each in partitions]
