"""Mutes what is only at risk during an outage, so that what is broken stands out."""

from dataclasses import replace

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.widgets.text.cells import TextRun, Tone


def is_outage(snapshot: ClusterSnapshot) -> bool:
    """Return whether a broker is not up, or a partition cannot be written."""
    health = snapshot.topics.health
    return bool(health.offline or health.under_min_isr) or count_brokers_up(snapshot) < len(snapshot.brokers)


def muted(run: TextRun) -> TextRun:
    """Return a run without its warning or error colour."""
    return replace(run, tone=Tone.MUTED) if run.tone in (Tone.WARN, Tone.BAD) else run
