"""Formats the title and the summary lines of a topic's page."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.cells.byte_rates import format_byte_rate
from ktui.tui.cells.rate_sparklines import span_label, sparkline
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.text.formats import UNKNOWN, duration_ms, number, size_with_unit, spaced_rate, topic_id
from ktui.tui.text.labels import CLASS_TONE, PARTITION_CLASS_LABELS, topic_health_text
from ktui.tui.text.node_states import topic_stall_label
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES
from ktui.tui.views.topics.page.deletion_status import describe_deletion
from ktui.widgets.text.cells import Line, TextRun, Tone, line

NO_RATES: Final = RateRenderer()


def title(topic: Topic, snapshot: ClusterSnapshot) -> Line:
    """Format a topic's name and ID, and whether it is internal or being deleted."""
    runs = [TextRun(safe(topic.name), Tone.TITLE)]
    if topic.belongs_to_kafka:
        runs.append(TextRun("  internal", Tone.MUTED))
    if topic.is_deleting:
        runs.append(TextRun(f"  {describe_deletion(topic, snapshot)}", Tone.WARN))
    if topic.id is not None:
        runs.append(TextRun(f"  ID {topic_id(topic.id)}", Tone.MUTED, is_spare=True))
    return tuple(runs)


def summary_lines(
    snapshot: ClusterSnapshot, topic: Topic, renderer: RateRenderer = NO_RATES
) -> tuple[Line, ...]:
    """Return lines with a topic's size and main settings, its health, and its throughput if that is known."""
    size_bytes = snapshot.sizes.by_topic.get(topic.name)
    size = missing_value_text(snapshot, LOG_DIRECTORIES) if size_bytes is None else size_with_unit(size_bytes)
    if size_bytes is not None and has_stale_size(topic, brokers_with_stale_sizes(snapshot)):
        size += " (stale)"
    properties = (
        counted(topic.partition_count, "partition"),
        f"RF {topic.replica_counts or UNKNOWN}",
        f"min ISR {number(topic.settings.min_isr)}",
        f"local size {size}" if topic.settings.is_tiered else f"size {size}",
        *_retention_labels(topic),
    )
    traffic = (_throughput_line(topic, renderer),) if renderer.rates is not EMPTY_RATES else ()
    stalled = topic_stall_label(Stalls.from_snapshot(snapshot), topic)
    return line("   ".join(properties)), (stalled,) if stalled else tuple(_health_summary(topic)), *traffic


def _retention_labels(topic: Topic) -> Iterator[str]:
    """Yield the retention time and the cleanup policy. The retention is omitted for a topic that is only compacted."""
    settings = topic.settings
    if settings.has_retention is not False:
        yield f"retention {duration_ms(settings.retention_ms)}"
    yield f"cleanup {UNKNOWN if settings.cleanup_policy is None else safe(settings.cleanup_policy) or 'none'}"


def _throughput_line(topic: Topic, renderer: RateRenderer) -> Line:
    """Format a topic's throughput, as in `3.9k msg/s ▅▅▅▆▆   1.2 MB/s est.   152 bytes per record`."""
    rates = renderer.rates
    width = renderer.spark_width
    per_s = rates.with_lower_bounds.per_s(topic.name)
    parts = [format_byte_rate(rates.with_lower_bounds.bytes_per_s(topic.name))]
    record_bytes = rates.record_bytes(topic.name)
    if record_bytes is not None:
        parts.append(f"{size_with_unit(round(record_bytes))} per record")
    drawn = sparkline(rates, topic.name, width)
    span = span_label(rates, width).removeprefix("last ")
    tone = Tone.NORMAL if per_s else Tone.MUTED
    return line(
        TextRun(f"{spaced_rate(per_s)} msg/s ", tone),
        *drawn,
        TextRun(f" {span}" if any(run.text.strip() for run in drawn) else "", Tone.MUTED),
        TextRun("   " + "   ".join(filter(None, parts))),
    )


def _health_summary(topic: Topic) -> Iterator[TextRun]:
    """Yield the number of partitions in each health class, or a replication summary if the topic is healthy."""
    health = topic.health
    if health.worst is PartitionClass.OK:
        yield topic_health_text(health)
        yield TextRun(f"   {_describe_healthy_topic(topic)}", Tone.MUTED)
        return
    gap = ""
    for health_class in PartitionClass:
        count = health.of_class(health_class)
        if count:
            yield TextRun(f"{gap}{count:,} {PARTITION_CLASS_LABELS[health_class]}", CLASS_TONE[health_class])
            gap = "   "


def _describe_healthy_topic(topic: Topic) -> str:
    """Describe the replication of a topic with no unhealthy partitions, noting partitions whose state is unknown."""
    health = topic.health
    if health.not_loaded:
        return f"{counted(health.not_loaded, 'partition')} not loaded yet"
    if health.without_replicas:
        return f"the server lists no replicas for {counted(health.without_replicas, 'partition')}"
    text = "all partitions have a leader and are fully replicated"
    if health.moving:
        text = "all partitions have a leader, and new replicas are catching up"
    if health.not_preferred_leader:
        replicas = "new replicas are catching up" if health.moving else "all partitions are fully replicated"
        text = f"{replicas}; {health.not_preferred_leader:,} with a non-preferred leader"
    return text
