"""The problems that pass a filter, with the reason for each and its effect on what was searched for."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster._partition_states import State
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.adapters.problems.model import Problem
from ktui.tui._subject import NO_SUBJECT, Kind, Subject
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.lists._matching import EffectMatcher
from ktui.tui.problems._subjects import problem_subject
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.problems.problem_rows import ProblemListRows
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start, text_width

_MAX_PARTITION_LINES: Final = 6
_RANKS: Final = {state.value: rank for rank, state in enumerate(State)}


def matching_problems(problems: Sequence[Problem], matcher: EffectMatcher) -> Steps[dict[str, list[Subject]]]:
    """Incrementally find the keys of the problems that pass, each with the effects that made it pass, worst first.

    A problem that passes by itself needs no reason, and has none.
    """
    found: dict[str, list[Subject]] = {}
    for problem in problems:
        subject = problem_subject(problem, matcher.relations)
        if (yield from matcher.first_effect(subject)) is None:
            continue
        effects = found[problem.key] = []
        if matcher.passing(subject, NO_SUBJECT) is None and subject.related is not None:
            for effect in subject.related():
                if (passing := matcher.passing(subject, effect)) is not None:
                    effects.append(passing)
                yield
            effects.sort(key=_rank)
    return found


def _rank(effect: Subject) -> int:
    return min((_RANKS.get(state, len(_RANKS)) for state in effect.states or ()), default=len(_RANKS))


class FilteredProblemRows(ProblemListRows):
    """The list of problems, in which an indirect match shows its reason as its impact."""

    effects: Mapping[str, Sequence[Subject]]

    def row(self, index: int) -> Row:
        row = super().row(index)
        worst = next(iter(self.effects[self.problems[index].key]), NO_SUBJECT)
        if worst.object is None:
            return row
        fact, name = (
            f"{worst.states[0] if worst.states else worst.object.kind}: ",
            safe(worst.object.full_name),
        )
        room = max(1, (self._impact_width or 0) - text_width(fact))
        reason = TextRun(fact + cut_start(name, room), value=fact + name)
        cells = zip(row.cells, self.columns, strict=True)
        return replace(row, cells=tuple(reason if column.key == "does" else cell for cell, column in cells))


def effect_lines(effects: Sequence[Subject], matcher: EffectMatcher, width: int) -> Sequence[Line]:
    """Return a section that lists the unhealthy partitions among the effects, if there are any."""
    snapshot = matcher.relations.state.snapshot
    found = [
        (topic, index)
        for effect in effects
        if (ref := effect.nearest(Kind.TOPIC)) and (topic := snapshot.topics.get(ref.name))
        for index in ref.indexes
        if index < topic.partition_count
    ]
    if not found:
        return ()
    title = TextRun(f"Effect on {counted(len(found), 'matching partition')}", Tone.TITLE)
    lines = partition_lines(found, BrokerStates.from_snapshot(snapshot), width, _MAX_PARTITION_LINES)
    return (heading((title,), width), *lines, ())
