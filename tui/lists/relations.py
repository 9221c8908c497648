"""The current states of topics, partitions, brokers and groups, and how these objects are connected."""

from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import chain, groupby
from operator import attrgetter
from typing import Final

from ktui.adapters.cluster.displaced_leaders import has_displaced_leader
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partition_states import (
    State,
    has_problem,
    lasting_stalls,
    states_of,
    summarize_topic,
)
from ktui.adapters.cluster.partitions import Column, column, partition_at
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.subject import Kind, Ref
from ktui.tui.text.partition_states import STATE_TEXTS

PROBLEM: Final = "problem"
"""The state of everything that `z` keeps."""
_ELECTION_PROTOCOLS: Final = ("connect", "sr")
"""The protocols of groups that only elect a leader: Kafka Connect and Schema Registry."""
BLOCKED: Final = "blocked"
"""The header's word for partitions that are offline or under min ISR."""
SINGLE_REPLICA: Final = "single-replica"
NON_PREFERRED: Final = ("non-preferred-leader", "not-preferred-leader")
_UNHEALTHY: Final = tuple(each for each in PartitionClass if each is not PartitionClass.OK)
_HARMLESS: Final = (State.OK, State.REASSIGNING, State.NOT_LOADED, State.ISR_UNKNOWN)


def brokers_of(topic: Topic, indexes: Iterable[int] = ()) -> set[int]:
    """Return the brokers that host these partitions, or else any partition of the topic."""
    sets = column(topic.table, Column.REPLICAS)
    used = {sets[index] for index in indexes if index < len(sets)} or set(sets)
    return {broker for number in used for broker in lookup_replicas(number)}


def topics_on_broker(topics: TopicMap, broker: int) -> Iterator[Topic]:
    return (topic for topic in topics if broker in brokers_of(topic))


def state_words(*states: State) -> tuple[str, ...]:
    """Return the states as screens and JSON spell them, the first one as it is displayed."""
    words = tuple(word for state in states for word in (STATE_TEXTS[state].text, state.value))
    if State.OFFLINE in states or State.UNDER_MIN_ISR in states:
        words = (*words, BLOCKED)
    return words if all(state in _HARMLESS for state in states) else (*words, PROBLEM)


def has_all_group_offsets(groups: GroupsSnapshot) -> bool:
    """Return whether the offsets of all consumer groups are loaded, so that no topic has unknown consumers."""
    if not groups.is_listed or groups.stale_coordinators or groups.faults:
        return False
    details = groups.details
    return all(
        (detail := details.get(name)) is not None and detail.partitions is not None and not detail.is_partial
        for name, group in groups.by_name.items()
        if group.protocol not in _ELECTION_PROTOCOLS
    )


class Relations:
    """Lookups in one cluster state. They need no request, so a group that is not loaded yet reads no topic."""

    def __init__(self, state: ClusterState) -> None:
        self.state = state
        self.topics = state.snapshot.topics

    @cached_property
    def stalls(self) -> Stalls | None:
        return lasting_stalls(self.state.snapshot)

    def states(self, ref: Ref) -> tuple[str, ...]:
        """Return the states of an object. A topic is in every state that one of its partitions is in."""
        if ref.kind in (Kind.TOPIC, Kind.PARTITION) and (topic := self.topics.get(ref.name)) is not None:
            if ref.kind is Kind.TOPIC:
                return self._topic_states(topic)
            return self._partition_states(topic, ref.indexes[0])
        own = (PROBLEM,) if (ref.kind, ref.name) in self._with_problems else ()
        return (*own, *self._states_read_by(ref)) if ref.kind is Kind.GROUP else own

    def _states_read_by(self, group: Ref) -> set[str]:
        """Return the states of the unhealthy partitions that a group reads. Only an offline one is its problem too."""
        found: set[str] = set()
        for read in self.linked(group, Kind.TOPIC):
            if (topic := self.topics.get(read.name)) is not None and has_problem(topic, self.stalls):
                each = (self._partition_states(topic, index) for index in read.indexes)
                found.update(*(states for states in each if PROBLEM in states))
        return found if State.OFFLINE in found else found - {PROBLEM}

    def _topic_states(self, topic: Topic) -> tuple[str, ...]:
        health = topic.health
        counts = {State(each.value): health.of_class(each) for each in _UNHEALTHY if health.unhealthy}
        counts[State.UNDER_REPLICATED] = health.under_replicated
        counts[State.REASSIGNING] = health.moving
        counts[State.STALLED] = self.stalls.count_in(topic.name) if self.stalls else 0
        states = state_words(summarize_topic(topic, self.stalls).state, *filter(counts.get, counts))
        states += NON_PREFERRED if health.not_preferred_leader else ()
        return (*states, SINGLE_REPLICA) if topic.replication_factor == 1 else states

    def _partition_states(self, topic: Topic, index: int) -> tuple[str, ...]:
        if index >= topic.partition_count:
            return ()
        partition = partition_at(topic.table, index)
        states = state_words(*states_of(topic, partition, self.stalls))
        states += NON_PREFERRED if has_displaced_leader(partition) else ()
        return (*states, SINGLE_REPLICA) if len(partition.replicas) == 1 else states

    @cached_property
    def _with_problems(self) -> set[tuple[Kind, str]]:
        about = [problem.subject for problem in self.state.problems.problems if problem.affects_health]
        return {
            (kind, str(name))
            for each in about
            for kind, name in (
                (Kind.BROKER, each.broker),
                (Kind.GROUP, each.group),
                (Kind.CONNECTOR, each.connector),
            )
            if name is not None
        }

    def linked(self, ref: Ref, kind: Kind) -> Iterable[Ref]:
        """Return the topics, groups or brokers that an object of another kind reads, hosts or depends on."""
        groups = self.state.groups
        names: Iterable[object] = ()
        match ref.kind, kind:
            case Kind.TOPIC | Kind.PARTITION, Kind.BROKER if topic := self.topics.get(ref.name):
                names = brokers_of(topic, ref.indexes)
            case Kind.TOPIC | Kind.PARTITION, Kind.GROUP:
                names = self.readers.get(ref.name, ())
            case Kind.GROUP, Kind.TOPIC if detail := groups.details.get(ref.name):
                by_topic = groupby(detail.partitions or (), attrgetter("topic"))
                return (Ref(Kind.TOPIC, name, [part.index for part in parts]) for name, parts in by_topic)
            case Kind.GROUP, Kind.BROKER if group := groups.by_name.get(ref.name):
                hosts = (host for read in self.linked(ref, Kind.TOPIC) for host in self.linked(read, kind))
                names = chain((group.coordinator,), (host.name for host in hosts))
            case Kind.BROKER, Kind.GROUP:
                names = (each.name for each in groups.listed if str(each.coordinator) == ref.name)
        return (Ref(kind, str(name)) for name in names)

    @cached_property
    def readers(self) -> dict[str, list[str]]:
        """Return the groups that read each topic."""
        found: dict[str, list[str]] = {}
        for name, detail in self.state.groups.details.items():
            for topic in {part.topic for part in detail.partitions or ()}:
                found.setdefault(topic, []).append(name)
        return found
