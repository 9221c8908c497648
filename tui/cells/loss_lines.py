"""Lines that summarize the impact of replica failures, one per impact level with its affected topics."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.tui.lists.impact import AffectedTopic, ImpactLevel, PartitionImpact
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, text_width

LOSSES: Final = {
    ImpactLevel.OFFLINE: ("offline", Tone.BAD, "cannot be read or written"),
    ImpactLevel.NO_WRITES: ("under min ISR", Tone.BAD, "acks=all writes are rejected"),
    ImpactLevel.WRITES_AT_RISK: ("at min ISR", Tone.WARN, "one more failure blocks acks=all writes"),
    ImpactLevel.LAST_COPY: ("at min ISR, last replica", Tone.WARN, "offline after one more failure"),
    ImpactLevel.COPY_MISSING: ("under-replicated", Tone.NORMAL, "still above min ISR"),
}
_LABEL_WIDTH: Final = 25
_COUNT_WIDTH: Final = 7
_MIN_WIDTH_FOR_MEANING: Final = 120


def loss_line(damage: PartitionImpact, loss: ImpactLevel, width: int) -> Line:
    """Format one impact level as a line with its label, partition count, affected topics and consequence.

    For example: `at min ISR   9   orders ×6   payments ×3   one more failure blocks acks=all writes`.
    """
    label, tone, meaning = LOSSES[loss]
    start = (
        TextRun(fit(label, _LABEL_WIDTH), tone),
        TextRun(f"{damage.count(loss):>{_COUNT_WIDTH},}   ", Tone.TITLE),
    )
    available = (
        width - cell_width(start) - (text_width(meaning) + 3 if width >= _MIN_WIDTH_FOR_MEANING else 0)
    )
    names = tuple(_topic_runs(damage.of[loss], available))
    if cell_width((*start, *names)) + text_width(meaning) > width:
        # The gap after the last name may not fit either.
        return (*start, *names[:-1], TextRun(names[-1].text.rstrip(), names[-1].tone))
    return (
        *start,
        *names,
        TextRun(fit(meaning, width - cell_width((*start, *names)), Align.RIGHT), Tone.MUTED),
    )


def _topic_runs(topics: Sequence[AffectedTopic], available: int) -> Iterator[TextRun]:
    """Yield as many affected topic names as fit in the width, followed by a count of the rest."""
    for number, affected in enumerate(topics):
        name = safe(affected.topic.name)
        is_single = affected.count == 1
        suffix = f"-{affected.first}" if is_single else f" ×{affected.count}"
        left = len(topics) - number
        more = f"{counted(left, 'more topic')}"
        size = text_width(name) + text_width(suffix) + 3
        if size + (len(more) if left > 1 else -3) > available:
            yield TextRun(more if number else counted(left, "topic"), Tone.MUTED)
            return
        yield TextRun(name)
        yield TextRun(f"{suffix}   ", Tone.NORMAL if is_single else Tone.MUTED)
        available -= size
