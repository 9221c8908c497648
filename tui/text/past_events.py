"""Describes the events from before ktui connected: their source, their period and what is unknown."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.formats import counted
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, BROKER_UP_KINDS, UNCLEAN, EventKind
from ktui.adapters.events.past.model import EventHistory, PastSource
from ktui.tui.text.events import entry_subject, event_group_title
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.fitting import text_width

_SOURCES: Final = {
    PastSource.METADATA_LOG: "metadata log",
    PastSource.RECORDING: "recording",
    PastSource.ZOOKEEPER: "ZooKeeper",
    PastSource.LEADER_EPOCHS: "hint from leader epochs",
}
_BY_IMPORTANCE: Final = (
    UNCLEAN,
    {EventKind.LEADER_LOST, EventKind.QUORUM_LOST},
    BROKER_DOWN_KINDS,
    BROKER_UP_KINDS,
    {EventKind.CONTROLLER_MOVED, EventKind.CONNECTOR_FAILED},
)
_MAX_SUMMARIZED: Final = 3

type FormatTime = Callable[[float], str]


def describe_period(past: EventHistory, format_time: FormatTime) -> str:
    """Name the period and the source. Only a source that would have seen any change says that there was none."""
    period = f"from {format_time(past.begins_at)} to {format_time(past.ends_at)}"
    if past.source is None:
        return f"unknown {period}"
    if past.groups:
        finding = "changes"
    elif past.sampled is not None:
        finding = f"no epoch change on {counted(past.sampled, 'sampled partition')}"
    else:
        finding = "no changes" if past.source.is_continuous else "no trace of a change"
    return f"{finding} {period} ({_SOURCES[past.source]})"


def describe_limits(past: EventHistory) -> list[str]:
    """Return the sentences that say what the source cannot show, and why there is no more."""
    unknown = [f"Unknown: {', '.join(past.unknown)}"] if past.unknown else []
    return [_punctuated(safe(text)) for text in (*unknown, *past.notes)]


def describe_coverage(past: EventHistory, format_time: FormatTime) -> str:
    """Return the period, the source and its limits as one line."""
    period = describe_period(past, format_time)
    return " ".join((_punctuated(period if past.source else f"events are {period}"), *describe_limits(past)))


def full_history_advice(snapshot: ClusterSnapshot, *, uses_log: bool) -> tuple[str, str]:
    """Return a lead-in, and the option or command that gives a complete history."""
    if snapshot.mode is Mode.ZOOKEEPER or snapshot.is_compatible_server or uses_log:
        return "For the full history next time:", "ktui watch --record DIR"
    return "For the full history:", "--live-log (needs ClusterAction)"


def summarize_past(groups: Sequence[EventGroup], format_time: FormatTime, width: int) -> str:
    """Return a line such as `Earlier: broker 2 down at 03:02:10, controller 3 elected, +4`, or ""."""
    if not groups:
        return ""
    first, *others = _most_important(tuple(groups))
    phrases = [_title_with_time(first, format_time), *map(_short_title, others)]
    while True:
        more = [f"+{rest:,}"] if (rest := len(groups) - len(phrases)) else []
        line = f"Earlier: {', '.join((*phrases, *more))}"
        if text_width(line) <= width or len(phrases) == 1:
            return line
        phrases.pop()


def is_outage(group: EventGroup) -> bool:
    """Return whether a group is about a broker's or the cluster's failure, or the recovery from one."""
    return _rank(group) < len(_BY_IMPORTANCE)


@lru_cache(maxsize=1)
def _most_important(groups: tuple[EventGroup, ...]) -> list[EventGroup]:
    """Return the latest group of each of the most important kinds."""
    latest_by_rank = {_rank(group): group for group in groups}
    return [latest_by_rank[rank] for rank in sorted(latest_by_rank)[:_MAX_SUMMARIZED]]


def _rank(group: EventGroup) -> int:
    ranks = (rank for rank, kinds in enumerate(_BY_IMPORTANCE) if not kinds.isdisjoint(group.counts))
    return next(ranks, len(_BY_IMPORTANCE))


def _title_with_time(group: EventGroup, format_time: FormatTime) -> str:
    """Add the time of a group's start. A restart can come long after the outage that it ends began."""
    title = _short_title(group)
    time = format_time(group.started_at)
    if group.head is not None and group.head.kind in BROKER_DOWN_KINDS and title.endswith("restarted"):
        return f"{title} (outage began {time})"
    return f"{title} at {time}"


def _short_title(group: EventGroup) -> str:
    """Return a group's subject and what happened, without the detail that follows them."""
    has_subject = group.head is None and group.size == 1 and entry_subject(group.entry(0))
    return " ".join(event_group_title(group).split("  ")[: 2 if has_subject else 1])


def _punctuated(text: str) -> str:
    return f"{text if text.startswith('ktui') else text[:1].upper() + text[1:]}".rstrip(".") + "."
