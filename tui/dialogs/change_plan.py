"""Formatting of a change's plan and outcome as dialog lines."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.changes.change import ChangeSubject, SubjectKind
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.tui.dialogs.field_names import with_field_names
from ktui.tui.text.disk_chart import concentration_lines, disk_chart
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone, line

READING = line(TextRun("Preparing the plan…", Tone.MUTED))
_MAX_FACTS_BEFORE_WARNINGS: Final = 6
"""The maximum number of facts that still leaves space for the warnings in a 24-line terminal."""
_NARROW_WIDTH: Final = 71
"""The width of a dialog's text in an 80-column terminal."""
_SUCCESS_STATES = frozenset({OutcomeState.DONE, OutcomeState.STARTED})


def target_line(subject: str, cluster: str, environment: str | None) -> Line:
    """Return the line that names the resource being changed, its cluster and the environment."""
    suffix = f" ({safe(environment)})" if environment else ""
    name = f"{safe(cluster)}{suffix}"
    if subject == ChangeSubject(SubjectKind.CLUSTER).text:
        return line("Cluster ", TextRun(name, Tone.BAD if suffix else Tone.TITLE))
    return line(
        TextRun(safe(subject), Tone.TITLE), "   in  ", TextRun(name, Tone.BAD if suffix else Tone.NORMAL)
    )


def plan_lines(
    plan: ChangePlan, cluster: str, environment: str | None, width: int = _NARROW_WIDTH
) -> tuple[Line, ...]:
    """Format any plan as lines: its target, refusals, facts, warnings, disk forecast and undo instructions."""
    return tuple(_iter_plan_lines(plan, cluster, environment, width))


def _iter_plan_lines(plan: ChangePlan, cluster: str, environment: str | None, width: int) -> Iterator[Line]:
    """Yield the lines of a plan, putting the warnings before the facts if there are many facts."""
    yield target_line(
        operation_for(plan.change).heading(plan.change) or plan.subject.text, cluster, environment
    )
    yield from objection_lines(plan)
    facts = [line(_console_text(fact, plan)) for fact in plan.facts]
    warnings = list(warning_lines(plan))
    chart = (*disk_chart(plan.disks, plan.disk_limit, width), *concentration_lines(plan.concentration))
    # A long list of facts would push the rest off the screen.
    is_short = len(facts) <= _MAX_FACTS_BEFORE_WARNINGS
    yield from (*facts, *warnings, *chart) if is_short else (*warnings, *chart, *facts)
    if not plan.refusals:
        yield line(TextRun(f"To undo: {safe(plan.undo)}", Tone.MUTED))


def _console_text(text: str, plan: ChangePlan) -> str:
    """Sanitise a sentence of a plan. Its advice names the fields of the form instead of options."""
    return safe(with_field_names(text, operation_for(plan.change).advised_fields))


def warning_lines(plan: ChangePlan) -> Iterator[Line]:
    """Return one line for each warning in the plan."""
    return ((TextRun(f"▲ {_console_text(warning, plan)}", Tone.WARN),) for warning in plan.warnings)


def objection_lines(plan: ChangePlan) -> Iterator[Line]:
    """Yield one line for each reason that the plan cannot be applied, and then one for each harm."""
    for refusal in plan.refusals:
        yield (TextRun(f"✕ {_console_text(refusal.message, plan)}", Tone.BAD),)
    for harm in plan.harms:
        yield (TextRun(f"▲ Risk: {_console_text(harm.message, plan)}", Tone.BAD),)


def is_successful(outcome: ChangeOutcome) -> bool:
    """Return whether the change completed or started successfully."""
    return outcome.state in _SUCCESS_STATES


def outcome_lines(outcome: ChangeOutcome) -> tuple[Line, ...]:
    """Format a change's outcome as lines: its summary, its notes and the way to undo it."""
    tone = Tone.GOOD if is_successful(outcome) else Tone.WARN
    lines: list[Line] = [(TextRun(safe(outcome.message), tone),)]
    lines += [line(safe(note)) for note in outcome.notes]
    if outcome.saved_to:
        command, topic = (
            (":recreate", "the topic") if len(outcome.saved_to) == 1 else (":recreate TOPIC", "a topic")
        )
        effect = (
            f"restore {topic} from its backup" if outcome.is_backed_up else f"create {topic} again, empty"
        )
        lines.append(line(f"Use {command} to {effect}."))
    if outcome.rollback_path is not None:
        lines.append(line(TextRun(f"Rollback file: {safe(str(outcome.rollback_path))}", Tone.MUTED)))
    return tuple(lines)
