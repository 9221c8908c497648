"""The word and tone for each state of a partition or topic, on screens and on the command line."""

from typing import Final

from ktui.adapters.cluster.partition_states import (
    State,
    TopicSummary,
    partition_state,
    summarize_topic,
)
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, has_no_spare_replica
from ktui.widgets.text.cells import TextRun, Tone

STATE_TEXTS: Final = {
    State.DELETING: TextRun("being deleted", Tone.WARN),
    State.OFFLINE: TextRun("offline", Tone.BAD),
    State.UNDER_MIN_ISR: TextRun("under min ISR", Tone.BAD),
    State.STALLED: TextRun("writes stalled", Tone.BAD),
    State.NOT_RESPONDING: TextRun("writes may stall", Tone.WARN),
    State.AT_MIN_ISR: TextRun("at min ISR", Tone.WARN),
    State.UNDER_REPLICATED: TextRun("under-replicated", Tone.WARN),
    State.NOT_LOADED: TextRun("not loaded", Tone.MUTED),
    State.ISR_UNKNOWN: TextRun("ISR unknown", Tone.MUTED),
    State.REASSIGNING: TextRun("reassigning", Tone.MUTED),
    State.OK: TextRun("ok", Tone.MUTED),
}
NO_SPARE_LABEL: Final = "no spare"
_SINGLE_REPLICA_LABEL: Final = "RF 1"
_UNCOUNTED: Final = (State.DELETING, State.ISR_UNKNOWN, State.OK)


def partition_state_text(topic: Topic, partition: Partition, stalls: Stalls | None) -> TextRun:
    """Format a partition's state, such as `at min ISR`."""
    return STATE_TEXTS[partition_state(topic, partition, stalls)]


def topic_state_text(topic: Topic, stalls: Stalls | None) -> TextRun:
    """Format a topic's worst state with the number of partitions in it, such as `3 at min ISR`."""
    return summary_text(summarize_topic(topic, stalls))


def topic_health_text(topic: Topic, stalls: Stalls | None, *, has_more_brokers: bool) -> TextRun:
    """Format a topic's worst state. In place of `ok`, say so if one failed broker would block its writes."""
    state = topic_state_text(topic, stalls)
    if has_more_brokers and state == STATE_TEXTS[State.OK] and has_no_spare_replica(topic):
        return TextRun(_SINGLE_REPLICA_LABEL if topic.replication_factor == 1 else NO_SPARE_LABEL)
    return state


def summary_text(summary: TopicSummary) -> TextRun:
    """Format a state and its number of partitions."""
    run = STATE_TEXTS[summary.state]
    if summary.state in _UNCOUNTED:
        return run
    return TextRun(f"{summary.partitions:,} {run.text.removeprefix('writes ')}", run.tone)
