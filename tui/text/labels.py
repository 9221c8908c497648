"""Labels, symbols and tones for cluster modes, broker states and partition health."""

from typing import Final

from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.health import PartitionClass, PartitionHealth
from ktui.adapters.cluster.model import BrokerState, Controller, Mode
from ktui.adapters.cluster.partition_states import State, summarize_health
from ktui.tui.text.partition_states import STATE_TEXTS, summary_text
from ktui.widgets.text.cells import TextRun

MODE_LABELS: Final = {
    Mode.KRAFT: "KRaft",
    Mode.ZOOKEEPER: "ZooKeeper",
    Mode.MIGRATING: "migrating to KRaft",
    Mode.UNKNOWN: "mode unknown",
}

PARTITION_CLASS_LABELS: Final = {which: STATE_TEXTS[State(which.value)].text for which in PartitionClass}
CLASS_TONE: Final = {which: STATE_TEXTS[State(which.value)].tone for which in PartitionClass}


CORDONED_LABEL: Final = "up, cordoned"
"""The state of a broker that is up, but accepts no new replicas."""
BROKER_STATE_LABELS: Final = {
    BrokerState.UP: "up",
    BrokerState.FENCED: "fenced",
    BrokerState.SHUTTING_DOWN: "shutting down",
    BrokerState.MISSING: "down",
}

BROKER_STATE_SYMBOLS: Final = {
    BrokerState.UP: "●",
    BrokerState.FENCED: "▲",
    BrokerState.SHUTTING_DOWN: "▼",
    BrokerState.MISSING: "✕",
}

CONTROLLER_SYMBOL: Final = "◆"


def epoch_label(controller: Controller, separator: str) -> str:
    """Return the separator and `epoch 12`, or "" if the epoch is unknown. Brokers in ZooKeeper mode report none."""
    return "" if controller.epoch is None else f"{separator}epoch {controller.epoch}"


def topic_health_text(health: PartitionHealth) -> TextRun:
    """Return a topic's worst partition class and its count as styled text.

    If no partition is unhealthy, the text reports unloaded partitions, unknown ISRs or reassignments, or else
    `ok`.
    """
    summary = summarize_health(health)
    return STATE_TEXTS[State.OK] if summary is None else summary_text(summary)


ABSENT: Final = "<null>"
"""The placeholder for a null key or value, chosen to be unlikely as the text of a record."""
EMPTY: Final = "<empty>"


def release_label(release: str) -> str:
    """Return a label such as `Kafka 4.4` for a `Broker.version`, or `Kafka-compatible` for other servers."""
    return release if release == KAFKA_COMPATIBLE else f"Kafka {release}"
