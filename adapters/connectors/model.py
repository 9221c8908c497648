"""The data model for connectors and their tasks, as reported by Connect workers."""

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
TRANSIENT_STATES: Final = frozenset({UNASSIGNED, "RESTARTING"})
"""The states that normally last only a few seconds."""
_WORST_FIRST: Final = (FAILED, UNASSIGNED, "RESTARTING", PAUSED, STOPPED, RUNNING)
FIRST_HEALTHY_RANK: Final = _WORST_FIRST.index(PAUSED)
"""The first rank in the worst-first order at which a connector is in a state that was requested."""
SINK: Final = "sink"
NO_ADDRESS: Final = (
    'no Connect worker is configured; pass --kafka-connect http://HOST:8083, or set kafka_connect = "…" in '
    "the profile"
)


@frozen
class ConnectorTask:
    """One task of a connector. `state` is the state name that Kafka Connect reports."""

    id: int
    state: str
    worker: str
    trace: str | None = None
    """The Java stack trace with secrets masked, or None if the task has not failed."""
    since: float | None = None
    """The time at which the current state began, in seconds since the epoch, or None if unknown."""


@frozen
class Connector:
    """A Kafka Connect connector with its tasks and masked config.

    `state` is the state of the connector instance, which keeps running when its tasks fail.
    """

    name: str
    kind: str
    """The connector type: `source` or `sink`."""
    state: str
    worker: str
    tasks: tuple[ConnectorTask, ...] = ()
    class_name: str = ""
    """The connector's class name without its package."""
    topics: tuple[str, ...] = ()
    """The topic names in the config, or the regex or prefix if it has one of those instead."""
    pattern: str | None = None
    """The regex that the connector's topics match, if `topics` does not hold plain names."""
    dead_letters: str | None = None
    """The dead-letter topic for records that the connector cannot process."""
    group: str | None = None
    """The consumer group of a sink. Its lag is the connector's lag."""
    trace: str | None = None
    """The stack trace of the connector instance, if it failed."""
    config: Mapping[str, str | Secret] = field(default_factory=dict, hash=False)
    since: float | None = None
    """The time at which the connector's own state began, in seconds since the epoch, or None if unknown."""
    connect: str = ""
    """The URL of the worker that reported the connector, which identifies its Connect cluster."""
    has_namesake: bool = False
    """Whether another Connect cluster has a connector with the same name."""

    departed_workers: tuple[str, ...] = ()
    """The workers that left the cluster. Their tasks wait until Kafka Connect reassigns them."""

    @property
    def key(self) -> str:
        """Return a unique label: the name, followed by the worker URL if another cluster uses the same name."""
        return f"{self.name} at {self.connect}" if self.has_namesake else self.name

    @property
    def failed(self) -> tuple[ConnectorTask, ...]:
        """Return the failed tasks."""
        return tuple(task for task in self.tasks if task.state == FAILED)

    @property
    def running(self) -> int:
        """Return the number of running tasks."""
        return sum(task.state == RUNNING for task in self.tasks)

    @property
    def assignments(self) -> tuple[tuple[str, str], ...]:
        """Return the worker and state of the connector instance and of each task."""
        return ((self.worker, self.state), *((task.worker, task.state) for task in self.tasks))

    @property
    def workers(self) -> frozenset[str]:
        """Return the workers to which the connector or any of its tasks is assigned."""
        return frozenset(worker for worker, _ in self.assignments if worker)

    @property
    def can_restart(self) -> bool:
        """Return whether the connector itself or any of its tasks has failed."""
        return self.state == FAILED or bool(self.failed)

    @property
    def has_failed(self) -> bool:
        """Return whether the connector or a task has failed, or one of its workers is gone."""
        return self.can_restart or bool(self.departed_workers)

    @property
    def lost_worker_message(self) -> str | None:
        """Return a message that names the connector's departed workers, or None if there are none."""
        if not self.departed_workers:
            return None
        is_single = len(self.departed_workers) == 1
        names = ", ".join(self.departed_workers)
        subject = f"worker {names} is" if is_single else f"workers {names} are"
        return f"its {subject} gone, and no other worker has taken over yet"

    @property
    def worst_since(self) -> float | None:
        """Return when the oldest current failure began or, if nothing has failed, when the connector's state began."""
        if self.state == FAILED or not self.failed:
            return self.since
        known = [task.since for task in self.failed if task.since is not None]
        return min(known) if len(known) == len(self.failed) else None

    @property
    def only_topic(self) -> str | None:
        """Return the connector's topic if its config names exactly one, and None otherwise."""
        return self.topics[0] if len(self.topics) == 1 and self.pattern is None else None

    def uses_topic(self, topic: str) -> bool:
        """Return whether the connector reads or writes the topic, according to its config."""
        if topic == self.dead_letters:
            return True
        if self.pattern is None:
            return topic in self.topics
        pattern = topic_pattern(self.pattern)
        return pattern is not None and pattern.matches(topic)


def deduplicate_clusters(listings: Iterable[Sequence[Connector]]) -> list[Sequence[Connector]]:
    """Return the workers' connector lists, dropping any that repeat another worker of the same cluster."""
    unique: list[Sequence[Connector]] = []
    for connectors in listings:
        if not connectors or not any(is_same_listing(connectors, known) for known in unique):
            unique.append(connectors)
    return unique


def is_same_listing(some: Sequence[Connector], others: Sequence[Connector]) -> bool:
    """Return whether two lists have the same connectors, each with an equal config and a worker in common."""
    return {connector.name for connector in some} == {connector.name for connector in others} and all(
        _compare_by_name(some, others)
    )


def have_common_connector(some: Sequence[Connector], others: Sequence[Connector]) -> bool:
    """Return whether two lists have at least one connector in common, judged by name, config and workers."""
    return any(_compare_by_name(some, others))


def _compare_by_name(connectors: Sequence[Connector], others: Sequence[Connector]) -> Iterator[bool]:
    """Yield, for each name in both lists, whether the two connectors have equal configs and overlapping workers."""
    by_name = {candidate.name: candidate for candidate in others}
    for connector in connectors:
        other = by_name.get(connector.name)
        if other is not None:
            shares_worker = connector.workers == other.workers or not connector.workers.isdisjoint(
                other.workers
            )
            yield shares_worker and connector.config == other.config


def mark_duplicate_names(connectors: tuple[Connector, ...]) -> tuple[Connector, ...]:
    """Return the connectors with `has_namesake` set on those that share a name."""
    names = Counter(connector.name for connector in connectors)
    return tuple(
        replace(connector, has_namesake=True) if names[connector.name] > 1 else connector
        for connector in connectors
    )


def connector_sort_key(connector: Connector) -> tuple[int, int, str]:
    """Return a sort key that puts connectors in the worst state first."""
    states = {connector.state, *(task.state for task in connector.tasks)}
    ranks = [_WORST_FIRST.index(state) if state in _WORST_FIRST else 1 for state in states]
    return min(ranks), -len(connector.failed), connector.name


@dataclass(frozen=True)
class ConnectorsSnapshot:
    """The most recently reported connectors of all Connect clusters, with any polling error."""

    connectors: tuple[Connector, ...] | None = None
    """The connectors, or None if no worker has responded yet."""
    reason: str | None = None
    """The error that prevents updates, if any."""
    since: float = 0.0
    """The time at which updates began to fail."""
    is_whole: bool = False
    """Whether responsive workers cover every cluster of the unresponsive ones."""

    @cached_property
    def by_name(self) -> Mapping[str, Connector]:
        """Return the connectors indexed by `Connector.key`."""
        return {connector.key: connector for connector in self.connectors or ()}

    @property
    def is_configured(self) -> bool:
        """Return whether a Connect worker is configured."""
        return self != CONNECT_NOT_CONFIGURED

    @cached_property
    def unhealthy(self) -> tuple[Connector, ...]:
        """Return the connectors that have failed, have a failed task or have lost a worker."""
        return tuple(connector for connector in self.connectors or () if connector.has_failed)

    @property
    def failed(self) -> int:
        """Return the number of unhealthy connectors."""
        return len(self.unhealthy)


CONNECT_NOT_CONFIGURED: Final = ConnectorsSnapshot(reason=NO_ADDRESS)
