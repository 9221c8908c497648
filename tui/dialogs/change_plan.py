"""What a change would do, in lines, from its plan; and what became of it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.changes.plan import Outcome, OutcomeState, Plan
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone, line

READING = line(Run("Preparing the plan…", Tone.MUTED))
_FEW: Final = 6
"""This many facts leave room for the warnings in a terminal of 24 lines."""
_GOOD = frozenset({OutcomeState.DONE, OutcomeState.STARTED})


def where_line(subject: str, cluster: str, environment: str | None) -> Line:
    """What is changed, and the cluster it is in."""
    kind = f" ({safe(environment)})" if environment else ""
    return line(
        Run(safe(subject), Tone.TITLE),
        "   in  ",
        Run(f"{safe(cluster)}{kind}", Tone.BAD if kind else Tone.NORMAL),
    )


def plan_lines(plan: Plan, cluster: str, environment: str | None) -> tuple[Line, ...]:
    """Of any kind of change: what is and will be, what to know, and the way back."""
    return tuple(_lines(plan, cluster, environment))


def _lines(plan: Plan, cluster: str, environment: str | None) -> Iterator[Line]:
    yield where_line(plan.subject.text, cluster, environment)
    yield from refusal_lines(plan)
    facts = [line(safe(fact)) for fact in plan.facts]
    warnings = list(warning_lines(plan))
    # A long list would push what must be known out of sight.
    yield from (*facts, *warnings) if len(facts) <= _FEW else (*warnings, *facts)
    yield line(Run(f"To undo: {safe(plan.undo)}", Tone.MUTED))


def warning_lines(plan: Plan) -> Iterator[Line]:
    """What to know before."""
    return ((Run(f"▲ {safe(warning)}", Tone.WARN),) for warning in plan.warnings)


def refusal_lines(plan: Plan) -> Iterator[Line]:
    """What stands against it."""
    for refusal in plan.refusals:
        yield (Run(f"✕ {safe(refusal.sentence)}", Tone.BAD),)


def went_well(outcome: Outcome) -> bool:
    return outcome.state in _GOOD


def outcome_lines(outcome: Outcome) -> tuple[Line, ...]:
    tone = Tone.GOOD if went_well(outcome) else Tone.WARN
    lines: list[Line] = [(Run(safe(outcome.sentence), tone),)]
    lines += [line(safe(note)) for note in outcome.notes]
    lines += [line(Run(f"Definition saved to {safe(str(path))}", Tone.MUTED)) for path in outcome.saved_to]
    return tuple(lines)
