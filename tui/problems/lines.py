"""Formatting of a problem's impact and next step as styled lines."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.problems.model import Act, Effect, Kind, Problem, Severity
from ktui.tui.problems.standstill import standstill
from ktui.tui.problems.words import SEVERITY_SIGN, SEVERITY_TONE, effect_words, next_step, what, what_within
from ktui.tui.text.formats import counted, number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cell_width, fit, text_width

KeyOf = Callable[[str], str]
"""A function that returns the user's key for a command name."""
HintOf = Callable[[str], str | None]
"""A function that returns the user's key for a command name, or None if the command is unavailable."""
_MIN_TITLE_WIDTH: Final = 32
_OUTAGE_KINDS: Final = (Kind.CLUSTER_UNREACHABLE, Kind.NO_CONTROLLER, Kind.ZOOKEEPER_UNREACHABLE)


def short_effect(effect: Effect, width: int | None = None) -> str:
    """Summarize an effect for one cell, omitting the least severe partition counts that do not fit in `width`."""
    if not effect.partitions:
        return effect_words(effect)
    topic = None if effect.topic is None else safe(effect.topic)
    at_risk = effect.one_from_refusing + effect.one_from_offline
    counts = (
        (effect.offline, "offline"),
        (effect.refuse_writes, "under min ISR"),
        (at_risk, "at min ISR"),
        (effect.lack_a_copy, "under-replicated"),
    )
    parts: list[str] = []
    for count, state in counts:
        if count:
            quantity = counted(count, "partition") if state == "offline" else number(count)
            by_name = topic is not None and not parts
            parts.append(f"{topic if by_name else quantity} {state}")
    text = ", ".join(parts)
    while width is not None and len(parts) > 1 and text_width(text) > width:
        parts.pop()
        text = f"{', '.join(parts)}, …"
    return text


def next_runs(problem: Problem, key: HintOf) -> Line:
    """Format a problem's next step for a table cell, with its key highlighted.

    Examples are `start broker 3`, `W diagnose` and, for a command without a key, `start it, or :unregister 3`.
    """
    step = next_step(problem)
    if step.command is None:
        return (Run(step.words),)
    key_label = key(step.command)
    if key_label is None:
        return (Run(key("open") or "", Tone.KEY), Run(" inspect"))
    if key_label and problem.next is Act.RESTART:  # `A restart` would be misread as a noun phrase.
        return (Run("press "), Run(key_label, Tone.KEY), Run(" to restart"))
    if key_label:
        return (Run(key_label, Tone.KEY), Run(f" {step.words}"))
    before, command, after = step.words.partition(step.command)
    return (Run(before), Run(f":{command}{after}", Tone.KEY))


def next_phrase(problem: Problem, key: HintOf) -> Line:
    """Return the next step for use in a sentence: `press W to diagnose` where a table has `W diagnose`."""
    runs = next_runs(problem, key)
    if runs[0].tone is not Tone.KEY:
        return runs
    key_run, action = runs
    return (Run("press "), key_run, Run(f" to{action.text}"))


def next_line(problem: Problem, snapshot: ClusterSnapshot, key: HintOf, width: int) -> Line:
    """Return the `Next: …` line for a problem, with as much follow-up advice as fits in the width.

    For example: `Next: start broker 3, then press E to elect 12 preferred leaders`.
    """
    base = (Run("Next: ", Tone.TITLE), *next_phrase(problem, key))
    if problem.kind is Kind.UNCLEAN_ELECTION and not problem.is_put_off and (dismiss := key("put-off")):
        return (*base, Run(". To dismiss it, press "), Run(dismiss, Tone.KEY), Run(" on the Problems screen"))
    if (
        problem.next is not Act.START
        or problem.about.controller is not None
        or problem.start_first is not None
    ):
        return base
    non_preferred, elect = snapshot.topics.health.not_preferred_leader, key("elect")
    election_hint: Line = (
        Run(", then press "),
        Run(elect or "", Tone.KEY),
        Run(f" to elect {counted(non_preferred, 'preferred leader')}"),
    )
    recovers = Run(". Recovery is automatic.")
    longer = (
        ((*base, *election_hint, Run(". Replicas catch up automatically.")), (*base, *election_hint))
        if non_preferred and elect
        else ((*base, recovers),)
    )
    return next((line for line in longer if cell_width(line) <= width), base)


def consequences(problem: Problem, snapshot: ClusterSnapshot, times: Times, width: int) -> Iterator[Line]:
    """Yield lines that explain a problem's impact and reason.

    For a cluster-wide outage, the lines list what still works and what is blocked.
    """
    outage = standstill(snapshot, times) if problem.kind in _OUTAGE_KINDS else None
    if outage is not None:
        for label, texts in (("Working  ", outage.goes_on), ("Blocked  ", outage.stands)):
            available = width - len(label)
            yield (
                Run(label, Tone.TITLE),
                Run(next((text for text in texts if len(text) <= available), texts[-1])),
            )
    elif impact := effect_words(problem.effect):
        yield (Run(impact),)
    if problem.reason:
        yield (Run(safe(problem.reason), Tone.MUTED),)
    if problem.kind is Kind.UNCLEAN_ELECTION:
        yield (Run(_unclean_explanation(problem), Tone.MUTED),)


def _unclean_explanation(problem: Problem) -> str:
    """Explain the possible data loss from a confirmed or suspected unclean leader election."""
    partitions, count = problem.about.partitions, problem.effect.may_have_lost
    named = f"{', '.join(map(str, partitions))}{', …' if count > len(partitions) else ''}"
    where = f" of partition{'s' if count > 1 else ''} {named}" if partitions else ""
    if problem.severity is Severity.RED:
        return (
            f"An out-of-sync replica became leader{where}. The other replicas discard any records that the new "
            "leader lacks."
        )
    return (
        f"The new leader{where} may be missing records. That replica had crashed or was not in the last ISR "
        "that ktui saw. Search the controller log for UNCLEAN, and the broker logs for truncations."
    )


def short_lines(problems: Sequence[Problem], width: int, key: HintOf) -> Sequence[Line]:
    """Return one aligned line per problem with its title, impact and next step.

    For example: `✕ group reports is stuck    lag 2,593    W diagnose`.
    """
    steps = [next_runs(problem, key) for problem in problems]
    step_width = max(map(cell_width, steps), default=0)
    effects = [short_effect(problem.effect) for problem in problems]
    wanted = max((text_width(what(problem)) + 2 for problem in problems), default=0)
    spare = width - step_width - 4 - max(map(text_width, effects), default=0)
    title_width = max(_MIN_TITLE_WIDTH, width // 3, min(wanted, spare))
    effect_width = max(0, width - title_width - step_width - 4)
    return [
        (
            Run(
                fit(
                    f"{SEVERITY_SIGN[problem.severity]} {what_within(problem, title_width - 2)}", title_width
                ),
                SEVERITY_TONE[problem.severity],
            ),
            Run(f"  {fit(effect, effect_width)}  "),
            *step,
        )
        for problem, effect, step in zip(problems, effects, steps, strict=True)
    ]
