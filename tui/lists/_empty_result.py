"""Explains a list filter that matches nothing: what it searched, and what to try instead."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ktui.tui._subject import Kind, Ref
from ktui.tui.lists._matching import Matcher, has_state
from ktui.tui.lists._query import PLAIN, STATE, Term
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.text.sanitise import safe

_PARTITION_STATES: Final = (
    "offline",
    "under-min-isr",
    "at-min-isr",
    "under-replicated",
    "stalled",
    "reassigning",
    "single-replica",
)
_STATES: Final = {
    Kind.BROKER: ("missing", "fenced", "not-responding"),
    Kind.GROUP: ("stuck", "falling-behind", "no-consumers", "lagging", "keeping-up", "empty", "offline"),
    Kind.CONNECTOR: ("failed", "paused", "stopped", "running"),
}
_MIN_STATE_LENGTH: Final = 3


def explain_empty_result(matcher: Matcher, searched: str, kind: Kind | None) -> str:
    """Return the explanation. `kind` is the type of the rows, or None if qualifiers do not apply to them."""
    terms = matcher.query.terms
    if kind is None:
        return f"Searched {searched}."
    states = f"States include problem, {', '.join(_STATES.get(kind, _PARTITION_STATES))}."
    if all(term.qualifier == PLAIN for term in terms):
        if better := " or ".join(f"/{safe(text)}" for text in _rewrites(matcher, kind)):
            return f"Searched {searched}. Try {better}"
        return (
            f"Searched {searched}. Try fewer words, topic:NAME, group:NAME, broker:ID or is:STATE.\n{states}"
        )
    for term in terms:
        if term.qualifier not in (PLAIN, STATE) and not term.is_negated and not _exists(term, matcher):
            return f"No known {term.qualifier} matches {safe(term.value)}."
    if matcher.query.uses(STATE):
        return states
    return (
        f"Searched each row's {' and '.join(dict.fromkeys(f'{t.qualifier}s' for t in terms if t.qualifier))}."
    )


def _rewrites(matcher: Matcher, kind: Kind) -> Iterator[str]:
    """Yield the filter with a qualifier before the whole text, or else before one of its words."""
    text, terms = matcher.query.name_filter.text.strip(), matcher.query.terms
    whole = (
        [*_alternatives(Term(PLAIN, NameFilter(text)), matcher, kind)]
        if len(terms) > 1 and not terms[0].is_negated
        else []
    )
    yield from whole or (
        text.replace(term.value, better, 1) for term in terms for better in _alternatives(term, matcher, kind)
    )


def _alternatives(term: Term, matcher: Matcher, kind: Kind) -> Iterator[str]:
    if term.is_negated or kind is Kind.CLUSTER:
        return
    value = term.value
    if len(value) >= _MIN_STATE_LENGTH and has_state(
        value, ("problem", *_STATES.get(kind, _PARTITION_STATES))
    ):
        yield f"{STATE}:{value.replace(' ', '-')}"
    own = Kind.TOPIC if kind is Kind.PARTITION else kind
    for other in (Kind.TOPIC, Kind.GROUP):
        if other is not own and _exists(replace(term, qualifier=other), matcher):
            yield f'{other}:"{value}"' if " " in value else f"{other}:{value}"
    broker = value.lower().removeprefix("broker").strip(" -")
    if any(str(each.id) == broker for each in matcher.relations.state.snapshot.brokers):
        yield f"{Kind.BROKER}:{broker}"


def _exists(term: Term, matcher: Matcher) -> bool:
    state, kind = matcher.relations.state, Kind(term.qualifier)
    names = {
        Kind.TOPIC: (topic.name for topic in state.snapshot.topics),
        Kind.GROUP: (group.name for group in state.groups.listed),
        Kind.BROKER: (str(broker.id) for broker in state.snapshot.brokers),
    }
    return any(matcher.names(term, Ref(kind, name)) for name in names[kind])
