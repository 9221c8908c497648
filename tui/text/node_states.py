"""The word, symbol and tone for each state of a node, and for partitions that wait for a silent node."""

from typing import Final

from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.cluster.partition_states import State, stalled_state, summarize_topic
from ktui.adapters.cluster.problems.node_states import NodeCondition, NodeHealth
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.tui.text.formats import UNKNOWN, age
from ktui.tui.text.labels import BROKER_STATE_LABELS, CONTROLLER_SYMBOL
from ktui.tui.text.partition_states import STATE_TEXTS, summary_text
from ktui.widgets.text.cells import TextRun, Tone

_SYMBOLS: Final = {
    NodeCondition.UP: TextRun("●", Tone.GOOD),
    NodeCondition.NOT_RESPONDING: TextRun("▲", Tone.WARN),
    NodeCondition.CUT_OFF: TextRun("✕", Tone.BAD),
    NodeCondition.ISOLATED: TextRun("✕", Tone.BAD),
    NodeCondition.STALE: TextRun("▲", Tone.WARN),
    NodeCondition.NO_LISTENER: TextRun("▲", Tone.WARN),
    NodeCondition.REPLACED: TextRun("✕", Tone.BAD),
    NodeCondition.FENCED: TextRun("▲", Tone.WARN),
    NodeCondition.SHUTTING_DOWN: TextRun("▼", Tone.WARN),
    NodeCondition.MISSING: TextRun("✕", Tone.BAD),
    NodeCondition.LEADER: TextRun(CONTROLLER_SYMBOL, Tone.ACCENT),
    NodeCondition.CAUGHT_UP: TextRun("●", Tone.GOOD),
    NodeCondition.LAGGING: TextRun("▲", Tone.BAD),
    NodeCondition.RESPONDING: TextRun("●", Tone.GOOD),
    NodeCondition.DOWN: TextRun("✕", Tone.BAD),
    NodeCondition.UNREACHABLE: TextRun("▲", Tone.WARN),
    NodeCondition.UNKNOWN: TextRun(UNKNOWN, Tone.MUTED),
}
_TIMED: Final = (
    NodeCondition.NOT_RESPONDING,
    NodeCondition.FENCED,
    NodeCondition.MISSING,
    NodeCondition.DOWN,
)


def node_symbol(health: NodeHealth) -> TextRun:
    """Return the styled one-cell symbol of a node's state."""
    return _SYMBOLS[health.condition]


def node_label(health: NodeHealth, now: float | None = None) -> TextRun:
    """Return the styled name of a node's state. With `now`, an outage also has its duration."""
    exported = health.condition.replace("-", " ")
    tone = node_symbol(health).tone
    label = (
        BROKER_STATE_LABELS[BrokerState.MISSING] if health.condition is NodeCondition.MISSING else exported
    )
    if now is None or health.since is None or health.condition not in _TIMED:
        return TextRun(label, Tone.MUTED if tone is Tone.GOOD else tone, value=exported)
    joiner = " for " if health.condition is NodeCondition.DOWN else " "
    return TextRun(f"{label}{joiner}{age(now - health.since)}", tone, value=exported)


def broker_label(broker: Broker, health: NodeHealth, now: float | None = None) -> TextRun:
    """Return `node_label`, but tell a broker that refuses connections from one that ignores them."""
    run = node_label(health, now)
    return (
        TextRun(run.text.replace("not responding", "refusing"), run.tone, value=run.value)
        if broker.is_refusing
        else run
    )


def stall_label(stalls: Stalls) -> TextRun:
    """Return the health of a stalled partition."""
    return STATE_TEXTS[stalled_state(stalls)]


def topic_stall_label(stalls: Stalls | None, topic: Topic) -> TextRun | None:
    """Return a topic's health if stalled partitions are its worst, and otherwise None."""
    summary = summarize_topic(topic, stalls)
    return (
        summary_text(summary) if stalls and summary.state in (State.STALLED, State.NOT_RESPONDING) else None
    )
