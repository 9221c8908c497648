"""Formats the title and the summary lines of a topic's page."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.view import EMPTY_VIEW
from ktui.tui.cells.byte_rates import bytes_words
from ktui.tui.cells.rates import RateLook, samples
from ktui.tui.text.faults import mark_for
from ktui.tui.text.formats import UNKNOWN, counted, duration_ms, number, rate, size_in_words, topic_id
from ktui.tui.text.sanitise import safe
from ktui.tui.text.words import CLASS_TONE, CLASS_WORD, health_run
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES
from ktui.tui.views.topic.deletion_waits import deletion_words
from ktui.widgets.charts.sparklines import coloured, spark
from ktui.widgets.text.cells import Line, Run, Tone, line

NO_RATES: Final = RateLook()


def title(topic: Topic, snapshot: ClusterSnapshot) -> Line:
    """Format a topic's name and ID, and whether it is internal or being deleted."""
    runs = [Run(safe(topic.name), Tone.TITLE)]
    if topic.is_internal:
        runs.append(Run("  internal", Tone.MUTED))
    if topic.is_deleting:
        runs.append(Run(f"  {deletion_words(topic, snapshot)}", Tone.WARN))
    if topic.id is not None:
        runs.append(Run(f"  ID {topic_id(topic.id)}", Tone.MUTED))
    return tuple(runs)


def facts(snapshot: ClusterSnapshot, topic: Topic, look: RateLook = NO_RATES) -> tuple[Line, ...]:
    """Return lines with a topic's size and main settings, its health, and its throughput if that is known."""
    held = snapshot.sizes.by_topic.get(topic.name)
    size = mark_for(snapshot, LOG_DIRECTORIES) if held is None else size_in_words(held)
    shape = (
        counted(topic.partition_count, "partition"),
        f"RF {number(topic.replication_factor)}",
        f"min ISR {number(topic.settings.min_isr)}",
        f"size {size}",
        *_kept(topic),
    )
    traffic = (_traffic(topic, look),) if look.rates is not EMPTY_VIEW else ()
    return line("   ".join(shape)), tuple(_health(topic)), *traffic


def _kept(topic: Topic) -> Iterator[str]:
    """Yield the retention time and the cleanup policy. The retention is omitted for a topic that is only compacted."""
    settings = topic.settings
    if not settings.is_only_compacted:
        yield f"retention {duration_ms(settings.retention_ms)}"
    yield f"cleanup {safe(settings.cleanup_policy or UNKNOWN)}"


def _traffic(topic: Topic, look: RateLook) -> Line:
    """Format a topic's throughput, as in `3.9k msg/s ▅▅▅▆▆   1.2 MiB/s est.   152 bytes per record`."""
    rates, width = look.rates, look.spark_width
    value = rates.per_s(topic.name)
    words = [bytes_words(rates.bytes_per_s(topic.name))]
    held = rates.record_bytes(topic.name)
    if held is not None:
        words.append(f"{size_in_words(round(held))} per record")
    drawn = spark(samples(rates, topic.name, width), width)
    tone = Tone.NORMAL if value else Tone.MUTED
    return line(
        Run(f"{rate(value)} msg/s ", tone), *coloured(drawn), Run("   " + "   ".join(filter(None, words)))
    )


def _health(topic: Topic) -> Iterator[Run]:
    """Yield the number of partitions in each health class, or a replication summary if the topic is healthy."""
    health = topic.health
    if health.worst is PartitionClass.OK:
        yield health_run(health)
        yield Run(f"   {_all_in_sync(topic)}", Tone.MUTED)
        return
    gap = ""
    for which in PartitionClass:
        how_many = health.of_class(which)
        if how_many:
            yield Run(f"{gap}{how_many:,} {CLASS_WORD[which]}", CLASS_TONE[which])
            gap = "   "


def _all_in_sync(topic: Topic) -> str:
    """Describe the replication of a topic with no unhealthy partitions, noting any partitions whose state is unknown."""
    health = topic.health
    if health.not_loaded:
        return f"{counted(health.not_loaded, 'partition')} not loaded yet"
    if health.without_replicas:
        return f"the server lists no replicas for {counted(health.without_replicas, 'partition')}"
    words = "all partitions have a leader and are fully replicated"
    if health.not_preferred_leader:
        words += f"; {health.not_preferred_leader:,} with a non-preferred leader"
    return words
