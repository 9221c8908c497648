"""What a problem is about, and what it affects."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final

from ktui.adapters.cluster.coordinator_partition import coordinator_partition
from ktui.adapters.cluster.partition_states import State, stalled_partitions
from ktui.adapters.cluster.problems.replica_deficits import partition_deficits
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.problems.model import CONTROL_PLANE_KINDS, Problem, ProblemKind
from ktui.tui.lists.relations import PROBLEM, Relations, state_words, topics_on_broker
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.subject import Kind, Ref, Subject

_CLUSTER_WIDE: Final = (ProblemKind.CLUSTER_UNREACHABLE, ProblemKind.CLUSTER_MISMATCH, *CONTROL_PLANE_KINDS)
_BLOCKING: Final = frozenset({State.OFFLINE, State.UNDER_MIN_ISR, State.STALLED})


def problem_subject(problem: Problem, relations: Relations) -> Subject:
    subject = problem.subject
    named = (
        (Kind.GROUP, subject.group), (Kind.CONNECTOR, subject.connector),
        (Kind.TOPIC, subject.topic), (Kind.BROKER, subject.broker),
    )  # fmt: skip
    refs = [Ref(kind, str(name)) for kind, name in named if name is not None]
    has_related = refs or problem.kind in _CLUSTER_WIDE or problem.impact.partitions
    state = problem.kind.value.partition("-")[2]
    states = (problem.kind.value, state, *(("down",) if problem.kind is ProblemKind.BROKER_MISSING else ()))
    return Subject(
        refs[0] if refs else None,
        tuple(refs[1:]),
        partial(_affected, problem, relations) if has_related else None,
        (*states, PROBLEM) if problem.affects_health else states,
        (problem_title(problem),),
    )


def _affected(problem: Problem, relations: Relations) -> Iterator[Subject]:
    """Yield the affected topics, once for each state of their partitions, and then the groups that they block."""
    groups = dict.fromkeys(problem.subject.waiting_groups)
    if problem.kind in _CLUSTER_WIDE:
        groups |= dict.fromkeys(relations.state.groups.by_name)
        for broker in relations.state.snapshot.brokers:
            yield Subject(Ref(Kind.BROKER, str(broker.id)), states=())
    elif problem.subject.broker is not None:
        coordinated = relations.linked(Ref(Kind.BROKER, str(problem.subject.broker)), Kind.GROUP)
        groups |= {ref.name: None for ref in coordinated}
    for topic in _candidate_topics(problem, relations):
        for subject in _effects_on(topic, problem, relations):
            yield subject
            if not _BLOCKING.isdisjoint(subject.states or ()):
                groups |= dict.fromkeys(_blocked_groups(topic, subject, relations))
    yield from (Subject(Ref(Kind.GROUP, name), states=()) for name in groups)


def _blocked_groups(topic: Topic, impact: Subject, relations: Relations) -> Iterable[str]:
    """Return the groups that read the topic, or that commit to the affected partitions."""
    if topic.name != OFFSETS_TOPIC:
        return relations.readers.get(topic.name, ())
    blocked = set(impact.chain[0].indexes)
    names = relations.state.groups.by_name
    return (name for name in names if coordinator_partition(name, topic.partition_count) in blocked)


def _candidate_topics(problem: Problem, relations: Relations) -> Iterator[Topic]:
    subject = problem.subject
    topics = relations.topics
    if subject.topic is not None:
        return filter(None, [topics.get(subject.topic)])
    if subject.group is not None:
        names = {ref.name: None for ref in relations.linked(Ref(Kind.GROUP, subject.group), Kind.TOPIC)}
        return filter(None, map(topics.get, names))
    if subject.connector is not None:
        connector = relations.state.connectors.by_name.get(subject.connector)
        return (topic for topic in topics if connector is not None and connector.uses_topic(topic.name))
    return iter(topics) if subject.broker is None else topics_on_broker(topics, subject.broker)


def _effects_on(topic: Topic, problem: Problem, relations: Relations) -> Iterator[Subject]:
    """Yield the topic's partitions that the problem makes unhealthy, or else the topic if it is at risk as a whole."""
    # An isolated broker does most harm as a leader, where other brokers' replicas are the ones out of sync.
    broker = None if problem.subject.peers else problem.subject.broker
    found: dict[State, list[int]] = defaultdict(list)
    if problem.impact.partitions and topic.health.unhealthy:
        for index, deficit in partition_deficits(topic):
            if broker is None or broker in deficit.out:
                found[State(deficit.which.value)].append(index)
    if problem.impact.stalled and (stalled := stalled_partitions(topic, relations.stalls)):
        found[State.STALLED] = stalled
    for state in filter(found.get, State):
        also = () if state in (State.OFFLINE, State.STALLED) else (State.UNDER_REPLICATED,)
        yield Subject(Ref(Kind.TOPIC, topic.name, found[state]), states=state_words(state, *also))
    if problem.kind in _CLUSTER_WIDE or problem.impact.may_stall or not (found or problem.impact.partitions):
        yield Subject(Ref(Kind.TOPIC, topic.name), states=())
