"""Marks the offline partitions of a consumer group, whose end offsets and lag date from before the outage."""

from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partition_states import State, TopicSummary, offline_partitions
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import GroupDetail, GroupPartition
from ktui.tui.cells.lag_cells import lag_cell, part_lag_cell
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.partition_states import STATE_TEXTS, summary_text
from ktui.widgets.text.cells import TextRun

type Offline = frozenset[TopicPartition]
NONE_OFFLINE: Final[Offline] = frozenset()
OFFLINE_CELL: Final = STATE_TEXTS[State.OFFLINE]
OFFLINE_SYMBOL: Final = TextRun("✕", OFFLINE_CELL.tone)


def offline_in(detail: GroupDetail | None, topics: TopicMap | None) -> Offline:
    """Return those of a group's partitions that are offline."""
    if detail is None or not detail.partitions or topics is None or not topics.health.offline:
        return NONE_OFFLINE
    consumed = filter(None, map(topics.get, {part.topic for part in detail.partitions}))
    offline = frozenset((topic.name, index) for topic in consumed for index in offline_partitions(topic))
    return offline and offline.intersection((part.topic, part.index) for part in detail.partitions)


def offline_count_cell(offline: Offline) -> TextRun:
    """Format the number of offline partitions, such as `2 offline`."""
    return summary_text(TopicSummary(State.OFFLINE, len(offline)))


def total_lag_cell(detail: GroupDetail | None, offline: Offline) -> TextRun:
    """Format a group's lag, which is a lower bound while a partition is offline."""
    return _at_least(detail.lag) if offline and detail and detail.lag is not None else lag_cell(detail)


def end_and_lag(part: GroupPartition, *, is_offline: bool) -> tuple[str, TextRun]:
    """Format a partition's end offset and lag. Records may have arrived just before it went offline."""
    if not is_offline:
        return number(part.end), part_lag_cell(part)
    return UNKNOWN, part_lag_cell(part) if part.lag is None else _at_least(part.lag)


def _at_least(lag: int) -> TextRun:
    return TextRun(f"≥{number(lag)}" if lag else UNKNOWN, value=lag)
