"""Labels, symbols and tones for cluster modes, broker states and partition health."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.health import Health, PartitionClass
from ktui.adapters.cluster.model import BrokerState, Mode
from ktui.widgets.text.cells import Run, Tone

MODE_WORD: Final = {
    Mode.KRAFT: "KRaft",
    Mode.ZOOKEEPER: "ZooKeeper",
    Mode.MIGRATING: "migrating to KRaft",
    Mode.UNKNOWN: "mode unknown",
}

CLASS_WORD: Final = {
    PartitionClass.OFFLINE: "offline",
    PartitionClass.UNDER_MIN_ISR: "under min ISR",
    PartitionClass.AT_MIN_ISR: "at min ISR",
    PartitionClass.UNDER_REPLICATED: "under-replicated",
    PartitionClass.OK: "ok",
}

CLASS_TONE: Final = {
    PartitionClass.OFFLINE: Tone.BAD,
    PartitionClass.UNDER_MIN_ISR: Tone.BAD,
    PartitionClass.AT_MIN_ISR: Tone.WARN,
    PartitionClass.UNDER_REPLICATED: Tone.WARN,
    PartitionClass.OK: Tone.MUTED,
}

STATE_TONE: Final = {
    BrokerState.UP: Tone.MUTED,
    BrokerState.FENCED: Tone.WARN,
    BrokerState.SHUTTING_DOWN: Tone.WARN,
    BrokerState.MISSING: Tone.BAD,
}

STATE_WORD: Final = {
    BrokerState.UP: "up",
    BrokerState.FENCED: "fenced",
    BrokerState.SHUTTING_DOWN: "shutting down",
    BrokerState.MISSING: "missing",
}

STATE_SIGN: Final = {
    BrokerState.UP: "●",
    BrokerState.FENCED: "▲",
    BrokerState.SHUTTING_DOWN: "▼",
    BrokerState.MISSING: "✕",
}

CONTROLLER_SIGN: Final = "◆"
NOT_LOADED_WORD: Final = "not loaded"


def class_run(which: PartitionClass) -> Run:
    """Return the styled label of a partition health class, such as `under-replicated`."""
    return Run(CLASS_WORD[which], CLASS_TONE[which])


def health_run(health: Health) -> Run:
    """Return a topic's worst partition class and its count as styled text.

    If no partition is unhealthy, the text reports unloaded partitions, unknown ISRs or reassignments, or else
    `ok`.
    """
    worst = health.worst
    if worst is not PartitionClass.OK:
        return Run(f"{health.of_class(worst):,} {CLASS_WORD[worst]}", CLASS_TONE[worst])
    if health.not_loaded:
        return Run(f"{health.not_loaded:,} {NOT_LOADED_WORD}", Tone.MUTED)
    if health.without_replicas:
        return Run("ISR unknown", Tone.MUTED)
    if health.moving:
        return Run(f"{health.moving:,} reassigning", Tone.MUTED)
    return Run("ok", Tone.MUTED)


ABSENT: Final = "<null>"
"""The placeholder for a null key or value, chosen to be unlikely as the text of a record."""
EMPTY: Final = "<empty>"
