"""Builds the detail panel that explains the verdict for the selected node, or for the marked nodes together."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain, islice
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import NodeRole, ReasonKind, StopVerdict, UnsafeReason
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.notes import safe_replication_factor
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.text.stop_outages import topics_to_accept
from ktui.tui.text.stop_reasons import describe_blocker, describe_stop_reason, format_nodes, unverified_list
from ktui.tui.views.brokers.safe_to_stop.poller import StopPollResult
from ktui.tui.views.brokers.safe_to_stop.rows import VERDICT_TONES, count_affected_partitions
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

_INDENT: Final = TextRun("   ")
_HANGING_INDENT: Final = TextRun("     ")
_IMPACT_LABELS: Final = {
    ReasonKind.OFFLINE: "would be offline",
    ReasonKind.REFUSES_WRITES: "would be under min ISR",
}
_ROLE_LABELS: Final = {
    NodeRole.BROKER: "Broker",
    NodeRole.CONTROLLER: "Controller",
    NodeRole.BOTH: "Broker and controller",
}
MIN_PARTITION_LIST_HEIGHT: Final = 4
"""The minimum height of the partition list: a blank line, the headings and two partitions."""
MAX_LISTED_PARTITIONS: Final = 200
"""The maximum number of partitions considered for the list, worst reasons first. No window shows more."""


def node_verdict_lines(
    verdict: StopVerdict, word: str, poll: StopPollResult, move_key: str, width: int
) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether one node is safe to stop.

    `word` is the verdict's label, and `move_key` is the key that starts a reassignment.
    """
    role_label = _ROLE_LABELS[verdict.role]
    yield heading(
        (TextRun(f"{role_label} {verdict.id}: ", Tone.TITLE), TextRun(word, VERDICT_TONES[word])), width
    )
    if verdict.is_away:
        yield from bullet_lines("●", Tone.GOOD, "it is already down, so stopping it changes nothing", width)
        return
    if verdict.has_avoidable_blocks:
        yield from _reason_lines(verdict, width)
        return
    yield from _reason_lines(verdict, width, partial(_replication_advice, poll.snapshot, move_key))
    for symbol, tone, text in _safe_stop_notes(verdict, poll.snapshot) if verdict.may_stop else ():
        yield from bullet_lines(symbol, tone, text, width)


def affected_partition_lines(
    verdict: StopVerdict, snapshot: ClusterSnapshot, width: int, height: int
) -> Sequence[Line]:
    """Return a table of the partitions that stopping would affect, or no lines if there are none or no space."""
    reasons = (*verdict.blocks, *verdict.warnings)
    keys = dict.fromkeys(
        islice(chain.from_iterable(reason.partitions for reason in reasons), MAX_LISTED_PARTITIONS)
    )
    partitions = [
        (topic, index)
        for name, index in keys
        if (topic := snapshot.topics.get(name)) is not None and index < topic.partition_count
    ]
    if not partitions or height < MIN_PARTITION_LIST_HEIGHT:
        return ()
    total = sum(reason.total for reason in reasons)
    states = BrokerStates.from_snapshot(snapshot)
    impacts = {
        key: _IMPACT_LABELS[reason.kind]
        for reason in reasons
        if reason.kind in _IMPACT_LABELS
        for key in islice(reason.partitions, MAX_LISTED_PARTITIONS)
    }
    truncated_total = total if total > MAX_LISTED_PARTITIONS else 0
    return ((), *partition_lines(partitions, states, width, height - 1, truncated_total, means=impacts))


def combined_verdict_lines(
    together: StopVerdict, word: str, poll: StopPollResult, width: int
) -> Iterator[Line]:
    """Yield a heading and bullet points that explain whether the marked nodes are safe to stop together."""
    node_list = format_nodes(sorted(poll.verdicts.marks), "Node")
    yield heading((TextRun(f"{node_list} together: ", Tone.TITLE), TextRun(word, VERDICT_TONES[word])), width)
    yield from _reason_lines(together, width)
    if word == "yes":
        yield from bullet_lines("●", Tone.GOOD, "no partitions would be offline or under min ISR", width)


def _replication_advice(snapshot: ClusterSnapshot, move_key: str, reason: UnsafeReason) -> str | None:
    """Say how the topics of an outage could stay writable, or return None if more replicas would not help."""
    topics = [topic for name, _ in reason.by_topic if (topic := snapshot.topics.get(name)) is not None]
    if reason.kind not in _IMPACT_LABELS or not topics:
        return None
    factor = max(map(safe_replication_factor, topics))
    is_offline = reason.kind is ReasonKind.OFFLINE
    if factor > len(snapshot.brokers):
        both = "add a replica and " if is_offline else ""
        return f"to avoid downtime, {both}lower min.insync.replicas below the replica count"
    key = f"press {move_key} and " if is_offline else ""
    return f"to avoid downtime, {key}raise the replication factor to {factor}"


def _reason_lines(
    verdict: StopVerdict, width: int, advise: Callable[[UnsafeReason], str | None] | None = None
) -> Iterator[Line]:
    """Yield a bullet point for each blocking reason, for unverified preconditions and for each warning."""
    for reason in verdict.blocks:
        symbol, tone = ("?", Tone.WARN) if reason.is_inconclusive else ("✕", Tone.BAD)
        yield from bullet_lines(symbol, tone, describe_blocker(reason), width)
        if advise and (advice := advise(reason)):
            yield from bullet_lines("", Tone.MUTED, advice, width)
    if advise and (
        keys := ", ".join(f'"{ProblemKind.ONE_COPY}:{each}"' for each in topics_to_accept(verdict))
    ):
        yield from bullet_lines(
            "", Tone.MUTED, f"to accept it, add {keys} to the profile's problems.ignore", width
        )
    if unverified := unverified_list(verdict):
        yield from bullet_lines("?", Tone.WARN, unverified, width)
    for reason in verdict.warnings:
        yield from bullet_lines("▲", Tone.WARN, f"accepted: {describe_stop_reason(reason)}", width)
        if advise and (advice := advise(reason)):
            yield from bullet_lines("", Tone.MUTED, advice, width)


def _safe_stop_notes(verdict: StopVerdict, snapshot: ClusterSnapshot) -> Iterator[tuple[str, Tone, str]]:
    """Yield the symbol, tone and text of notes on what keeps working, and what to watch, if a safe node is stopped."""
    share = snapshot.shares.get(verdict.id)
    if share is not None and not any(reason.total for reason in verdict.warnings):
        text = f"its {counted(share.replicas, 'partition')} would stay online and writable"
        yield "●", Tone.GOOD, text
    if at_min_isr := verdict.one_from_refusing + verdict.one_from_offline:
        text = f"{counted(at_min_isr, 'partition')} would be at min ISR: keep the other brokers running"
        yield "▲", Tone.WARN, text
    if (moving := verdict.leaders - count_affected_partitions(verdict, ReasonKind.OFFLINE)) > 0:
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


def bullet_lines(sign: str, tone: Tone, text: str, width: int) -> Iterator[Line]:
    """Yield a bullet point with the symbol `sign`, wrapped to `width` with a hanging indent."""
    text_width = width - len(_HANGING_INDENT.text) - 1
    for number, piece in enumerate(wrap_line((TextRun(text),), text_width)):
        start = (_INDENT, TextRun(f"{sign or ' '} ", tone)) if number == 0 else (_HANGING_INDENT,)
        yield (*start, *piece)
