"""Explains a list filter that matches nothing: what it searched, and what to try instead."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from ktui.tui.lists.matching import Matcher, has_state
from ktui.tui.lists.query import CONFIG, PLAIN, STATE, Term
from ktui.tui.lists.state_names import suggested_states
from ktui.tui.subject import Kind, Ref
from ktui.tui.text.sanitise import safe

_LEADER: Final = re.compile(r"\bleader[:= ]+([0-9]+)", re.IGNORECASE)
_PARTITION: Final = re.compile(r"(?:topic:)?([\w.-]+)(?: +(?:partition|part|p))?[-:= ]+([0-9]{1,9})")
_MAX_SUGGESTED_PARTITIONS: Final = 2
_MAX_STATE_WORDS: Final = 3
_MIN_STATE_LENGTH: Final = 3


def explain_empty_result(matcher: Matcher, searched: str, kind: Kind | None) -> str:
    """Return the explanation. `kind` is the type of the rows, or None if qualifiers do not apply to them."""
    terms = matcher.query.terms
    if kind is None:
        words = matcher.query.name_filter.text.split()
        return f"Searched {searched}." + (f" Try /{safe('*'.join(words))}" if len(terms) > 1 else "")
    if leader := _LEADER.search(matcher.query.name_filter.text):
        return f"To list a broker's leaders, type :broker {leader[1]} and then :leaders-only."
    for term in (each for each in terms if each.qualifier == CONFIG):
        if matcher.configs is None:
            return "config: filters only the Topics screen."
        if not matcher.configs.has_config(term.value):
            return f"No topic config is named {safe(term.value.partition('=')[0])}."
    states = suggested_states(kind)
    listed = f"States include {', '.join(states)}."
    for term in (each for each in terms if each.qualifier and not each.is_negated):
        if term.qualifier == STATE and not has_state(term.value, states):
            return f"Check the spelling of is:{safe(term.value)}. {listed}"
        if term.qualifier not in (STATE, CONFIG) and not _exists(term, matcher):
            return f"No known {term.qualifier} matches {safe(term.value)}."
    better = () if kind is Kind.CLUSTER else _with_state(matcher, states) or [*_with_object(matcher, kind)]
    if kind is Kind.PARTITION and not better:
        better = _partition_names(matcher)
    if better:
        return f"Searched {searched}. Try {' or '.join(f'/{safe(text)}' for text in better)}"
    if all(term.qualifier for term in terms):
        return "The filter is valid, and no row here meets all of it."
    if any(term.qualifier for term in terms):
        text = safe(" ".join(term.value for term in terms if not term.qualifier))
        return f'Searched {searched} for "{text}". A state is one word, and a ~regex comes last.\n{listed}'
    return f"Searched {searched}. Try fewer words, topic:NAME, group:NAME, broker:ID or is:STATE.\n{listed}"


def _plain_words(matcher: Matcher) -> list[Term]:
    return [term for term in matcher.query.terms if term.qualifier == PLAIN and not term.is_negated]


def _with_state(matcher: Matcher, states: Sequence[str]) -> list[str]:
    """Return the filter with `is:` before the longest run of words that is a state, if there is one."""
    words = [term.value for term in _plain_words(matcher)]
    runs = (
        words[start : start + count]
        for count in range(_MAX_STATE_WORDS, 0, -1)
        for start in range(len(words))
    )
    phrases = (phrase for phrase in map(" ".join, runs) if len(phrase) >= _MIN_STATE_LENGTH)
    state = next((phrase for phrase in phrases if has_state(phrase, states)), None)
    return [] if state is None else [_replaced(matcher, state, f"{STATE}:{state.replace(' ', '-')}")]


def _with_object(matcher: Matcher, kind: Kind) -> Iterator[str]:
    """Yield the filter with a qualifier before each word that names another type of object than the rows."""
    own = Kind.TOPIC if kind is Kind.PARTITION else kind
    terms = _plain_words(matcher)
    for term in terms:
        named = [each for each in (Kind.TOPIC, Kind.GROUP) if _exists(replace(term, qualifier=each), matcher)]
        if own in named and (len(terms) > 1 or (own is Kind.TOPIC and matcher.query.is_compound)):
            continue
        quoted = f'"{term.value}"' if " " in term.value else term.value
        yield from (_replaced(matcher, term.value, f"{each}:{quoted}") for each in named if each is not own)
        broker = term.value.lower().removeprefix("broker").strip(" -")
        if any(str(each.id) == broker for each in matcher.relations.state.snapshot.brokers):
            yield _replaced(matcher, term.value, f"{Kind.BROKER}:{broker}")


def _partition_names(matcher: Matcher) -> list[str]:
    """Return the full names of the first partitions that a filter such as `order 3` can mean."""
    if (found := _PARTITION.fullmatch(text := matcher.query.name_filter.text.strip())) is None:
        return []
    part = found[1].lower()
    index = int(found[2])
    topics = (topic for topic in matcher.relations.topics if part in topic.name.lower())
    names = (f"{topic.name}-{index}" for topic in topics if index < topic.partition_count)
    first = list(islice(names, _MAX_SUGGESTED_PARTITIONS))
    return [] if text in first else first


def _replaced(matcher: Matcher, words: str, term: str) -> str:
    text = " ".join(matcher.query.name_filter.text.split())
    return f" {text} ".replace(f" {words} ", f" {term} ", 1).strip()


def _exists(term: Term, matcher: Matcher) -> bool:
    state = matcher.relations.state
    kind = Kind(term.qualifier)
    names = {
        Kind.TOPIC: (topic.name for topic in state.snapshot.topics),
        Kind.GROUP: (group.name for group in state.groups.listed),
        Kind.BROKER: (str(broker.id) for broker in state.snapshot.brokers),
    }
    return any(matcher.names(term, Ref(kind, name)) for name in names[kind])
