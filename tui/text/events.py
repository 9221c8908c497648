"""Formats timeline entries and event groups for display."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.common.formats import counted
from ktui.adapters.events.entries import EntryValue, TimelineEntry
from ktui.adapters.events.event_group import EventGroup, Unfinished
from ktui.adapters.events.kinds import (
    BROKER_UP_KINDS,
    CONNECTOR_KINDS,
    ISR_KINDS,
    LEADER_KINDS,
    REASSIGNMENT_KINDS,
    TOPIC_KINDS,
    UNCLEAN,
    EventKind,
)
from ktui.adapters.events.milestones import Milestone
from ktui.tui.text import connector_events
from ktui.tui.text.formats import age, ids
from ktui.tui.text.sanitise import safe
from ktui.tui.text.setting_rows import format_config_units
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import Tone

OBSERVED: Final = "≈"
"""The prefix for an approximate time, which is only known to lie between two polls."""
AFTER: Final = ">"
"""The prefix for a time that is only a lower bound."""
MAX_LISTED_TOPICS: Final = 3
"""The maximum number of topics that are listed by name."""

MAX_SCANNED_ENTRIES: Final = 100
_UNFINISHED: Final = "was ongoing"
_SOURCES: Final = {"poll": "broker metadata", "zookeeper": "ZooKeeper"}

_BROKER_VERBS: Final = {
    EventKind.BROKER_JOINED: "joined",
    EventKind.BROKER_LEFT: "down",
    EventKind.BROKER_RESTARTED: "restarted",
    EventKind.BROKER_FENCED: "fenced",
    EventKind.BROKER_UNFENCED: "unfenced",
    EventKind.BROKER_SHUTTING_DOWN: "shutting down",
}
_COUNT_LABELS: Final = {
    EventKind.UNCLEAN_ELECTION: ("UNCLEAN election", "UNCLEAN elections"),
    EventKind.POSSIBLY_UNCLEAN_ELECTION: ("possibly unclean election", "possibly unclean elections"),
    EventKind.LEADER_LOST: ("leader lost", "leaders lost"),
    EventKind.LEADER_MOVED: ("leader moved", "leaders moved"),
    EventKind.ISR_SHRANK: ("ISR shrink", "ISR shrinks"),
    EventKind.ISR_CHANGED: ("ISR change", "ISR changes"),
    EventKind.ISR_EXPANDED: ("ISR expansion", "ISR expansions"),
    EventKind.CONTROLLER_MOVED: ("controller change", "controller changes"),
    EventKind.REASSIGNMENT_STARTED: ("reassignment started", "reassignments started"),
    EventKind.REASSIGNMENT_FINISHED: ("partition reassigned", "partitions reassigned"),
    EventKind.REASSIGNMENT_CANCELED: ("reassignment canceled", "reassignments canceled"),
    EventKind.REASSIGNMENT_ENDED: ("reassignment ended", "reassignments ended"),
    EventKind.TOPIC_CREATED: ("topic created", "topics created"),
    EventKind.TOPIC_DELETED: ("topic deleted", "topics deleted"),
    EventKind.PARTITIONS_ADDED: ("partition increase", "partition increases"),
    EventKind.CONFIG_CHANGED: ("config changed", "configs changed"),
    EventKind.ACL_CHANGED: ("ACL changed", "ACLs changed"),
    EventKind.FEATURE_CHANGED: ("feature changed", "features changed"),
}
"""The singular and plural label of each counted event kind, most severe first."""
_REASSIGNMENT_ENDS: Final = {
    EventKind.REASSIGNMENT_FINISHED: "finished",
    EventKind.REASSIGNMENT_CANCELED: "canceled",
    EventKind.REASSIGNMENT_ENDED: "finished or canceled",
}
_LEADER_LABELS: Final = {
    EventKind.UNCLEAN_ELECTION: "UNCLEAN leader",
    EventKind.POSSIBLY_UNCLEAN_ELECTION: "possibly unclean leader",
}
_CRITICAL_KINDS: Final = {
    EventKind.UNCLEAN_ELECTION,
    EventKind.LEADER_LOST,
    EventKind.QUORUM_LOST,
    EventKind.CONNECTOR_FAILED,
}
_WARNING_KINDS: Final = {
    EventKind.BROKER_LEFT, EventKind.BROKER_FENCED, EventKind.ISR_SHRANK, EventKind.SOURCE_STALE, EventKind.GAP,
    EventKind.POSSIBLY_UNCLEAN_ELECTION,
}  # fmt: skip


def entry_tone(kind: EventKind) -> Tone:
    """Return the tone that shows the severity of an event kind."""
    return Tone.BAD if kind in _CRITICAL_KINDS else Tone.WARN if kind in _WARNING_KINDS else Tone.NORMAL


def event_group_tone(group: EventGroup) -> Tone:
    """Return the tone of the group's worst event, or the normal tone once it has resolved.

    A group with an unclean election stays critical.
    """
    if EventKind.UNCLEAN_ELECTION in group.counts:
        return Tone.BAD
    if not group.is_open and group.healed_at is not None:
        return Tone.NORMAL
    tones = {entry_tone(kind) for kind in group.counts}
    return next((tone for tone in (Tone.BAD, Tone.WARN) if tone in tones), Tone.NORMAL)


def entry_subject(entry: TimelineEntry) -> str:
    """Name what an entry is about, such as `payments-3`, `broker 2` or `task 2 of orders-to-s3`, or return ""."""
    if entry.connector is not None:
        return connector_events.connector_subject(entry)
    if entry.topic is not None:
        name = safe(entry.topic)
        return name if entry.partition is None else f"{name}-{entry.partition}"
    return "" if entry.broker is None else f"broker {entry.broker}"


def describe_entry(entry: TimelineEntry) -> str:
    """Describe the event in a timeline entry, without naming its subject."""
    kind = entry.kind
    detail = safe(entry.detail or "")
    if kind in _BROKER_VERBS:
        return _append_detail(_entry_verb(entry), detail)
    if kind in LEADER_KINDS:
        label = _LEADER_LABELS.get(kind, "leader")
        return _append_detail(f"{label} {_format_transition(entry)}", detail)
    if kind in ISR_KINDS:
        return f"ISR {_format_transition(entry)}"
    if kind in REASSIGNMENT_KINDS:
        return _describe_reassignment(entry)
    if kind in CONNECTOR_KINDS:
        return connector_events.describe_connector_state(entry)
    if kind in TOPIC_KINDS:
        labels = {EventKind.TOPIC_CREATED: "topic created", EventKind.TOPIC_DELETED: "topic deleted"}
        return (
            f"partitions {_format_transition(entry)}"
            if kind not in labels
            else _append_detail(labels[kind], detail)
        )
    return _describe_other_event(entry, detail)


def _describe_reassignment(entry: TimelineEntry) -> str:
    """Describe the start or end of a reassignment. Polling may detect one before its target replicas are known."""
    if entry.kind in _REASSIGNMENT_ENDS and (
        entry.after is None or entry.kind is not EventKind.REASSIGNMENT_FINISHED
    ):
        replicas = "" if entry.after is None else f", replicas are {_format_value(entry.after)}"
        return f"reassignment {_REASSIGNMENT_ENDS[entry.kind]}{replicas}"
    is_start = entry.kind is EventKind.REASSIGNMENT_STARTED
    is_same = entry.before == entry.after
    if is_same:
        return (
            "reassignment started"
            if is_start
            else f"reassignment ended, replicas remain {_format_value(entry.after)}"
        )
    return f"{'reassigning' if is_start else 'reassigned'} {_format_transition(entry)}"


def _describe_other_event(entry: TimelineEntry, detail: str) -> str:
    """Describe a controller, quorum, topic recreation, config, ACL, feature, data source or gap event."""
    match entry.kind:
        case EventKind.CONTROLLER_MOVED if entry.lacks_before:
            return _append_detail(f"controller {_format_value(entry.after)} elected", detail)
        case EventKind.CONTROLLER_MOVED if entry.before == entry.after:
            return _append_detail(f"controller {_format_value(entry.after)} re-elected", detail)
        case EventKind.CONTROLLER_MOVED:
            return _append_detail(f"controller {_format_transition(entry)}", detail)
        case EventKind.QUORUM_LOST:
            return f"quorum lost, last led by {_format_value(entry.before)}"
        case EventKind.QUORUM_REGAINED:
            return _append_detail(f"quorum regained, led by {_format_value(entry.after)}", detail)
        case EventKind.VOTER_ADDED | EventKind.VOTER_REMOVED:
            return _append_detail(
                f"{entry.kind.replace('-', ' ')}, voters {_format_transition(entry)}", detail
            )
        case EventKind.TOPIC_RECREATED:
            return f"topic recreated, ID {_format_transition(entry)}"
        case EventKind.LEADER_EPOCH_CHANGED:
            return f"leader epochs changed on {detail} (restart, election or reassignment)"
        case EventKind.CONFIG_CHANGED if entry.is_last_only:
            return "config last changed"
        case EventKind.CONFIG_CHANGED:
            return f"{detail} {_describe_config_change(entry)}"
        case EventKind.ACL_CHANGED:
            verb = "added" if entry.after is not None else "removed"
            return f"ACL {verb}: {_format_value(entry.after or entry.before)}"
        case EventKind.FEATURE_CHANGED:
            return f"feature {detail} {_format_transition(entry)}"
        case EventKind.SOURCE_STALE:
            return _describe_stale_source(detail)
        case EventKind.SOURCE_RESUMED:
            return f"{_SOURCES.get(detail, detail)} is responding again"
        case _:
            return f"history incomplete: {detail}"


def _describe_stale_source(detail: str) -> str:
    """Turn a `source: reason` detail into a message that the source is stale, without repeating the source's name."""
    source, _, reason = detail.partition(": ")
    cause = reason.partition("; ")[0]
    if cause.lower().startswith((f"{source} ", "no broker ")):
        return cause
    return f"{_SOURCES.get(source, source)} is not updating{': ' if cause else ''}{cause}"


def _append_detail(text: str, detail: str) -> str:
    """Append the detail to the text, if there is one."""
    return f"{text}  {detail}" if detail else text


def _format_transition(entry: TimelineEntry) -> str:
    """Format an entry's old and new values as `before → after`."""
    before = _format_value(entry.before) if entry.before is not None else None
    if before is None and (entry.lacks_before or entry.kind not in LEADER_KINDS):
        return f"→ {_format_value(entry.after)}"
    return f"{before or 'none'} → {_format_value(entry.after)}"


def _describe_config_change(entry: TimelineEntry) -> str:
    """Describe a config change as `= old → new` with readable units, or as `override removed`."""
    if entry.after is None:
        return "override removed"
    texts = [_format_value(value) for value in (entry.before, entry.after) if value is not None]
    readable = [format_config_units(entry.detail or "", text) or text for text in texts]
    # Sizes are rounded, so two different values may look the same.
    return f"= {' → '.join(readable if len(set(readable)) == len(readable) else texts)}"


def _format_value(value: EntryValue) -> str:
    """Format an entry's old or new value, which may be a list of broker IDs or None."""
    if value is None:
        return "none"
    if isinstance(value, tuple):
        return ids(value).replace(" ", "") or "empty"
    return safe(str(value))


def time_mark(event: TimelineEntry | EventGroup) -> str:
    """Return the one-cell prefix that says how exact an event's time is."""
    if EventKind.LEADER_EPOCH_CHANGED in event.counts:
        return AFTER
    return OBSERVED if event.is_observed else " "


def format_entry_time(entry: TimelineEntry, times: TimeFormatter, now: float) -> str:
    """Format an entry's time, with a `≈` prefix if it is approximate."""
    return f"{time_mark(entry)}{times.exact(entry.at, now)}"


# -- event groups ---------------------------------------------------------------------------------------


def event_group_title(group: EventGroup) -> str:
    """Return an event group's title: its cause or, if no cause is known, a summary of its events."""
    head = group.head
    if head is None:
        if group.size == 1 and not group.dropped:
            return _format_entry(group.entry(0))
        if isinstance(group, Milestone):
            return "leader election"
        return ", ".join(_count_phrases(group.counts)) or "changes"
    if head.kind in _BROKER_VERBS:
        return f"broker {head.broker} {_broker_verb(group, head)}"
    if head.kind is EventKind.REASSIGNMENT_STARTED:
        return _reassignment_title(group, head)
    if head.kind in UNCLEAN:
        return ", ".join(text for kind, text in counted_changes(group.counts) if kind in UNCLEAN)
    if head.kind is EventKind.CONNECTOR_FAILED:
        return connector_events.connector_failure_title(group, head)
    return _format_entry(head)


def _reassignment_title(group: EventGroup, head: TimelineEntry) -> str:
    """Return the title for a group of reassignments, such as `19 partitions reassigned from broker 2`."""
    started = group.counts[EventKind.REASSIGNMENT_STARTED]
    kind = _titled_kind(group)
    is_running = group.is_open or isinstance(group, Unfinished)
    count = (
        started - group.counts.get(EventKind.REASSIGNMENT_CANCELED, 0) if is_running else group.counts[kind]
    )
    if not is_running and kind is not EventKind.REASSIGNMENT_FINISHED:
        singular, plural = _COUNT_LABELS[kind]
        return f"{entry_subject(head)} {singular}" if started == 1 else counted(count, singular, plural)
    label = entry_subject(head) if started == 1 else counted(count, "partition")
    entries = map(group.entry, range(min(group.size, MAX_SCANNED_ENTRIES)))
    removed_sets = [
        removed
        for entry in entries
        if entry.kind is EventKind.REASSIGNMENT_FINISHED and (removed := _removed_replicas(entry))
    ]
    common = frozenset.intersection(*removed_sets) if removed_sets else frozenset()
    source = f" from broker {min(common)}" if len(common) == 1 else ""
    return f"{label} {'being ' if is_running else ''}reassigned{source}"


def _titled_kind(group: EventGroup) -> EventKind:
    """Return the kind of event that the title of a group of reassignments counts."""
    found = (kind for kind in _REASSIGNMENT_ENDS if group.healed_at is not None and group.counts.get(kind))
    return next(found, EventKind.REASSIGNMENT_STARTED)


def _reassignment_outcome(group: EventGroup) -> str:
    """Return `done` if all reassignments of a closed group have finished, or else `ended`."""
    finished = group.counts.get(EventKind.REASSIGNMENT_FINISHED, 0)
    return "done" if finished >= group.counts[EventKind.REASSIGNMENT_STARTED] else "ended"


def _removed_replicas(entry: TimelineEntry) -> frozenset[int]:
    """Return the brokers that a reassignment removes from the partition."""
    before = entry.before
    after = entry.after
    if not isinstance(before, tuple) or not isinstance(after, tuple):
        return frozenset()
    return frozenset(before) - frozenset(after)


def _format_entry(entry: TimelineEntry) -> str:
    """Format one entry as its subject followed by what happened."""
    name = entry_subject(entry)
    return f"{name}  {describe_entry(entry)}" if name else describe_entry(entry)


def _broker_verb(group: EventGroup, head: TimelineEntry) -> str:
    """Return the verb that sums up a broker's event group, such as `restarted` for a shutdown followed by a return."""
    back = group.back
    was_planned = head.kind is EventKind.BROKER_SHUTTING_DOWN
    if was_planned and back is not None:
        return _BROKER_VERBS[EventKind.BROKER_RESTARTED]
    if head.kind is EventKind.BROKER_FENCED and EventKind.BROKER_RESTARTED in group.counts:
        return _BROKER_VERBS[EventKind.BROKER_RESTARTED]
    was_silent = group.is_missing or group.started_at < head.at
    if head.kind is EventKind.BROKER_FENCED and (was_silent or EventKind.BROKER_LEFT in group.counts):
        return _BROKER_VERBS[EventKind.BROKER_LEFT]
    return _entry_verb(head)


def _entry_verb(entry: TimelineEntry) -> str:
    """Return the verb for one broker event."""
    if entry.kind is EventKind.BROKER_JOINED and entry.lacks_before:
        return "registered"  # The broker may be new, restarted, or only have a new ZooKeeper session.
    if entry.kind is EventKind.BROKER_RESTARTED and entry.stamp.source is SourceName.ZOOKEEPER:
        return "re-registered"  # A broker whose session has only expired gets a new epoch too.
    return _BROKER_VERBS[entry.kind]


def counted_changes(counts: Mapping[EventKind, int]) -> Iterator[tuple[EventKind, str]]:
    """Yield each event kind with its count as text, such as `12 leaders moved`, most severe first."""
    for kind, (singular, plural) in _COUNT_LABELS.items():
        if counts.get(kind):
            yield kind, counted(counts[kind], singular, plural)


def _count_phrases(counts: Mapping[EventKind, int]) -> Iterator[str]:
    """Yield the event counts as phrases such as `12 leaders moved`, most severe first."""
    return (text for _, text in counted_changes(counts))


def describe_consequences(group: EventGroup) -> str:
    """Summarize the effects of an event group's cause, such as `312 leaders moved, 918 ISR shrinks`."""
    if group.head is None:
        if group.size == 1 and not group.dropped:
            return ""
        if isinstance(group, Milestone):
            return f"{counted(group.counts[EventKind.LEADER_MOVED], 'leader')} moved to broker {group.broker}"
        return f"({names})" if (names := _list_topics(group)) else ""
    if group.head.kind is EventKind.CONNECTOR_FAILED:
        return connector_events.connector_failure_detail(group, group.head)
    if group.head.kind in UNCLEAN:
        return f"possible data loss in {_list_topics(group)}"
    counts = dict(group.counts)
    if group.back is not None and not group.dropped:
        counts[EventKind.LEADER_MOVED] = _leader_moves_before_return(group, group.back.at) or counts.get(
            EventKind.LEADER_MOVED, 0
        )
    if group.head.kind in _BROKER_VERBS and counts.keys() & {EventKind.ISR_SHRANK, EventKind.ISR_CHANGED}:
        counts.pop(EventKind.ISR_EXPANDED, None)
    if group.head.kind is EventKind.REASSIGNMENT_STARTED:
        counts.pop(EventKind.REASSIGNMENT_STARTED, None)
        counts.pop(EventKind.REASSIGNMENT_FINISHED, None)
        counts.pop(_titled_kind(group), None)
    if group.head.kind is EventKind.CONTROLLER_MOVED:
        counts.pop(EventKind.CONTROLLER_MOVED, None)
    return ", ".join(_count_phrases(counts))


def _leader_moves_before_return(group: EventGroup, returned_at: float) -> int:
    """Count the leader moves before the broker returned, so that a leader that moved back is not counted twice."""
    return sum(part.counts.get(EventKind.LEADER_MOVED, 0) for part in group.parts if part.at < returned_at)


def _list_topics(group: EventGroup) -> str:
    """List the first few topics of an event group, such as `orders, payments`, with an ellipsis if there are more."""
    names: dict[str, None] = {}
    for part in group.parts[:MAX_SCANNED_ENTRIES]:
        names.update(dict.fromkeys(part.topics[: MAX_LISTED_TOPICS + 1]))
        if len(names) > MAX_LISTED_TOPICS:
            break
    shown = ", ".join(map(safe, list(names)[:MAX_LISTED_TOPICS]))
    return f"{shown}{', …' if len(names) > MAX_LISTED_TOPICS else ''}" if shown else ""


def describe_outcome(group: EventGroup, now: float | None = None) -> str:
    """Describe how an event group ended, such as `resolved after 41s` or `ongoing for 41s`, or return "".

    Without `now`, an open group is just `ongoing`.
    """
    if group.healed_at is not None:
        duration = group.healed_at - group.started_at
        if group.head is not None and group.head.kind is EventKind.REASSIGNMENT_STARTED:
            return f"{_reassignment_outcome(group)} after {age(duration)}"
        is_connector_failure = group.head is not None and group.head.kind is EventKind.CONNECTOR_FAILED
        had_impact = group.size + group.dropped > 2 or group.back is not None or is_connector_failure
        if group.head is not None and group.head.kind in BROKER_UP_KINDS:
            return "resolved" if had_impact else ""  # The broker's departure was not observed.
        if group.back is not None and duration < 1:
            return ""  # The departure and return were observed together, before any replica reflected them.
        return f"resolved after {_format_duration(duration)}" if had_impact else ""
    if not group.is_open:
        return _UNFINISHED if isinstance(group, Unfinished) else ""
    return "ongoing" if now is None else f"ongoing for {age(now - group.started_at)}"


def short_outcome(group: EventGroup, now: float) -> str:
    """Describe how an event group ended in a compact form, such as `resolved 41s` or `ongoing 3m`."""
    if group.healed_at is not None:
        if (text := describe_outcome(group)) in ("", "resolved"):
            return text
        is_reassignment = group.head is not None and group.head.kind is EventKind.REASSIGNMENT_STARTED
        word = _reassignment_outcome(group) if is_reassignment else "resolved"
        return f"{word} {age(group.healed_at - group.started_at)}"
    return f"ongoing {age(now - group.started_at)}" if group.is_open else describe_outcome(group)


def _format_duration(seconds: float) -> str:
    """Format a duration in seconds, with tenths below 10 s and in larger units from 100 s."""
    return f"{seconds:.1f}s" if seconds < 10 else f"{int(seconds)}s" if seconds < 100 else age(seconds)


def summarize_event_group(group: EventGroup) -> str:
    """Summarize an event group in one line, such as `broker 2 down: 312 leaders moved, resolved after 41s`."""
    rest = ", ".join(part for part in (describe_consequences(group), describe_outcome(group)) if part)
    if not rest:
        return event_group_title(group)
    has_cause = group.head is not None or isinstance(group, Milestone)
    return f"{event_group_title(group)}{':' if has_cause else ''} {rest}"
