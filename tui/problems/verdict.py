"""The one-line summary of cluster health that the header shows."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem, ProblemKind, Severity, SuggestedAction
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.tui.problems.descriptions import SEVERITY_SIGN, SEVERITY_TONE, problem_title
from ktui.tui.problems.fitted_title import MIN_NAME_WIDTH, fit_problem_title
from ktui.tui.problems.partition_counts import under_min_isr
from ktui.tui.text.formats import age, number
from ktui.tui.text.names import short_name, short_topic
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.verdict import CONNECTING, OK_SYMBOL, HealthIndicator
from ktui.widgets.text.cells import Tone
from ktui.widgets.text.fitting import ELLIPSIS, cut, cut_start, text_width

NOT_YET: Final = "○"
LOCAL: Final = TimeFormatter()
MAX_TITLE_WIDTH: Final = 40
"""The width to which the header shortens the leading problem's title, unless it has space to spare."""
_CAUSE_WIDTH: Final = len("broker 3 is down: ")
_PARTLY_OFFLINE: Final = " is partly offline"
_LAGGING: Final = (ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND)
_NAME: Final = "{name}"
_NAME_AND_VERB: Final = re.compile(r"^{name}\S* (is|has a|has) |( on)? {name}")


def health_verdict(
    snapshot: ClusterSnapshot,
    problems: ProblemsSnapshot = NOT_CHECKED,
    *,
    times: TimeFormatter = LOCAL,
    now: float = 0.0,
    silence_s: float | None = None,
    error: str | None = None,
    title_width: int = MAX_TITLE_WIDTH,
) -> HealthIndicator:
    """Return the header's health summary: not connected, stale, the leading problem, loading or OK.

    `silence_s` is the time since the last response, if that is long enough for the data to be stale.
    """
    if not snapshot.brokers_loaded and not snapshot.is_loaded:
        return HealthIndicator("NOT CONNECTED", Tone.BAD) if error else CONNECTING
    if silence_s is not None and not snapshot.is_unanswered:
        return HealthIndicator(f"STALE {age(silence_s)}", Tone.BAD)
    if problems.leading is not None:
        return _problem_verdict(snapshot, problems.counted_problems, times, now, title_width)
    if not snapshot.is_loaded:
        return HealthIndicator("loading topics…", Tone.MUTED, NOT_YET)
    snoozed_count = len(snoozed_root_problems(problems))
    suffix = f", {number(snoozed_count)} snoozed" if snoozed_count else ""
    if problems.not_known:
        return HealthIndicator(
            f"OK so far (unknown: {format_unknown_areas(problems)}){suffix}", Tone.NORMAL, NOT_YET
        )
    return HealthIndicator(f"OK{suffix}", Tone.GOOD, OK_SYMBOL)


def _problem_verdict(
    snapshot: ClusterSnapshot, problems: Sequence[Problem], times: TimeFormatter, now: float, title_width: int
) -> HealthIndicator:
    """Return the headline of the first problem, with a count of the others."""
    first = _with_cluster_counts(problems[0], snapshot)
    more = len(problems) - 1
    others = f" (+{number(more)} more)" if more else ""
    tone = SEVERITY_TONE[first.severity]
    sign = SEVERITY_SIGN[first.severity]
    if first.kind in _LAGGING and snapshot.discovered_outage is not None:
        # Without `-z`, the outage is not among the problems, but it matters more than a group's lag.
        return HealthIndicator(f"ZooKeeper seems down (+{number(more + 1)} more)", tone, sign)
    if _is_blocking_broker(first):
        fit = partial(_cause_and_impact, first, others, snapshot.topics)
        return HealthIndicator(fit(title_width + _CAUSE_WIDTH + len(others)), tone, sign, fit)
    title = headline(first, times, now, title_width, is_partial=_is_partly_offline(first, snapshot.topics))
    critical = sum(problem.severity is Severity.RED for problem in problems)
    if critical and first.severity is not Severity.RED:
        fit = partial(_with_critical_count, title, more, critical)
        return HealthIndicator(title + _critical_counts(more, critical)[0], tone, sign, fit)
    brief = partial(_brief_headline, first, others, snapshot.topics, times, now)
    is_name_cut = ELLIPSIS in title and (first.subject.topic or first.impact.topic)
    return HealthIndicator(
        brief(title_width + len(others)) if is_name_cut else title + others, tone, sign, brief
    )


def _critical_counts(more: int, critical: int) -> tuple[str, str]:
    """Return the long and the short count of the critical problems that follow a warning."""
    rest = f"{number(more)} more, " if more > critical else ""
    return f" (+{rest}{number(critical)} critical)", f" {SEVERITY_SIGN[Severity.RED]} {number(critical)}"


def _with_critical_count(title: str, more: int, critical: int, width: int) -> str:
    """Fit a warning's title in `width`. The count stays, because nothing else in the header is critical."""
    long, short = _critical_counts(more, critical)
    return title + long if text_width(title + long) <= width else cut(title, width - len(short)) + short


def _is_blocking_broker(problem: Problem) -> bool:
    is_blocking = bool(problem.impact.offline or problem.impact.refuse_writes)
    return (
        is_blocking
        and problem.subject.broker is not None
        and problem.next is not SuggestedAction.ADD_LISTENER
    )


def _cause_and_impact(problem: Problem, others: str, topics: TopicMap, width: int) -> str:
    """Return as much as fits of a headline such as `broker 2 is down: audit is offline`. The impact stays longest."""
    effect = problem.impact
    cause = fit_problem_title(problem, 0)
    short = cause.replace(" is ", " ")
    blocked = effect.offline + effect.refuse_writes
    state = "blocked" if effect.refuse_writes else "offline"
    if not effect.offline and effect.config_age_s is not None:
        state = "probably blocked"
    forms = [f"{each}: {counted(blocked, 'partition')} {state}" for each in (cause, short)]
    if not (effect.offline and effect.refuse_writes):
        impact = headline(problem, LOCAL, 0.0, width, is_partial=_is_partly_offline(problem, topics))
        count = f"{counted(blocked, 'partition')} {'offline' if effect.offline else under_min_isr(effect)}"
        forms[:0] = f"{cause}: {impact}", f"{short}: {impact.replace(' is ', ' ')}", f"{short}: {count}"
    forms.append(f"{short}: {number(blocked)} {state}")
    candidates = [*(form + others for form in forms), forms[-1]]
    if not others:  # With other problems, the count may not be this broker's alone.
        candidates.append(f"broker {problem.subject.broker}: {number(blocked)} {state}")
    if not effect.offline:
        candidates.append(f"{number(blocked)} {under_min_isr(effect)}")
    candidates += (
        f"{number(blocked)} {state}",
        f"{number(blocked)} {state.replace('probably', 'likely')}",
        cause,
    )
    return next((text for text in candidates if text_width(text) <= width), cut(short, width))


def _brief_headline(
    problem: Problem, others: str, topics: TopicMap, times: TimeFormatter, now: float, width: int
) -> str:
    """Return a headline with the fact first, such as `offline: …ledger.v1`, and as much else as fits `width`."""
    subject = problem.subject
    effect = problem.impact
    anonymous = replace(
        problem,
        subject=replace(
            subject,
            topic=subject.topic and _NAME,
            group=subject.group and _NAME,
            connector=subject.connector and _NAME,
        ),
        impact=replace(effect, topic=effect.topic and _NAME),
    )
    is_partial = _is_partly_offline(problem, topics)
    fact, has_name = _NAME_AND_VERB.subn("", headline(anonymous, times, now, is_partial=is_partial))
    if text_width(fact) > width:
        fact = re.sub(r" partitions? (is|are)| since .*", "", fact)
    name = safe(subject.group or subject.connector or subject.topic or effect.topic or "")
    room = width - text_width(f"{fact}: {others}")
    if has_name and room >= min(MIN_NAME_WIDTH, text_width(name)):
        label = (
            short_name(name, (), room, cut_start)
            if subject.group or subject.connector
            else short_topic(name, topics, room)
        )
        return f"{fact}: {label}{others}"
    if has_name and (blocked := effect.offline or effect.refuse_writes):
        # Without a subject, `offline` would seem to describe the cluster.
        fact = f"{number(blocked)} {'offline' if effect.offline else under_min_isr(effect)}"
    return fact + others if text_width(fact + others) <= width else cut(fact, width)


def _with_cluster_counts(problem: Problem, snapshot: ClusterSnapshot) -> Problem:
    """Return a broker's problem with the whole cluster's count of blocked partitions, for the header."""
    effect = problem.impact
    health = snapshot.topics.health
    if problem.subject.broker is None or not (effect.offline or effect.refuse_writes):
        return problem
    if effect.offline >= health.offline and effect.refuse_writes >= health.under_min_isr:
        return problem
    whole = replace(effect, offline=health.offline, refuse_writes=health.under_min_isr, topic=None)
    return replace(problem, impact=whole)


def _offline_topic(problem: Problem) -> str | None:
    """Return the topic that a problem's headline calls offline, if any."""
    if problem.kind is ProblemKind.PARTITIONS_OFFLINE:
        return problem.subject.topic
    return problem.impact.topic if problem.subject.broker is not None and problem.impact.offline else None


def _is_partly_offline(problem: Problem, topics: TopicMap) -> bool:
    """Return whether the headline names a topic of which only some partitions are offline."""
    name = _offline_topic(problem)
    topic = None if name is None else topics.get(name)
    return topic is not None and 0 < topic.health.offline < topic.partition_count


def headline(
    problem: Problem,
    times: TimeFormatter,
    now: float,
    most: int = MAX_TITLE_WIDTH,
    *,
    is_partial: bool = False,
) -> str:
    """Return a problem's headline: its impact if it blocks clients, or else its title.

    Examples are `audit is offline` and `broker 3 is down`. Names are shortened to fit in `most` cells.
    """
    effect = problem.impact
    if problem.subject.advertised is not None or problem.next is SuggestedAction.ADD_LISTENER:
        return problem_title(problem)
    if problem.kind is ProblemKind.CLUSTER_UNREACHABLE:
        since = "" if problem.since is None else f" since {times.short(problem.since, now)}"
        return (
            f"{_unreachable_headline(effect.count)}{since}"
            if effect.count
            else f"{problem_title(problem)}{since}"
        )
    if is_partial and (topic := _offline_topic(problem)):
        return cut_start(safe(topic), most - len(_PARTLY_OFFLINE)) + _PARTLY_OFFLINE
    if problem.subject.broker is None or not (effect.offline or effect.refuse_writes):
        return fit_problem_title(problem, most)
    blocked, singular, plural = (
        (effect.offline, "is offline", "are offline")
        if effect.offline
        else (effect.refuse_writes, f"is {under_min_isr(effect)}", f"are {under_min_isr(effect)}")
    )
    if effect.topic is not None:
        return f"{cut_start(safe(effect.topic), most - len(singular) - 1)} {singular}"
    return f"{counted(blocked, 'partition')} {singular if blocked == 1 else plural}"


def _unreachable_headline(brokers: int) -> str:
    """Return the headline for a cluster in which all of this many brokers are unreachable."""
    return "Broker unreachable" if brokers == 1 else f"All {number(brokers)} brokers unreachable"


def format_unknown_areas(problems: ProblemsSnapshot) -> str:
    """List the areas whose health is unknown, such as `groups, zookeeper`."""
    return ", ".join(map(safe, problems.not_known))


def count_problems(problems: ProblemsSnapshot) -> str:
    """Count everything that a list shows as a problem of its own, such as `2 problems, 1 snoozed, 1 note`."""
    snoozed = len(snoozed_root_problems(problems))
    notes = sum(each.explained_by is None and each.severity is Severity.NOTE for each in problems.problems)
    parts = [counted(len(problems.counted_problems), "problem")]
    if snoozed:
        parts.append(f"{number(snoozed)} snoozed")
    if notes:
        parts.append(counted(notes, "note"))
    return ", ".join(parts)


def snoozed_root_problems(problems: ProblemsSnapshot) -> list[Problem]:
    """Return the snoozed problems, excluding notes and problems that another problem explains."""
    return [
        problem
        for problem in problems.problems
        if problem.is_snoozed and problem.explained_by is None and problem.severity is not Severity.NOTE
    ]
