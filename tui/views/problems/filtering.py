"""The problems that pass a filter, with the reason for each and its effect on what was searched for."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.partition_states import State
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.problems.model import Problem
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.lists.matching import EffectMatcher
from ktui.tui.problems.subjects import problem_subject
from ktui.tui.subject import NO_SUBJECT, Kind, Subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.problems.problem_rows import ProblemListRows
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import text_width

_MIN_PARTITION_LINES: Final = 6
_RANKS: Final = {state.value: rank for rank, state in enumerate(State)}


class ProblemSearch:
    """A search that examines a problem again only after it, the topics or their consumers have changed."""

    def __init__(self) -> None:
        self._inputs: object = None
        self._results: dict[Problem, list[Subject] | None] = {}

    def find(self, problems: Sequence[Problem], matcher: EffectMatcher) -> Steps[dict[str, list[Subject]]]:
        """Incrementally find the keys of the problems that pass, each with the effects that make it pass."""
        relations = matcher.relations
        state = relations.state
        inputs = (
            matcher.query.terms,
            relations.topics,
            relations.readers,
            state.groups.listed,
            state.connectors,
        )
        known = self._results if inputs == self._inputs else {}
        results = {}
        for problem in problems:
            results[problem] = known[problem] if problem in known else (yield from _effects(problem, matcher))
        self._inputs = inputs
        self._results = results
        return {problem.key: effects for problem, effects in results.items() if effects is not None}


def _effects(problem: Problem, matcher: EffectMatcher) -> Steps[list[Subject] | None]:
    """Return the effects that pass, worst first, or None. A problem that passes by itself needs none."""
    subject = problem_subject(problem, matcher.relations)
    if matcher.passing(subject, NO_SUBJECT) is not None:
        return None if (yield from matcher.first_effect(subject)) is None else []
    ranked: dict[int, list[Subject]] = defaultdict(list)
    for impact in subject.related() if subject.related else ():
        if (passing := matcher.passing(subject, impact)) is not None:
            ranked[_rank(passing)].append(passing)
        yield
    return [impact for rank in sorted(ranked) for impact in ranked[rank]] or None


def _rank(impact: Subject) -> int:
    return min((_RANKS.get(state, len(_RANKS)) for state in impact.states or ()), default=len(_RANKS))


class FilteredProblemRows(ProblemListRows):
    """The list of problems, in which an indirect match shows its reason as its impact."""

    effects: Mapping[str, Sequence[Subject]]

    def row(self, index: int) -> Row:
        row = super().row(index)
        if not (effects := self.effects[self.problems[index].key]):
            return row
        reason = TextRun(_reason(effects, self._impact_width or 0))
        cells = zip(row.cells, self.columns, strict=True)
        return replace(row, cells=tuple(reason if column.key == "does" else cell for cell, column in cells))


def _reason(effects: Sequence[Subject], width: int) -> str:
    """Name the worst effect if it is the only one of its kind and fits, or else count those that are like it."""
    ref = effects[0].chain[0]
    states = effects[0].states
    count = sum((each.chain[0].kind, each.states) == (ref.kind, states) for each in effects)
    fact = f"{states[0]}: " if states else "affects "
    named = fact + safe(ref.full_name)
    is_named = count == 1 and ref.kind is not Kind.BROKER and text_width(named) <= width
    return named if is_named else fact + counted(count, ref.kind)


def effect_lines(
    effects: Sequence[Subject], matcher: EffectMatcher, width: int, height: int
) -> Sequence[Line]:
    """Return a section that lists the unhealthy partitions among the effects, if there are any."""
    snapshot = matcher.relations.state.snapshot
    limit = max(_MIN_PARTITION_LINES, height // 3)
    refs = [impact.object for impact in effects if impact.object is not None and impact.object.indexes]
    worst = [
        (topic, index)
        for ref in refs[:limit]
        if (topic := snapshot.topics.get(ref.name))
        for index in ref.indexes[:limit]
        if index < topic.partition_count
    ]
    if not worst:
        return ()
    total = sum(len(ref.indexes) for ref in refs)
    title = TextRun(f"Effect on {counted(total, 'matching partition')}", Tone.TITLE)
    lines = partition_lines(worst, BrokerStates.from_snapshot(snapshot), width, limit, total)
    return (heading((title,), width), *lines, ())
