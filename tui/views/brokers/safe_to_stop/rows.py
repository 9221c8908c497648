"""Builds a row for each broker and controller, with its safe-to-stop verdict and its rolling restart stage."""

from collections.abc import Callable, Collection, Hashable
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.brokers.safe_to_stop.model import (
    MissingEvidence,
    NodeRole,
    ReasonKind,
    StopAnswer,
    StopVerdict,
)
from ktui.adapters.brokers.safe_to_stop.rolling_restart import (
    NodeRestart,
    RestartAdvice,
    RestartStage,
    RollingRestart,
)
from ktui.adapters.brokers.safe_to_stop.survey import merge_partitions
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.text.formats import age, number
from ktui.tui.text.labels import CONTROLLER_SYMBOL
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stop_outages import outage_label
from ktui.tui.text.stop_reasons import describe_stop_reason, format_affected_partitions
from ktui.tui.views.brokers.safe_to_stop.poller import StopPollResult
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

VERDICT_TONES: Final = {
    "yes": Tone.GOOD,
    "yes, accepted": Tone.WARN,
    "causes outage": Tone.BAD,
    "risks outage": Tone.WARN,
    "no": Tone.BAD,
    "unknown": Tone.WARN,
    "wait": Tone.WARN,
    "down": Tone.WARN,
    "checking": Tone.MUTED,
}
_UNKNOWN_COUNT: Final = TextRun("?", Tone.WARN)
_SHORT_REASONS: Final = {
    ReasonKind.OFFLINE: "{} would be offline",
    ReasonKind.REFUSES_WRITES: "{} would be under min ISR",
    ReasonKind.MAY_BE_THE_CURE: "it must catch up on {}",
    ReasonKind.MOVING: "{} being reassigned to it",
    ReasonKind.NO_MAJORITY: "too few controllers would remain",
}
_VERDICT_SYMBOLS: Final = {
    "yes": "●",
    "yes, accepted": "▲",
    "causes outage": "✕",
    "risks outage": "?",
    "no": "✕",
    "unknown": "?",
    "wait": "○",
    "down": "○",
    "checking": "○",
}


def verdict_label(verdict: StopVerdict, *, is_sure: bool, is_held: bool = False) -> str:
    """Return a short label for a verdict, such as "yes", "no", "wait" or "checking".

    A "yes" requires `is_sure`, which means that every broker was polled twice. `is_held` means that the rolling
    restart forbids stopping a node now.
    """
    if verdict.is_away:
        return "down"
    avoidable = (reason for reason in verdict.blocks if not reason.is_unavoidable)
    if any(reason.unseen is not MissingEvidence.CONFIRMATION for reason in avoidable):
        return "unknown" if verdict.answer is StopAnswer.UNKNOWN else "no"
    if is_sure and (label := outage_label(verdict)):
        return label
    if is_held:
        return "wait"
    if verdict.blocks or not is_sure:
        return "checking"
    return "yes, accepted" if verdict.warnings else "yes"


def rows(poll: StopPollResult, turns: RollingRestart, now: float, marks: Collection[Hashable]) -> list[Row]:
    """Return a row for each node, in the order of the rolling restart."""
    order = {turn.node.id: index for index, turn in enumerate(turns.in_order)}
    verdicts = poll.verdicts.each.verdicts
    return [
        _node_row(
            verdict,
            poll,
            verdict_label(verdict, is_sure=poll.is_sure, is_held=turns.should_hold({verdict.id})),
            stage_cell(turns, turns.turns.get(verdict.id), now),
            is_marked=verdict.id in marks,
        )
        for verdict in sorted(verdicts, key=lambda verdict: order.get(verdict.id, len(order)))
    ]


def _node_row(
    verdict: StopVerdict, result: StopPollResult, label: str, stage: TextRun, *, is_marked: bool
) -> Row:
    """Return a node's row with its verdict, the impact of stopping it and its restart stage."""
    tone = VERDICT_TONES[label]
    return Row(
        verdict.id,
        TABLE.cells(_Node(verdict, TextRun(label, tone), stage), result),
        marked=is_marked,
        sign=TextRun(_VERDICT_SYMBOLS[label], tone),
    )


class _Node(NamedTuple):
    verdict: StopVerdict
    answer: TextRun
    stage: TextRun


def _node_cell(node: _Node, _: StopPollResult) -> TextRun:
    verdict = node.verdict
    return TextRun(
        f"{verdict.id} {CONTROLLER_SYMBOL if verdict.is_active else ''}".rstrip(), value=verdict.id
    )


def _rack_cell(node: _Node, result: StopPollResult) -> TextRun:
    broker = result.snapshot.broker(node.verdict.id)
    return TextRun(safe(broker.rack) if broker is not None and broker.rack else "-", Tone.MUTED)


def _impact_cell(node: _Node, _: StopPollResult) -> TextRun:
    return TextRun(
        summarize_stop_impact(node.verdict), node.answer.tone if node.verdict.blocks else Tone.NORMAL
    )


def _for_brokers(cell: Callable[[StopVerdict], TextRun]) -> Callable[[_Node, StopPollResult], TextRun]:
    """Wrap a cell that counts partitions, so that it is blank for a node that is only a controller."""
    return lambda node, _: TextRun("") if node.verdict.role is NodeRole.CONTROLLER else cell(node.verdict)


def _lacks_replicas(verdict: StopVerdict) -> bool:
    return any(
        reason.unseen in (MissingEvidence.TOPICS, MissingEvidence.REPLICAS) for reason in verdict.blocks
    )


def _offline_cell(verdict: StopVerdict) -> TextRun:
    if _lacks_replicas(verdict):
        return _UNKNOWN_COUNT
    return _count_cell(count_affected_partitions(verdict, ReasonKind.OFFLINE), Tone.BAD)


def _under_min_isr_cell(verdict: StopVerdict) -> TextRun:
    reasons = (*verdict.blocks, *verdict.warnings)
    if _lacks_replicas(verdict) or any(reason.unseen is MissingEvidence.MINIMUM for reason in reasons):
        return _UNKNOWN_COUNT
    return _count_cell(count_affected_partitions(verdict, ReasonKind.REFUSES_WRITES), Tone.BAD)


def _at_min_isr_cell(verdict: StopVerdict) -> TextRun:
    if _lacks_replicas(verdict):
        return _UNKNOWN_COUNT
    return _count_cell(verdict.one_from_refusing + verdict.one_from_offline, Tone.NORMAL)


TABLE: Final[Columns[_Node, StopPollResult]] = Columns(
    Column(ColumnSpec("node", "NODE", 7), _node_cell),
    Column(ColumnSpec("rack", "RACK", 10, min_width=4, rank=4), _rack_cell),
    Column(
        ColumnSpec("answer", "SAFE?", 13, holds_status=True, label="safe"),
        lambda node, _: node.answer,
        help="causes outage: waiting is no use; wait: see Rolling restart",
    ),
    Column(ColumnSpec("why", "IF STOPPED NOW", 46, grow=True, min_width=32), _impact_cell),
    Column(
        ColumnSpec("down", "OFFLINE", 7, Align.RIGHT, rank=2),
        _for_brokers(_offline_cell),
        help="partitions that would be unavailable for reads and writes",
    ),
    Column(
        ColumnSpec("refuses", "UNDER MIN ISR", 13, Align.RIGHT, rank=1),
        _for_brokers(_under_min_isr_cell),
        help="would reject acks=all writes and serve no new records",
    ),
    Column(
        ColumnSpec("edge", "AT MIN ISR", 11, Align.RIGHT, rank=3),
        _for_brokers(_at_min_isr_cell),
        help="would be unwritable or offline after one more failure",
    ),
    Column(
        ColumnSpec("leaders", "LEADERS", 9, Align.RIGHT, rank=5),
        _for_brokers(lambda verdict: _count_cell(verdict.leaders, Tone.NORMAL)),
    ),
    Column(
        ColumnSpec("round", " RESTART", 16),
        lambda node, _: TextRun(f" {node.stage.text}", node.stage.tone),
        help="each node's progress in the rolling restart",
    ),
)


def _count_cell(value: int, tone: Tone) -> TextRun:
    """Return a number in the given tone, or muted if it is zero."""
    return TextRun(number(value), tone if value else Tone.MUTED)


def count_affected_partitions(verdict: StopVerdict, kind: ReasonKind) -> int:
    """Return the number of partitions affected by one kind of reason, across both blocking reasons and warnings."""
    return sum(reason.total for reason in (*verdict.blocks, *verdict.warnings) if reason.kind is kind)


def summarize_stop_impact(verdict: StopVerdict) -> str:
    """Describe the worst effect of stopping a node in one phrase, such as how many partitions would be offline."""
    if verdict.is_away:
        return "it is already down"
    reason = next(iter((*verdict.blocks, *verdict.warnings)), None)
    if reason is None and verdict.role is NodeRole.CONTROLLER and verdict.controllers_left is not None:
        remaining, voters = verdict.controllers_left
        return f"{remaining} of {voters} controllers would remain"
    if reason is None:
        return "partitions stay online and writable"
    template = _SHORT_REASONS.get(reason.kind)
    can_shorten = template is not None and reason.unseen is None and not reason.is_so_now
    if template is None or not can_shorten:
        return describe_stop_reason(reason)
    topic_counts = [
        other.by_topic for other in (*verdict.blocks, *verdict.warnings) if other.kind is reason.kind
    ]
    return template.format(
        format_affected_partitions(
            replace(
                reason,
                total=count_affected_partitions(verdict, reason.kind),
                by_topic=merge_partitions(topic_counts),
            )
        )
    )


def stage_cell(turns: RollingRestart, turn: NodeRestart | None, now: float) -> TextRun:
    """Return the cell for a node's rolling restart stage, such as `next`, `down 35s` or `✓ done`."""
    if turn is None:
        return TextRun("")
    node = turn.node
    match turn.stage:
        case RestartStage.AWAY:
            return TextRun("down" if turn.since is None else f"down {age(now - turn.since)}", Tone.WARN)
        case RestartStage.CATCHING_UP:
            return TextRun(f"{number(node.behind)} catching up" if node.behind else "back up", Tone.ACCENT)
        case RestartStage.LEADERS_AWAY:
            return TextRun("needs election", Tone.ACCENT)
        case RestartStage.DONE:
            return TextRun("✓ done", Tone.GOOD)
        case RestartStage.LEFT_OUT:
            return TextRun("skipped", Tone.MUTED)
    if turn is turns.next and turns.advice is RestartAdvice.STOP:
        return TextRun("next", Tone.TITLE)
    return TextRun("last" if node.is_active else "pending", Tone.MUTED)
