"""Formatting of a problem's impact and next step as styled lines."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, Severity, SuggestedAction
from ktui.adapters.problems.recovery import recovery_steps
from ktui.tui.problems.commands import next_command, voter_steps
from ktui.tui.problems.descriptions import (
    SEVERITY_SIGN,
    SEVERITY_TONE,
    describe_effect,
    next_step,
    problem_title,
    subject_names,
)
from ktui.tui.problems.fitted_title import MIN_NAME_WIDTH, fit_problem_title
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.problems.partition_counts import impact_counts
from ktui.tui.problems.reason import describe_reason
from ktui.tui.problems.recovery import describe_recovery, describe_step
from ktui.tui.text.formats import number
from ktui.tui.text.read_failures import zookeeper_error
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, cut_start, fit, text_width
from ktui.widgets.text.names_in_text import fit_text

type KeyLookup = Callable[[str], str]
"""A function that returns the user's key for a command name."""
type HintLookup = Callable[[str], str | None]
"""A function that returns the user's key for a command name, or None if the command is unavailable."""
_MIN_TITLE_WIDTH: Final = 32
_HANGING_EXPLANATION: Final = (
    "No coordinator will end this transaction. read_committed consumers and compaction stop at its first "
    "offset."
)
_OUTAGE_KINDS: Final = (
    ProblemKind.CLUSTER_UNREACHABLE,
    ProblemKind.NO_CONTROLLER,
    ProblemKind.ZOOKEEPER_UNREACHABLE,
)
_ONLY_KTUI: Final = "The brokers still reach ZooKeeper, so only ktui is affected."
_ZOOKEEPER_UNCHECKED: Final = (
    "If ZooKeeper is down, no leader or ISR can change. Otherwise, only ktui is affected."
)


def short_effect(impact: ProblemImpact, width: int | None = None) -> str:
    """Summarize an effect for one cell, omitting the least severe partition counts that do not fit in `width`."""
    if not impact.partitions:
        return describe_effect(impact)
    topic = None if impact.topic is None else safe(impact.topic)
    parts: list[str] = []
    for count, state in impact_counts(impact):
        quantity = counted(count, "partition") if state == "offline" else number(count)
        # Without the count, one offline partition would read as an offline topic.
        label, separator = (f"{number(count)} offline", ": ") if state == "offline" else (state, " ")
        if topic is None or parts:
            parts.append(f"{quantity} {state}")
        elif width is None or text_width(topic + separator + label) <= width:
            parts.append(topic + separator + label)
        elif (room := width - len(f"{label}: , …")) >= MIN_NAME_WIDTH:
            parts.append(f"{label}: {cut_start(topic, room)}")
        else:
            parts.append(f"{number(count)} {state}")
    text = ", ".join(parts)
    while width is not None and len(parts) > 1 and text_width(text) > width:
        parts.pop()
        text = f"{', '.join(parts)}, …"
    return text


def next_step_runs(problem: Problem, key: HintLookup) -> Line:
    """Format a problem's next step for a table cell, with its key highlighted.

    Examples are `start broker 3`, `W diagnose` and, for a command without a key, `start it, or :unregister 3`.
    """
    step = next_step(problem)
    if step.command is None:
        return (TextRun(step.words),)
    key_label = key(step.command)
    if key_label is None:
        if (open_label := key("open")) is None:  # The reader has no console, as in a chat.
            return (TextRun(safe(next_command(problem) or step.words)),)
        return (TextRun(open_label, Tone.KEY), TextRun(" inspect"))
    # `A restart` would be misread as a noun phrase.
    if key_label and problem.next is SuggestedAction.RESTART:
        return (TextRun("press "), TextRun(key_label, Tone.KEY), TextRun(" to restart"))
    if key_label:
        return (TextRun(key_label, Tone.KEY), TextRun(f" {step.words}"))
    before, command, after = step.words.partition(step.command)
    if not command:  # The user has given the command's key to another command.
        return (TextRun(""), TextRun(f":{step.command}", Tone.KEY))
    return (TextRun(before), TextRun(f":{command}{after}", Tone.KEY))


def next_step_phrase(problem: Problem, key: HintLookup) -> Line:
    """Return the next step for use in a sentence: `press W to diagnose` where a table has `W diagnose`."""
    runs = next_step_runs(problem, key)
    if runs[0].tone is not Tone.KEY:
        return runs
    key_run, action = runs
    return (TextRun("press "), key_run, TextRun(f" to{action.text}"))


def next_step_line(
    problem: Problem, snapshot: ClusterSnapshot, key: HintLookup, width: int, among: Sequence[Problem] = ()
) -> Line:
    """Return the `Next: …` line for a problem, with as much follow-up advice as fits in the width.

    For a node that is down, this is the recovery list of all the problems in `among`. For example:
    `Next: start ZooKeeper, then broker 3, then press E to elect 12 preferred leaders`.
    """
    base = (TextRun("Next: ", Tone.TITLE), *next_step_phrase(problem, key))
    if (
        problem.kind in (ProblemKind.UNCLEAN_ELECTION, ProblemKind.BROKER_DISK_REPLACED)
        and not problem.is_snoozed
        and (dismiss := key("snooze"))
    ):
        return (
            *base,
            TextRun(". To dismiss it, press "),
            TextRun(dismiss, Tone.KEY),
            TextRun(" on the Problems screen"),
        )
    steps = recovery_steps(among)
    listed = [each for step in steps for each in step]
    # A broker that still talks to a hung controller cannot rejoin an ISR, so that node comes first.
    is_stuck = problem.kind is ProblemKind.BROKER_CATCHING_UP and problem.impact.refuse_writes
    if problem in listed or (steps and (is_stuck or problem.kind is ProblemKind.NO_CONTROLLER)):
        base = (base[0], TextRun(describe_recovery(steps, width - cell_width(base[:1]))))
    if (
        problem.next is not SuggestedAction.START
        or problem.subject.controller is not None
        or problem.kind is ProblemKind.ZOOKEEPER_SERVER_MISSING
        or problem.start_first is not None
    ):
        return base
    non_preferred = snapshot.topics.health.not_preferred_leader
    elect = key("elect")
    election_hint: Line = (
        TextRun(", then press "),
        TextRun(elect or "", Tone.KEY),
        TextRun(f" to elect {counted(non_preferred, 'preferred leader')}"),
    )
    recovers = TextRun(". Recovery is automatic.")
    longer: tuple[Line, ...] = (
        ((*base, *election_hint, TextRun(". Replicas catch up automatically.")), (*base, *election_hint))
        if non_preferred and elect
        else ((*base, recovers),)
    )
    if any("check " in run.text for run in base):  # A check alone brings no node back.
        longer = longer[1:]
    return next((line for line in longer if cell_width(line) <= width), base)


def recovery_list_line(
    problems: Sequence[Problem], snapshot: ClusterSnapshot, key: HintLookup, width: int
) -> Line:
    """Number the steps that bring all nodes back, as in `Next: 1. start ZooKeeper   2. start broker 3`.

    The line is empty unless there are several steps, they fit, and they fix the first of the problems.
    """
    steps = recovery_steps(problems)
    if len(steps) < 2 or not any(problems[0] in step for step in steps):
        return ()
    line: Line = (TextRun("Next:", Tone.TITLE),)
    for position, step in enumerate(steps, 1):
        gap = " " if position == 1 else "   "
        line += (TextRun(f"{gap}{position}. ", Tone.MUTED), TextRun(describe_step(step)))
    if (displaced := snapshot.topics.health.not_preferred_leader) and (elect := key("elect")):
        election = (
            TextRun(f"   {len(steps) + 1}. ", Tone.MUTED),
            TextRun("press "),
            TextRun(elect, Tone.KEY),
            TextRun(f" to elect {counted(displaced, 'leader')}"),
        )
        line += election if cell_width(line + election) <= width else ()
    return line if cell_width(line) <= width else ()


def impact_lines(
    problem: Problem, snapshot: ClusterSnapshot, times: TimeFormatter, width: int
) -> Iterator[Line]:
    """Yield lines that explain a problem's impact and reason.

    For a cluster-wide outage, the lines list what still works and what is blocked.
    """
    outage = summarize_outage(snapshot, times) if problem.kind in _OUTAGE_KINDS else None
    if outage is not None:
        for label, texts in (("Working  ", outage.working), ("Blocked  ", outage.blocked)):
            available = width - len(label)
            yield (
                TextRun(label, Tone.TITLE),
                TextRun(next((text for text in texts if len(text) <= available), texts[-1])),
            )
    elif problem.kind is ProblemKind.ZOOKEEPER_UNREACHABLE and problem.next is SuggestedAction.CHECK_NETWORK:
        yield (TextRun(_ONLY_KTUI if problem.may_be_running else _ZOOKEEPER_UNCHECKED),)
    elif impact := describe_effect(problem.impact):
        yield (TextRun(impact),)
    if problem.kind is ProblemKind.ZOOKEEPER_UNREACHABLE and problem.reason:
        yield (TextRun("Error    ", Tone.TITLE), TextRun(safe(zookeeper_error(problem.reason)), Tone.MUTED))
    elif problem.reason:
        yield (TextRun(describe_reason(problem), Tone.MUTED),)
    for position, step in enumerate(map(safe, voter_steps(problem)), 1):
        yield (TextRun(f"{position}. {step}"),)
    if problem.kind is ProblemKind.UNCLEAN_ELECTION:
        yield (TextRun(_unclean_explanation(problem), Tone.MUTED),)
    if problem.kind is ProblemKind.HANGING_TRANSACTION:
        yield (TextRun(_HANGING_EXPLANATION, Tone.MUTED),)


def _unclean_explanation(problem: Problem) -> str:
    """Explain the possible data loss from a confirmed or suspected unclean leader election."""
    partitions = problem.subject.partitions
    count = problem.impact.may_have_lost
    named = f"{', '.join(map(str, partitions))}{', …' if count > len(partitions) else ''}"
    where = f" of {plural(count, 'partition')} {named}" if partitions else ""
    if problem.severity is Severity.RED:
        return (
            f"An out-of-sync replica became leader{where}. The other replicas discard any records that the new "
            "leader lacks."
        )
    return (
        f"The new leader{where} may be missing records. That replica had crashed or was not in the last ISR "
        "that ktui saw. Search the controller log for UNCLEAN, and the broker logs for truncations."
    )


def whole_problem_line(problem: Problem, step: Line = ()) -> Line:
    """Return a problem's title, its whole impact and a step, for a caller that wraps the line."""
    title = f"{SEVERITY_SIGN[problem.severity]} {problem_title(problem)}   "
    impact = short_effect(problem.impact) + ("   " if step else "")
    return (TextRun(title, SEVERITY_TONE[problem.severity]), TextRun(impact), *step)


def problem_summary_lines(problems: Sequence[Problem], width: int, key: HintLookup) -> Sequence[Line]:
    """Return one aligned line per problem with its title, impact and next step.

    For example: `✕ group reports is stuck    lag 2,593    W diagnose`. The impact of a failure of the cluster is
    never truncated, so its line may need wrapping.
    """
    steps = [next_step_runs(problem, key) for problem in problems]
    step_width = max(map(cell_width, steps), default=0)
    effects = [short_effect(problem.impact) for problem in problems]
    wanted = max((text_width(problem_title(problem)) + 2 for problem in problems), default=0)
    spare = width - step_width - 4 - max(map(text_width, effects), default=0)
    title_width = max(_MIN_TITLE_WIDTH, width // 3, min(wanted, spare))
    names = subject_names(problems)
    effect_width = max(0, width - title_width - step_width - 4)
    return [
        whole_problem_line(problem, step)
        if problem.is_cluster_failure and text_width(impact) > effect_width
        else (
            TextRun(
                fit(
                    f"{SEVERITY_SIGN[problem.severity]} {fit_problem_title(problem, title_width - 2, names)}",
                    title_width,
                ),
                SEVERITY_TONE[problem.severity],
            ),
            TextRun(f"  {fit(fit_text(impact, effect_width), effect_width)}  "),
            *step,
        )
        for problem, impact, step in zip(problems, effects, steps, strict=True)
    ]
