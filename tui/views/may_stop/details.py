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
_HANGING: Final = Run("     ")
_WOULD: Final = {ReasonKind.OFFLINE: "would be offline", ReasonKind.REFUSES_WRITES: "would be under min ISR"}
_NOUNS: Final = {Role.BROKER: "Broker", Role.CONTROLLER: "Controller", Role.BOTH: "Broker and controller"}
LEAST_LISTED: Final = 4
"""The minimum height of the partition list: a blank line, the headings and two partitions."""
MOST_LISTED: Final = 200
"""The maximum number of partitions considered for the list, worst reasons first. No window shows more."""


def of_one(verdict: Verdict, word: str, looked: Looked, move_key: str, width: int) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether one node is safe to stop.

    `word` is the verdict's label, and `move_key` is the key that starts a reassignment.
    """
    what = _NOUNS[verdict.role]
    yield heading((Run(f"{what} {verdict.id}: ", Tone.TITLE), Run(word, ANSWER_TONE[word])), width)
    if verdict.is_away:
        yield from said("●", Tone.GOOD, "it is already down, so stopping it changes nothing", width)
        return
    yield from _reasons(verdict, width)
    if verdict.may_stop and any(reason.kind is ReasonKind.OFFLINE for reason in verdict.warnings):
        yield from said(
            "",
            Tone.MUTED,
            f"to avoid downtime, press {move_key} and raise the replication factor to 2",
            width,
        )
    for sign, tone, text in _harmless(verdict, looked.snapshot) if verdict.may_stop else ():
        yield from said(sign, tone, text, width)


def partitions_hit(verdict: Verdict, snapshot: ClusterSnapshot, width: int, height: int) -> Sequence[Line]:
    """Return a table of the partitions that stopping would affect, or no lines if there are none or no space."""
    reasons = (*verdict.blocks, *verdict.warnings)
    first = dict.fromkeys(islice(chain.from_iterable(reason.partitions for reason in reasons), MOST_LISTED))
    found = [
        (topic, index)
        for name, index in first
        if (topic := snapshot.topics.get(name)) is not None and index < topic.partition_count
    ]
    if not found or height < LEAST_LISTED:
        return ()
    total = sum(reason.total for reason in reasons)
    states = BrokerStates.in_snapshot(snapshot)
    means = {
        key: _WOULD[reason.kind]
        for reason in reasons
        if reason.kind in _WOULD
        for key in islice(reason.partitions, MOST_LISTED)
    }
    of = total if total > MOST_LISTED else 0
    return ((), *partition_lines(found, states, width, height - 1, of, means=means))


def of_several(together: Verdict, word: str, looked: Looked, width: int) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether the marked nodes are safe to stop together."""
    who = nodes(sorted(looked.verdicts.marks), "Node")
    yield heading((Run(f"{who} together: ", Tone.TITLE), Run(word, ANSWER_TONE[word])), width)
    yield from _reasons(together, width)
    if word == "yes":
        yield from said("●", Tone.GOOD, "no partitions would be offline or under min ISR", width)


def _reasons(verdict: Verdict, width: int) -> Iterator[Line]:
    """Yield a bullet point for each blocking reason, for unverified preconditions and for each warning."""
    for reason in verdict.blocks:
        sign, tone = ("?", Tone.WARN) if reason.is_inconclusive else ("✕", Tone.BAD)
        yield from said(sign, tone, with_detail(reason), width)
    if unverified := unverified_list(verdict):
        yield from said("?", Tone.WARN, unverified, width)
    for reason in verdict.warnings:
        yield from said("▲", Tone.WARN, harm(reason, is_warning=True), width)


def _harmless(verdict: Verdict, snapshot: ClusterSnapshot) -> Iterator[tuple[str, Tone, str]]:
    """Yield the symbol, tone and text of notes on what keeps working, and what to watch, if a safe node is stopped."""
    share = snapshot.shares.get(verdict.id)
    if share is not None and not any(reason.total for reason in verdict.warnings):
        text = f"its {counted(share.replicas, 'partition')} would stay online and writable"
        yield "●", Tone.GOOD, text
    if edge := verdict.one_from_refusing + verdict.one_from_offline:
        text = f"{counted(edge, 'partition')} would be at min ISR: keep the other brokers running"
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
        left, voters = verdict.controllers_left
        yield "●", Tone.GOOD, f"{left} of {voters} controllers would remain, which is a majority"
    if verdict.is_active:
        yield "●", Tone.GOOD, "it is the active controller: stop it last to fail over only once"


def said(sign: str, tone: Tone, text: str, width: int) -> Iterator[Line]:
    """Yield a bullet point with the symbol `sign`, wrapped to `width` with a hanging indent."""
    room = width - len(_HANGING.text) - 1
    for number, piece in enumerate(wrap_line((Run(text),), room)):
        start = (_INDENT, Run(f"{sign or ' '} ", tone)) if number == 0 else (_HANGING,)
        yield (*start, *piece)
