"""Formats warnings and advice about a consumer group's offsets."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from math import inf
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicMap, TopicSettings
from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.groups.model import GroupDetail, GroupPartition, GroupType, LagStatus
from ktui.adapters.groups.verdict import group_status, partly_stuck
from ktui.frozen import frozen
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.cells.lag_cells import STATUS_TONE
from ktui.tui.cells.offline_lag import (
    NONE_OFFLINE,
    Offline,
)
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone

MAX_LISTED_PARTITIONS: Final = 3
_NEAR_SIZE: Final = 0.8
type RetentionLookup = Callable[[str], float | None]
"""A function that returns a topic's retention time in seconds, or None if it is unknown or not time-based."""


@frozen
class TopicRetention:
    """A `RetentionLookup` that also knows which topics have a size limit."""

    settings_of: Callable[[str], TopicSettings]
    sizes: DiskSizes | None = None

    def __call__(self, topic: str) -> float | None:
        return retention_seconds(self.settings_of(topic))

    def may_be_near_size_limit(self, topic: str, partition: int) -> bool:
        """Return whether a partition has a size limit, and is not known to be well below it."""
        settings = self.settings_of(topic)
        if (
            settings.has_retention is False
            or settings.retention_bytes is None
            or settings.retention_bytes < 0
        ):
            return False
        if self.sizes is None or settings.is_tiered or topic not in self.sizes.by_topic:
            return True
        sizes = (self.sizes.of_replica(broker, topic, partition) or 0 for broker in self.sizes.replicas)
        return max(sizes, default=inf) >= _NEAR_SIZE * settings.retention_bytes


def retention_lookup(topics: TopicMap, sizes: DiskSizes | None = None) -> RetentionLookup:
    """Return a function that looks up a topic's retention in the configs of `topics`."""
    return TopicRetention(
        lambda name: UNKNOWN_SETTINGS if (topic := topics.get(name)) is None else topic.settings, sizes
    )


def _is_at_risk(part: GroupPartition, retention: RetentionLookup) -> bool:
    return part.may_lose(retention(part.topic)) or (
        part.is_near_log_start
        and isinstance(retention, TopicRetention)
        and retention.may_be_near_size_limit(part.topic, part.index)
    )


def retention_seconds(settings: TopicSettings) -> float | None:
    """Return a topic's retention time in seconds, or None if it is unknown or records are not deleted by age.

    A `retention.ms` of -1 means that records are kept forever.
    """
    retention_ms = settings.retention_ms
    return (
        retention_ms / 1000
        if settings.has_retention and retention_ms is not None and retention_ms >= 0
        else None
    )


def offset_warnings(
    parts: Sequence[GroupPartition],
    kept_for: RetentionLookup = lambda topic: None,
    *,
    group_type: GroupType | None = None,
    uncommitted: Sequence[TopicPartition] = (),
) -> Iterator[Line]:
    """Yield a line for each kind of offset problem, such as lost records or a blocking transaction."""
    lost = [part for part in parts if part.lost]
    if lost:
        count = counted(sum(part.lost or 0 for part in lost), "record")
        # The lost records are older than the first remaining unconsumed record.
        ages = [part.behind_s for part in lost if part.behind_s]
        older = f" older than {age(min(ages))}" if ages else ""
        yield _warning_line(
            f"{count}{older} deleted before being consumed: {_format_partition_list(lost)}.", Tone.BAD
        )
    beyond = [part for part in parts if part.status is LagStatus.BEYOND_END]
    if beyond:
        effect = "Reset the group." if group_type is GroupType.SHARE else "auto.offset.reset applies."
        yield _warning_line(
            f"Committed offset is past the end: {_format_partition_list(beyond)}. {effect}",
            Tone.BAD,
        )
    at_risk = [part for part in parts if part.lag and not part.lost and _is_at_risk(part, kept_for)]
    if at_risk:
        yield _warning_line(
            f"Retention will soon delete unconsumed records: {_format_partition_list(at_risk)}.", Tone.WARN
        )
    blocked = [part for part in parts if part.status is LagStatus.OPEN_TRANSACTION]
    if blocked:
        yield _warning_line(
            f"An open transaction is blocking read_committed consumers: {_format_partition_list(blocked)}.",
            Tone.WARN,
        )
    if any(part.is_off_by_one for part in parts):
        yield _warning_line("The consumers commit the last processed offset, not the next one.", Tone.MUTED)
    ambiguous = [part for part in parts if part.is_off_by_one is None and part.status is LagStatus.STALLED]
    if ambiguous:
        yield _warning_line(
            f"Stuck on the last record, or commits are off by one: {_format_partition_list(ambiguous)}.",
            Tone.WARN,
        )
    yield from _uncommitted_lines(uncommitted)


def _uncommitted_lines(keys: Sequence[TopicPartition]) -> Iterator[Line]:
    if keys:
        names = ", ".join(f"{safe(topic)}-{index}" for topic, index in keys[:MAX_LISTED_PARTITIONS])
        more = and_more(len(keys) - MAX_LISTED_PARTITIONS)
        yield (TextRun(f"No committed offset, so the lag is unknown: {names}{more}.", Tone.MUTED),)


def lag_advice(
    detail: GroupDetail, keymap: Mapping[str, str] | None, offline: Offline = NONE_OFFLINE
) -> Iterator[Line]:
    """Yield a line that says why a group is not keeping up and what to do, or nothing for other statuses.

    The advice is omitted if `keymap` is None, as it is in a replay.
    """
    diagnose_key = key_text(BY_NAME["diagnose"], keymap or {})
    if offline:
        yield _offline_advice(detail, len(offline), None if keymap is None else diagnose_key)
        return
    match status := group_status(detail):
        case LagStatus.OK if detail.standby_of is not None:
            yield (
                TextRun(
                    f"MirrorMaker syncs this group's offsets from {safe(detail.standby_of)}.", Tone.MUTED
                ),
            )
            return
        case LagStatus.STALLED:
            counts = partly_stuck(detail)
            problem = (
                f"The group is stuck on {counts[0]:,} of {counts[1]:,} partitions."
                if counts
                else "The group has members but is not committing."
            )
            action = f"press {diagnose_key} to find out why."
        case LagStatus.STOPPED:
            problem = "No consumers are running."
            action = "start them to resume consumption."
        case LagStatus.WARNING:
            problem = "The group is slower than the producers."
            action = f"press {diagnose_key} for advice."
        case _:
            return
    advice = () if keymap is None else (TextRun(f"Next: {action}", Tone.NORMAL),)
    yield (TextRun(f"{problem}  ", STATUS_TONE[status]), *advice)


def _offline_advice(detail: GroupDetail, count: int, diagnose_key: str | None) -> Line:
    """Return the advice for a group with offline partitions, which no change to its consumers can fix."""
    stopped = ", and no consumers are running" if group_status(detail) is LagStatus.STOPPED else ""
    problem = TextRun(f"{counted(count, 'offline partition')} cannot be consumed{stopped}.  ", Tone.BAD)
    if diagnose_key is None:
        return (problem,)
    return (problem, TextRun(f"Next: press {diagnose_key} to see which broker must return."))


def _warning_line(message: str, tone: Tone) -> Line:
    """Return a message as a line that starts with the warning symbol."""
    return (TextRun(f"▲ {message}", tone),)


def _format_partition_list(parts: Sequence[GroupPartition]) -> str:
    """Format a shortened list of partitions, such as `orders-0, orders-1, orders-2 and 4 more`."""
    names = ", ".join(f"{safe(part.topic)}-{part.index}" for part in parts[:MAX_LISTED_PARTITIONS])
    return names + and_more(len(parts) - MAX_LISTED_PARTITIONS)
