"""Writes the metrics of the MirrorMaker flows into a cluster."""

from typing import Final

from ktui.adapters.mirror.incoming import IncomingFlows
from ktui.adapters.watch.metrics.text import MetricFamily, PageWriter, SampleSubject, format_labels

RUNNING: Final = MetricFamily("ktui_mirror_running", "1 if heartbeats arrive from the source, 0 if not.")
HEARTBEAT_AGE: Final = MetricFamily(
    "ktui_mirror_heartbeat_age_seconds", "Age of the newest heartbeat that was copied from the source."
)


def write_flows(writer: PageWriter, incoming: IncomingFlows) -> None:
    writer.subject = SampleSubject()
    for flow in incoming.flows:
        labels = format_labels(source=flow.source)
        writer.add(RUNNING, labels, None if flow.is_running is None else int(flow.is_running))
        writer.add(HEARTBEAT_AGE, labels, None if flow.age_s is None else round(flow.age_s, 1))
