"""Decides which rows pass a list filter."""

import re
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.partition_states import State
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.lists.query import CONFIG, PLAIN, STATE, Query, Term
from ktui.tui.lists.relations import NON_PREFERRED, PROBLEM, Relations, brokers_of, state_words
from ktui.tui.subject import NO_SUBJECT, Kind, Ref, Subject, partition_subject, subject_of
lazy from ktui.tui.lists.topic_configs import TopicConfigs

_TOPICS: Final = (Kind.TOPIC, Kind.PARTITION)
_NOT_SUMMARIZED: Final = state_words(State.OK, State.NOT_LOADED, State.ISR_UNKNOWN)
"""The states that a partition can have although its topic does not."""


class Matcher:
    """A filter applied to one cluster state, for lists whose rows can be changed. Plain text matches only names."""

    def __init__(self, query: Query, state: ClusterState) -> None:
        self.query = query
        self.relations = Relations(state)
        self.configs: TopicConfigs | None = None
        """The configs for `config:` terms. Without them, such a term matches nothing, even if it is negated."""
        self._hosts: dict[Term, set[int]] = {}

    @property
    def cache_key(self) -> Hashable:
        """Return what the result for an unchanged topic depends on."""
        query = self.query
        relations = self.relations
        read = relations.readers.items() if query.uses(Kind.GROUP) else ()
        return (
            query.terms,
            self.configs,
            relations.stalls if query.uses(STATE) else None,
            frozenset((topic, *groups) for topic, groups in read),
        )

    def matches(self, subject: Subject) -> bool:
        return all(self._holds(term, subject) for term in self.query.terms)

    def matches_topic(self, topic: Topic) -> bool:
        if not self.query.is_compound:
            return self.query.name_filter.matches(topic.name)
        return self.matches(subject_of(Kind.TOPIC, topic.name).searched_by(topic.name))

    def partitions(self, topic: Topic) -> Sequence[int]:
        """Return the topic's partitions that pass. Each is examined only for a term that can tell them apart."""
        found: Sequence[int] = range(topic.partition_count)
        for term in self.query.terms:
            if term.qualifier == Kind.BROKER:
                sets = column(topic.table, Column.REPLICAS)
                passing = {
                    each for each in set(sets) if _has_broker(term, lookup_replicas(each)) != term.is_negated
                }
                found = [index for index in found if sets[index] in passing]
            elif self._varies(term, topic):
                subjects = ((index, partition_subject((topic.name, index))) for index in found)
                found = [index for index, each in subjects if self._holds(term, each.searched_by(topic.name))]
            elif not self._holds(term, subject_of(Kind.TOPIC, topic.name).searched_by(topic.name)):
                return ()
        return found

    def _varies(self, term: Term, topic: Topic) -> bool:
        if term.qualifier == STATE:
            states = self.relations.states(Ref(Kind.TOPIC, topic.name))
            if topic.health.not_preferred_leader and has_state(term.value, NON_PREFERRED):
                return True
            return State.OK not in states and has_state(term.value, (*states, *_NOT_SUMMARIZED))
        return self._named_index(term, topic.name) is not None

    def _holds(self, term: Term, subject: Subject) -> bool:
        if term.qualifier == CONFIG:
            if self.configs is None or subject.object is None:
                return False
            return self.configs.meets(subject.object.name, term.value) is (not term.is_negated)
        # An unusable pattern matches nothing, and must not match everything once it is negated.
        if self._finds(term, subject) == term.is_negated or term.pattern.error is not None:
            return False
        return not (term.is_negated and self._is_unknown(term, subject.object))

    def _is_unknown(self, term: Term, ref: Ref | None) -> bool:
        """Return whether the term depends on a group's offsets, which are not all known."""
        if ref is None or ref.kind is not Kind.GROUP or term.qualifier not in (Kind.TOPIC, STATE):
            return False
        detail = self.relations.state.groups.details.get(ref.name)
        return detail is None or detail.partitions is None or detail.is_partial

    def _finds(self, term: Term, subject: Subject) -> bool:
        if term.qualifier == PLAIN:
            return self._finds_text(term, subject)
        if term.qualifier == STATE:
            return has_state(term.value, self.states(subject))
        kind = Kind(term.qualifier)
        related = (each.object for each in (subject.related() if subject.related else ()))
        refs = [*subject.chain, *filter(None, related)]
        if named := [ref for ref in refs if ref.kind in (_TOPICS if kind is Kind.TOPIC else (kind,))]:
            # A partition's parent would match the name of any of its siblings.
            is_partition = named[0].kind is Kind.PARTITION
            return any(self.names(term, ref) for ref in (named[:1] if is_partition else named))
        return bool(refs) and self._finds_linked(term, subject)

    def _finds_text(self, term: Term, subject: Subject) -> bool:
        row = subject.object
        if row is not None and row.kind is Kind.BROKER and self._is_broker_id(term):
            return row.name == term.value  # Every address contains most digits.
        is_partition = row is not None and row.kind is Kind.PARTITION and not self.query.is_literal
        if row is not None and is_partition and self._named_index(term, row.name) in row.indexes:
            return True
        return any(map(term.matches_name, subject.text or ()))

    def _is_broker_id(self, term: Term) -> bool:
        brokers = self.relations.state.snapshot.brokers
        return not term.is_negated and any(str(broker.id) == term.value for broker in brokers)

    def _finds_linked(self, term: Term, subject: Subject) -> bool:
        kind = Kind(term.qualifier)
        # A row that lists what it uses, such as a group's member, does not inherit the rest from its parent.
        sources = _TOPICS if subject.related else (*_TOPICS, Kind.BROKER, Kind.GROUP)
        ref = next((each for each in subject.chain if each.kind in sources), None)
        if ref is not None and (ref.kind, kind) == (Kind.BROKER, Kind.TOPIC):
            return int(ref.name) in self._hosting_brokers(term)
        return ref is not None and any(self.names(term, other) for other in self.relations.linked(ref, kind))

    def _hosting_brokers(self, term: Term) -> set[int]:
        if term not in self._hosts:
            hosts = self._hosts[term] = set()
            for topic in self.relations.topics:
                if (ref := self._narrowed(term, Ref(Kind.TOPIC, topic.name))) is not None:
                    hosts |= brokers_of(topic, ref.indexes)
        return self._hosts[term]

    def states(self, subject: Subject) -> tuple[str, ...]:
        if subject.states is not None or subject.object is None:
            return subject.states or ()
        return self.relations.states(subject.object)

    def names(self, term: Term, ref: Ref) -> bool:
        if ref.kind is Kind.BROKER:
            return _has_broker(term, (int(ref.name),))
        return self._narrowed(term, ref) is not None

    def _narrowed(self, term: Term, ref: Ref) -> Ref | None:
        """Return the object if the term matches its name, or else the one partition of it that the term names."""
        if term.matches_name(ref.name):
            return ref
        if ref.kind not in _TOPICS or (index := self._named_index(term, ref.name)) is None:
            return None
        topic = self.relations.topics.get(ref.name)
        indexes = ref.indexes or range(0 if topic is None else topic.partition_count)
        return ref._replace(indexes=(index,)) if index in indexes else None

    def _named_index(self, term: Term, topic: str) -> int | None:
        """Return the index in `TEXT-2` if TEXT is the topic's name or, where no topic has that name, its end."""
        if (named := term.partition) is None or not topic.lower().endswith(named[0].lower()):
            return None
        is_whole_name = term.is_exact or self.relations.topics.get(named[0]) is not None
        return named[1] if topic == named[0] or not is_whole_name else None


class EffectMatcher(Matcher):
    """A filter for problems and events, which match everything that they affect.

    All terms must hold for one affected object. An exclusion therefore hides a row only if it affects nothing else.
    """

    def first_effect(self, subject: Subject) -> Steps[Subject | None]:
        """Incrementally find why a row passes: an affected object, or `NO_SUBJECT`. Return None if it does not."""
        has_effects = False
        for effect in subject.related() if subject.related else ():
            has_effects = True
            if (found := self.passing(subject, effect)) is not None:
                return found
            yield
        return None if has_effects else self.passing(subject, NO_SUBJECT)

    def effects(self, subject: Subject) -> Iterator[Subject]:
        """Yield the affected objects that pass."""
        found = (self.passing(subject, effect) for effect in (subject.related() if subject.related else ()))
        return (effect for effect in found if effect is not None)

    def passing(self, subject: Subject, effect: Subject) -> Subject | None:
        """Return the effect, narrowed to the partition that the filter names, or None if it does not pass."""
        ref = effect.object
        terms = self.query.terms
        if ref is not None and ref.kind is Kind.GROUP and terms and all(term.is_negated for term in terms):
            return None  # Otherwise, a topic's consumers would keep a row whose only topic is excluded.
        others = tuple(each for each in subject.chain if ref is None or each.kind not in (ref.kind, *_TOPICS))
        states = (*(effect.states or ()), *(subject.states or ()))
        if not self.matches(Subject(ref, others, None, states, subject.text)):
            return None
        for term in terms:
            if ref is not None and term.partition and not term.is_negated:
                ref = self._narrowed(term, ref) or ref
        return effect._replace(object=ref)

    def _finds_text(self, term: Term, subject: Subject) -> bool:
        states = (state for state in subject.states or () if state != PROBLEM)
        if any(map(term.matches_name, (*(subject.text or ()), *states))):
            return True
        # Nearly every production topic has a digit in its name.
        is_id = self._is_broker_id(term)
        refs = subject.chain[:1] if subject.nearest(Kind.PARTITION) else subject.chain
        return any(self.names(term, ref) for ref in refs if ref.kind is Kind.BROKER or not is_id)

    def _is_unknown(self, term: Term, ref: Ref | None) -> bool:
        """Keep a problem that an exclusion may or may not apply to."""
        return False

    def _finds_linked(self, term: Term, subject: Subject) -> bool:
        """Follow only a topic's links. A blocked group's other topics, for example, are not affected."""
        return subject.chain[0].kind in _TOPICS and super()._finds_linked(term, subject)


def _has_broker(term: Term, brokers: Iterable[int]) -> bool:
    return not term.value or any(str(broker) in term.value.split(",") for broker in brokers)


def has_state(wanted: str, states: Iterable[str]) -> bool:
    """Return whether a state begins with the wanted one, so that `ready` never matches `not ready`."""
    prefixes = tuple(
        _letters(each).removesuffix("s") or _letters(each) for each in wanted.strip(",").split(",")
    )
    return any(_letters(state).startswith(prefixes) for state in states) or not wanted


@lru_cache(maxsize=1_024)
def _letters(state: str) -> str:
    """Return a state without its case, its separators and a leading count. A bare number stays."""
    return re.sub(r"^[\W\d]+|[ _-]", "", state.lower()) or state
