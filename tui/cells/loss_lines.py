"""Lines that summarize the impact of replica failures, one per impact level with its affected topics."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem
from ktui.tui.lists.impact import AffectedTopic, ImpactLevel, PartitionImpact
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.text.saved_configs import probably_rejects_writes
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, text_width

LOSSES: Final = {
    ImpactLevel.OFFLINE: ("offline", Tone.BAD, "cannot be read or written"),
    ImpactLevel.NO_WRITES: ("under min ISR", Tone.BAD, "acks=all writes are rejected"),
    ImpactLevel.COPY_MISSING: ("under-replicated", Tone.MUTED, "still above min ISR"),
    ImpactLevel.WRITES_UNKNOWN: ("  last replica", Tone.WARN, "may reject writes"),
    ImpactLevel.WRITES_AT_RISK: ("  at min ISR", Tone.MUTED, "one more failure blocks acks=all writes"),
    ImpactLevel.LAST_COPY: ("    last replica", Tone.MUTED, "offline after one more failure"),
}
"""What is broken, and then what is at risk. A line's count includes those that are indented below it."""
_LABEL_WIDTH: Final = 17
_COUNT_WIDTH: Final = 7
_MIN_NAME_WIDTH: Final = 20
_MAX_COMPARED_NAMES: Final = 50
_FEW_TOPICS: Final = 10
_MIN_WIDTH_FOR_MEANING: Final = 120
_MIN_WIDTH_IF_REPEATED: Final = 100
"""The width from which the consequence matters more than names that the next line has too."""


def loss_lines(
    damage: PartitionImpact, width: int, problems: Iterable[Problem] = ()
) -> Iterator[tuple[ImpactLevel, Line]]:
    """Yield the line of each impact level that has partitions. A failure's consequence may take a second line."""
    age_s = next(filter(None, (problem.impact.config_age_s for problem in problems)), None)
    for level, (_, tone, _) in LOSSES.items():
        if _total(damage, level):
            yield level, (line := loss_line(damage, level, width, config_age_s=age_s))
            if tone is not Tone.MUTED and (meaning := _meaning(damage, level, age_s)) not in line[-1].text:
                yield level, (TextRun(" " * cell_width(line[:2]) + meaning),)


def _total(damage: PartitionImpact, level: ImpactLevel) -> int:
    """Return the count that Kafka's term for a level stands for, which includes its worse subsets."""
    if level is ImpactLevel.COPY_MISSING:
        return max(damage.under_replicated, damage.count(level))
    last_replicas = damage.count(ImpactLevel.LAST_COPY) if level is ImpactLevel.WRITES_AT_RISK else 0
    return damage.count(level) + last_replicas


def _meaning(damage: PartitionImpact, level: ImpactLevel, config_age_s: float | None) -> str:
    """Return a level's consequence, as far as it is certain if min ISR is unknown or outdated."""
    if level is ImpactLevel.NO_WRITES and config_age_s is not None:
        return probably_rejects_writes(damage.count(level), config_age_s)
    minimums = (each.topic.settings.min_isr for each in damage.of.get(level, ()))
    return (
        "min ISR is unknown" if level is ImpactLevel.COPY_MISSING and None in minimums else LOSSES[level][2]
    )


def loss_line(
    damage: PartitionImpact, loss: ImpactLevel, width: int, *, config_age_s: float | None = None
) -> Line:
    """Format one impact level as a line with its label, partition count, affected topics and consequence.

    For example: `at min ISR   9   orders ×6   payments ×3   one more failure blocks acks=all writes`.
    """
    label, tone, _ = LOSSES[loss]
    meaning = _meaning(damage, loss, config_age_s)
    count = _total(damage, loss)
    is_broken = tone is Tone.BAD
    start: Line = (
        TextRun(fit(label, _LABEL_WIDTH), tone),
        TextRun(f"{count:>{_COUNT_WIDTH},}   ", Tone.TITLE if is_broken else Tone.NORMAL),
    )
    if loss is ImpactLevel.COPY_MISSING and count > damage.count(loss):
        # The worse states name their own topics.
        return (*start, TextRun(f"of {counted(damage.total, 'partition')}", Tone.MUTED))
    if loss not in damage.of:
        return start
    affected = _with_last_replicas(damage) if loss is ImpactLevel.WRITES_AT_RISK else damage.of[loss]
    # When a broker is down, most topics are at min ISR, and one of their names says less than the consequence.
    is_widespread = loss is ImpactLevel.WRITES_AT_RISK and len(affected) > _FEW_TOPICS
    repeats_names = len(affected) > len(damage.of[loss])
    keeps_meaning = is_widespread or width >= (
        _MIN_WIDTH_IF_REPEATED if repeats_names else _MIN_WIDTH_FOR_MEANING
    )
    available = width - cell_width(start) - (text_width(meaning) + 3 if keeps_meaning else 0)
    among = {each.topic.name for topics in damage.of.values() for each in topics[:_MAX_COMPARED_NAMES]}
    names = tuple(_topic_runs(affected, tuple(sorted(among)), available))
    gap = "" if names[-1].text.endswith(" ") else " "
    if cell_width((*start, *names)) + text_width(gap + meaning) > width:
        # The gap after the last name may not fit either.
        return (*start, *names[:-1], TextRun(names[-1].text.rstrip(), names[-1].tone))
    return (
        *start,
        *names,
        TextRun(
            fit(meaning, width - cell_width((*start, *names)), Align.RIGHT),
            Tone.NORMAL if is_broken else Tone.MUTED,
        ),
    )


def _with_last_replicas(damage: PartitionImpact) -> list[AffectedTopic]:
    """Return the topics behind the count at min ISR. Those that the next line names come last."""
    by_name = {each.topic.name: each for each in damage.of[ImpactLevel.WRITES_AT_RISK]}
    for each in damage.of.get(ImpactLevel.LAST_COPY, ()):
        known = by_name.get(each.topic.name)
        by_name[each.topic.name] = each if known is None else replace(known, count=known.count + each.count)
    return list(by_name.values())


def _topic_runs(topics: Sequence[AffectedTopic], among: tuple[str, ...], available: int) -> Iterator[TextRun]:
    """Yield as many affected topic names as fit, shortening only the first, and then a count of the rest."""
    for number, affected in enumerate(topics):
        name = safe(affected.topic.name)
        is_single = affected.count == 1
        suffix = f"-{affected.first}" if is_single else f" ×{affected.count}"
        left = len(topics) - number
        more = f"{counted(left, 'more topic')}"
        room = available - text_width(suffix) - (len(more) + 3 if left > 1 else 0)
        if not number and room >= _MIN_NAME_WIDTH:
            name = short_name(affected.topic.name, among, room)
        size = text_width(name) + text_width(suffix) + 3
        if size + (len(more) if left > 1 else -3) > available:
            yield TextRun(more if number else counted(left, "topic"), Tone.MUTED)
            return
        yield TextRun(name)
        yield TextRun(f"{suffix}   ", Tone.NORMAL if is_single else Tone.MUTED)
        available -= size
