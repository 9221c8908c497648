"""Writes consumer group metrics. Lag is the end offset minus the committed offset, as in Kafka's own tools."""

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import groupby
from operator import attrgetter
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import GroupDetail, GroupPartition, GroupType, Member
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.watch.metrics.text import MetricFamily, PageWriter, SampleSubject, format_labels

MEMBERS: Final = MetricFamily("kafka_consumergroup_members", "Number of members in the consumer group.")
OFFSET: Final = MetricFamily(
    "kafka_consumergroup_current_offset", "Committed offset, or -1 if there is none."
)
LAG: Final = MetricFamily(
    "kafka_consumergroup_lag", "End offset minus committed offset, or -1 if no offset is committed."
)
OFFSET_SUM: Final = MetricFamily(
    "kafka_consumergroup_current_offset_sum", "Sum of the committed offsets of the topic's partitions."
)
LAG_SUM: Final = MetricFamily(
    "kafka_consumergroup_lag_sum", "Total consumer lag across the topic's partitions."
)

_family_with_cluster = partial(MetricFamily, names_cluster=True)
_GROUP: Final = "kafka_consumergroup_group"
GROUP_OFFSET: Final = _family_with_cluster(f"{_GROUP}_offset", "Committed offset.")
GROUP_LAG: Final = _family_with_cluster(f"{_GROUP}_lag", "End offset minus committed offset.")
SECONDS: Final = _family_with_cluster(f"{_GROUP}_lag_seconds", "Age of the first unconsumed record.", max)
LOST: Final = _family_with_cluster(
    f"{_GROUP}_messages_lost", "Number of records that were deleted before they were consumed."
)
MARGIN: Final = _family_with_cluster(
    f"{_GROUP}_retention_margin", "Committed offset minus log start offset.", min
)
RATIO: Final = _family_with_cluster(
    f"{_GROUP}_lag_retention_ratio", "Consumer lag as a percentage of the retained records.", max
)
TOPIC_LAG: Final = _family_with_cluster(
    f"{_GROUP}_topic_sum_lag", "Total consumer lag across the topic's partitions."
)
SUM_LAG: Final = _family_with_cluster(f"{_GROUP}_sum_lag", "Total consumer lag across all partitions.")
MAX_LAG: Final = _family_with_cluster(f"{_GROUP}_max_lag", "Maximum consumer lag of any partition.", max)
MAX_LAG_SECONDS: Final = _family_with_cluster(
    f"{_GROUP}_max_lag_seconds", "Age of the oldest unconsumed record.", max
)
_UNCOMMITTED: Final = _family_with_cluster(
    "ktui_group_uncommitted_partitions", "Number of non-empty partitions that have no offset, and so no lag."
)

_NO_OFFSET: Final = -1
_UNKNOWN_MEMBER_LABELS: Final = format_labels(
    member_host="unknown", consumer_id="unknown", client_id="unknown"
)


def write_groups(
    writer: PageWriter,
    view: GroupsSnapshot,
    topics: TopicMap,
    starts: Mapping[TopicPartition, int],
    read_after: float,
) -> None:
    """Write the metrics of all groups, including empty ones. Groups last read before `read_after` are skipped."""
    for listed in view.listed:
        detail = view.details.get(listed.name)
        if detail is None or (detail.read_at or 0.0) < read_after:
            continue
        writer.subject = SampleSubject(group=detail.name)
        if detail.description is not None:
            writer.add(MEMBERS, format_labels(consumergroup=detail.name), len(detail.description.members))
        _GroupMetricsWriter(writer, detail, starts, is_shared=listed.type is GroupType.SHARE).write(topics)


class _GroupMetricsWriter:
    """A writer of one consumer group's offset and lag metrics."""

    def __init__(
        self,
        writer: PageWriter,
        detail: GroupDetail,
        starts: Mapping[TopicPartition, int],
        *,
        is_shared: bool,
    ) -> None:
        self._writer = writer
        self._detail = detail
        self._starts = starts
        self._is_shared = is_shared
        self._members: dict[str, str] = {}

    def write(self, topics: TopicMap) -> None:
        """Write the group's metrics for each topic, and its totals if its data is complete."""
        detail = self._detail
        exported = list[GroupPartition]()
        assigned = _assigned_topics(detail)
        for name, topic_parts in groupby(detail.partitions or (), attrgetter("topic")):
            topic = topics.get(name)
            parts = list(topic_parts)
            if topic is None or topic.is_deleting or parts[0].is_hidden:
                continue
            self._writer.subject = SampleSubject(name, detail.name)
            committed = [part for part in parts if part.committed is not None]
            self._write_kafka_exporter_metrics(name, parts, committed)
            if not assigned or name in assigned:
                self._write_lag_exporter_metrics(name, committed)
                exported += committed
        self._writer.subject = SampleSubject(group=detail.name)
        if detail.uncommitted:
            self._writer.add(_UNCOMMITTED, format_labels(group=detail.name), len(detail.uncommitted))
        if not detail.is_partial:
            group = format_labels(group=detail.name)
            lags = list(map(self._lag, exported))
            self._writer.add_folded(SUM_LAG, group, lags)
            self._writer.add_folded(MAX_LAG, group, lags)
            self._writer.add_folded(MAX_LAG_SECONDS, group, list(map(_lag_seconds, exported)))

    def _write_kafka_exporter_metrics(
        self, topic: str, parts: Sequence[GroupPartition], committed: Sequence[GroupPartition]
    ) -> None:
        """Write the group's offsets and lag for one topic, under kafka_exporter's metric names."""
        writer = self._writer
        base_labels = format_labels(consumergroup=self._detail.name, topic=topic)
        offsets = [part.committed for part in committed]
        lags = list(map(self._lag, committed))
        writer.add_folded(OFFSET_SUM, base_labels, offsets)
        writer.add_folded(LAG_SUM, base_labels, lags)
        partition_labels = [f'partition="{part.index}"' for part in committed]
        if writer.each_partition and self._detail.reason is None:
            partition_labels += (f'partition="{part.index}"' for part in parts if part.committed is None)
            offsets, lags = (
                values + [_NO_OFFSET] * (len(partition_labels) - len(values)) for values in (offsets, lags)
            )
        writer.add_partitions(OFFSET, base_labels, partition_labels, offsets)
        writer.add_partitions(LAG, base_labels, partition_labels, lags)

    def _write_lag_exporter_metrics(self, topic: str, parts: Sequence[GroupPartition]) -> None:
        """Write the group's offsets, lag and retention margins for one topic, under kafka-lag-exporter's metric
        names.
        """
        writer = self._writer
        base_labels = format_labels(group=self._detail.name, topic=topic)
        lags = list(map(self._lag, parts))
        partition_labels = [f'partition="{part.index}"' for part in parts] if writer.each_partition else []
        member_labels = [
            f"{label},{self._member_labels(part.member)}"
            for label, part in zip(partition_labels, parts, strict=False)
        ]
        writer.add_folded(TOPIC_LAG, base_labels, lags)
        writer.add_partitions(GROUP_OFFSET, base_labels, member_labels, [part.committed for part in parts])
        writer.add_partitions(GROUP_LAG, base_labels, member_labels, lags)
        writer.add_partitions(SECONDS, base_labels, member_labels, list(map(_lag_seconds, parts)))
        writer.add_partitions(LOST, base_labels, partition_labels, [part.lost for part in parts])
        retention = list(map(self._retention_margin, parts))
        writer.add_partitions(MARGIN, base_labels, partition_labels, [margin for margin, _ in retention])
        writer.add_partitions(RATIO, base_labels, partition_labels, [ratio for _, ratio in retention])

    def _lag(self, part: GroupPartition) -> int | None:
        """Return a partition's end offset minus its committed offset, or None if the lag is unknown.

        The members of a share group finish records in any order, so its coordinator's lag is used instead.
        """
        if part.lag is None or part.committed is None or part.end is None or self._is_shared:
            return part.lag
        return part.end - part.committed

    def _retention_margin(self, part: GroupPartition) -> tuple[int | None, float | None]:
        """Return the committed offset's distance from the log start, and the lag as a percentage of the
        retained records.

        Both are None if an offset is unknown.
        """
        start = self._starts.get((part.topic, part.index), part.start)
        if start is None or part.committed is None or part.end is None or part.lag is None:
            return None, None
        # The log start may have been read after the offset, so only a confirmed loss gives a negative margin.
        position = part.committed if part.lost else max(part.committed, start)
        return position - start, round(100 * max(0, part.end - position) / max(1, part.end - start), 1)

    def _member_labels(self, member: Member | None) -> str:
        """Return the Prometheus labels for a group member's host, consumer ID and client ID."""
        if member is None:
            return _UNKNOWN_MEMBER_LABELS
        if member.id not in self._members:
            member_labels = format_labels(
                member_host=member.host, consumer_id=member.id, client_id=member.client_id
            )
            self._members[member.id] = member_labels
        return self._members[member.id]


def _lag_seconds(part: GroupPartition) -> float | None:
    """Return a partition's time lag, rounded to a tenth of a second, or None if it is unknown."""
    return part.behind_s and round(part.behind_s, 1)


def _assigned_topics(detail: GroupDetail) -> frozenset[str]:
    """Return the topics assigned to the group's members, or an empty set if that is unknown.

    The lag on a topic that the group no longer consumes would grow forever.
    """
    description = detail.description
    if description is None or not description.is_assigned:
        return frozenset()
    return frozenset(topic for member in description.members for topic in member.assigned or ())
