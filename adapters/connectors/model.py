"""Connectors and their tasks, as a worker tells of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.topic_pattern import topic_pattern
from ktui.frozen import frozen

RUNNING: Final = "RUNNING"
PAUSED: Final = "PAUSED"
STOPPED: Final = "STOPPED"
FAILED: Final = "FAILED"
UNASSIGNED: Final = "UNASSIGNED"
BETWEEN: Final = frozenset({UNASSIGNED, "RESTARTING"})
"""States that last for some seconds."""
_WORST_FIRST: Final = (FAILED, UNASSIGNED, "RESTARTING", PAUSED, STOPPED, RUNNING)
WANTED: Final = _WORST_FIRST.index(PAUSED)
"""From this place on it does what it was told to do."""
SINK: Final = "sink"
NO_ADDRESS: Final = (
    'no Connect worker is configured; pass --kafka-connect http://HOST:8083, or set kafka_connect = "…" in '
    "the profile"
)


@frozen
class Task:
    """`state` is Kafka's own word."""

    id: int
    state: str
    worker: str
    trace: str | None = None
    """Of Java, without secrets; None: it has not failed."""
    since: float | None = None
    """When this state began, in seconds since the epoch; None: not known."""


@frozen
class Connector:
    """`state` is that of the connector itself: it runs on when its tasks have failed."""

    name: str
    kind: str
    """`source` or `sink`."""
    state: str
    worker: str
    tasks: tuple[Task, ...] = ()
    class_name: str = ""
    """Without its package."""
    topics: tuple[str, ...] = ()
    """Names, as far as the configuration has them; an expression or the beginning of names where it has that."""
    pattern: str | None = None
    """What the names of its topics match, where `topics` are none."""
    dead_letters: str | None = None
    """The topic that gets the records which it cannot take."""
    group: str | None = None
    """The consumer group of a sink; its lag is the connector's."""
    trace: str | None = None
    """Why the connector itself failed."""
    config: Mapping[str, str | Secret] = field(default_factory=dict, hash=False)
    since: float | None = None
    """When its own state began, as for a task."""
    connect: str = ""
    """The address of the worker that told of it; it stands for its cluster."""
    has_twin: bool = False
    """Whether another cluster of Kafka Connect has one of the same name."""

    gone: tuple[str, ...] = ()
    """Workers that left their cluster; what ran there waits until Kafka Connect gives it to others."""

    @property
    def key(self) -> str:
        """Its name, where that says which one it is."""
        return f"{self.name} at {self.connect}" if self.has_twin else self.name

    @property
    def failed(self) -> tuple[Task, ...]:
        return tuple(task for task in self.tasks if task.state == FAILED)

    @property
    def running(self) -> int:
        return sum(task.state == RUNNING for task in self.tasks)

    @property
    def places(self) -> tuple[tuple[str, str], ...]:
        """Worker and state of itself and of its tasks."""
        return ((self.worker, self.state), *((task.worker, task.state) for task in self.tasks))

    @property
    def workers(self) -> frozenset[str]:
        return frozenset(worker for worker, _ in self.places if worker)

    @property
    def can_restart(self) -> bool:
        """Whether the connector itself or any of its tasks has failed."""
        return self.state == FAILED or bool(self.failed)

    @property
    def has_failed(self) -> bool:
        """The same, or a worker of it is gone."""
        return self.can_restart or bool(self.gone)

    @property
    def loss(self) -> str | None:
        """Why something of it does not run although nothing else is wrong."""
        if not self.gone:
            return None
        one = len(self.gone) == 1
        who = f"{'worker' if one else 'workers'} {', '.join(self.gone)} {'is' if one else 'are'}"
        return f"its {who} gone, and no other worker has taken over yet"

    @property
    def worst_since(self) -> float | None:
        """When it failed first of what is failed now; where nothing is, when its own state began."""
        if self.state == FAILED or not self.failed:
            return self.since
        known = [task.since for task in self.failed if task.since is not None]
        return min(known) if len(known) == len(self.failed) else None

    @property
    def only_topic(self) -> str | None:
        """The one that it reads or writes, where its configuration names no other."""
        return self.topics[0] if len(self.topics) == 1 and self.pattern is None else None

    def has(self, topic: str) -> bool:
        """Whether it reads or writes it, as far as the configuration tells."""
        if topic == self.dead_letters:
            return True
        if self.pattern is None:
            return topic in self.topics
        pattern = topic_pattern(self.pattern)
        return pattern is not None and pattern.takes(topic)


def each_cluster_once(told: Iterable[Sequence[Connector]]) -> list[Sequence[Connector]]:
    """What several workers tell, without what another one of the same cluster has told already."""
    found: list[Sequence[Connector]] = []
    for connectors in told:
        if not connectors or not any(tell_the_same(connectors, known) for known in found):
            found.append(connectors)
    return found


def tell_the_same(some: Sequence[Connector], others: Sequence[Connector]) -> bool:
    """Whether these are the same connectors, and each was on a worker that both name."""
    return {each.name for each in some} == {each.name for each in others} and all(_are_same(some, others))


def share_any(some: Sequence[Connector], others: Sequence[Connector]) -> bool:
    """Whether any of them is the same."""
    return any(_are_same(some, others))


def _are_same(some: Sequence[Connector], others: Sequence[Connector]) -> Iterator[bool]:
    """Of each name that both tell."""
    by_name = {each.name: each for each in others}
    for one in some:
        other = by_name.get(one.name)
        if other is not None:
            is_near = one.workers == other.workers or not one.workers.isdisjoint(other.workers)
            yield is_near and one.config == other.config


def told_apart(connectors: tuple[Connector, ...]) -> tuple[Connector, ...]:
    """Those of one name say where they are."""
    names = Counter(each.name for each in connectors)
    return tuple(replace(each, has_twin=True) if names[each.name] > 1 else each for each in connectors)


def worst_first(connector: Connector) -> tuple[int, int, str]:
    """Where it stands in a list."""
    states = {connector.state, *(task.state for task in connector.tasks)}
    ranks = [_WORST_FIRST.index(state) if state in _WORST_FIRST else 1 for state in states]
    return min(ranks), -len(connector.failed), connector.name


@dataclass(frozen=True)
class ConnectorsView:
    """All connectors as they were last told."""

    connectors: tuple[Connector, ...] | None = None
    """None: nobody has told of them yet."""
    reason: str | None = None
    """Why there is nothing newer."""
    since: float = 0.0
    """When that began."""
    is_whole: bool = False
    """Whether other workers tell all that the silent ones would."""

    @cached_property
    def by_name(self) -> Mapping[str, Connector]:
        """By `key`."""
        return {each.key: each for each in self.connectors or ()}

    @property
    def is_asked(self) -> bool:
        """Whether a worker was named."""
        return self.reason != NO_ADDRESS

    @cached_property
    def in_trouble(self) -> tuple[Connector, ...]:
        return tuple(connector for connector in self.connectors or () if connector.has_failed)

    @property
    def failed(self) -> int:
        return len(self.in_trouble)


NOT_ASKED: Final = ConnectorsView(reason=NO_ADDRESS)
