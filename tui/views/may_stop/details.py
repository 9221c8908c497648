"""Builds the detail panel that explains the verdict for the selected node, or for the marked nodes together."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.stopping.model import ReasonKind, Role, Verdict
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.text.formats import counted
from ktui.tui.text.stopping_words import harm, nodes, unverified_list, with_detail
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.may_stop.looks import Looked
from ktui.tui.views.may_stop.rows import ANSWER_TONE, hit
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import wrap_line

_INDENT: Final = Run("   ")
_HANGING_INDENT: Final = Run("     ")
_IMPACT_LABELS: Final = {
    ReasonKind.OFFLINE: "would be offline",
    ReasonKind.REFUSES_WRITES: "would be under min ISR",
}
_ROLE_LABELS: Final = {
    Role.BROKER: "Broker",
    Role.CONTROLLER: "Controller",
    Role.BOTH: "Broker and controller",
}
LEAST_LISTED: Final = 4
"""The minimum height of the partition list: a blank line, the headings and two partitions."""
MOST_LISTED: Final = 200
"""The maximum number of partitions considered for the list, worst reasons first. No window shows more."""


def of_one(verdict: Verdict, word: str, looked: Looked, move_key: str, width: int) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether one node is safe to stop.

    `word` is the verdict's label, and `move_key` is the key that starts a reassignment.
    """
    role_label = _ROLE_LABELS[verdict.role]
    yield heading((Run(f"{role_label} {verdict.id}: ", Tone.TITLE), Run(word, ANSWER_TONE[word])), width)
    if verdict.is_away:
        yield from said("●", Tone.GOOD, "it is already down, so stopping it changes nothing", width)
        return
    yield from _reason_lines(verdict, width)
    if verdict.may_stop and any(reason.kind is ReasonKind.OFFLINE for reason in verdict.warnings):
        yield from said(
            "",
            Tone.MUTED,
            f"to avoid downtime, press {move_key} and raise the replication factor to 2",
            width,
        )
    for symbol, tone, text in _safe_stop_notes(verdict, looked.snapshot) if verdict.may_stop else ():
        yield from said(symbol, tone, text, width)


def partitions_hit(verdict: Verdict, snapshot: ClusterSnapshot, width: int, height: int) -> Sequence[Line]:
    """Return a table of the partitions that stopping would affect, or no lines if there are none or no space."""
    reasons = (*verdict.blocks, *verdict.warnings)
    keys = dict.fromkeys(islice(chain.from_iterable(reason.partitions for reason in reasons), MOST_LISTED))
    partitions = [
        (topic, index)
        for name, index in keys
        if (topic := snapshot.topics.get(name)) is not None and index < topic.partition_count
    ]
    if not partitions or height < LEAST_LISTED:
        return ()
    total = sum(reason.total for reason in reasons)
    states = BrokerStates.from_snapshot(snapshot)
    impacts = {
        key: _IMPACT_LABELS[reason.kind]
        for reason in reasons
        if reason.kind in _IMPACT_LABELS
        for key in islice(reason.partitions, MOST_LISTED)
    }
    truncated_total = total if total > MOST_LISTED else 0
    return ((), *partition_lines(partitions, states, width, height - 1, truncated_total, means=impacts))


def of_several(together: Verdict, word: str, looked: Looked, width: int) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether the marked nodes are safe to stop together."""
    node_list = nodes(sorted(looked.verdicts.marks), "Node")
    yield heading((Run(f"{node_list} together: ", Tone.TITLE), Run(word, ANSWER_TONE[word])), width)
    yield from _reason_lines(together, width)
    if word == "yes":
        yield from said("●", Tone.GOOD, "no partitions would be offline or under min ISR", width)


def _reason_lines(verdict: Verdict, width: int) -> Iterator[Line]:
    """Yield a bullet point for each blocking reason, for unverified preconditions and for each warning."""
    for reason in verdict.blocks:
        symbol, tone = ("?", Tone.WARN) if reason.is_inconclusive else ("✕", Tone.BAD)
        yield from said(symbol, tone, with_detail(reason), width)
    if unverified := unverified_list(verdict):
        yield from said("?", Tone.WARN, unverified, width)
    for reason in verdict.warnings:
        yield from said("▲", Tone.WARN, harm(reason, is_warning=True), width)


def _safe_stop_notes(verdict: Verdict, snapshot: ClusterSnapshot) -> Iterator[tuple[str, Tone, str]]:
    """Yield the symbol, tone and text of notes on what keeps working, and what to watch, if a safe node is stopped."""
    share = snapshot.shares.get(verdict.id)
    if share is not None and not any(reason.total for reason in verdict.warnings):
        text = f"its {counted(share.replicas, 'partition')} would stay online and writable"
        yield "●", Tone.GOOD, text
    if at_min_isr := verdict.one_from_refusing + verdict.one_from_offline:
        text = f"{counted(at_min_isr, 'partition')} would be at min ISR: keep the other brokers running"
        yield "▲", Tone.WARN, text
    if (moving := verdict.leaders - hit(verdict, ReasonKind.OFFLINE)) > 0:
        yield (
            "●",
            Tone.GOOD,
            f"{counted(moving, 'leader')} would move to other brokers, briefly pausing clients",
        )
    if verdict.controllers_left is not None and not any(
        reason.kind is ReasonKind.NO_MAJORITY for reason in verdict.warnings
    ):
        remaining, voters = verdict.controllers_left
        yield "●", Tone.GOOD, f"{remaining} of {voters} controllers would remain, which is a majority"
    if verdict.is_active:
        yield "●", Tone.GOOD, "it is the active controller: stop it last to fail over only once"


def said(sign: str, tone: Tone, text: str, width: int) -> Iterator[Line]:
    """Yield a bullet point with the symbol `sign`, wrapped to `width` with a hanging indent."""
    text_width = width - len(_HANGING_INDENT.text) - 1
    for number, piece in enumerate(wrap_line((Run(text),), text_width)):
        start = (_INDENT, Run(f"{sign or ' '} ", tone)) if number == 0 else (_HANGING_INDENT,)
        yield (*start, *piece)
