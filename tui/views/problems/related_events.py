"""Lists the events that led to the selected problem.

These are the events of the affected resource or, failing that, the events from around the time the problem
began.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import LEADER_KINDS, EventKind
from ktui.adapters.problems.model import Problem
from ktui.tui.text.events import (
    OBSERVED,
    counted_changes,
    describe_consequences,
    describe_entry,
    entry_subject,
    event_group_title,
    format_entry_time,
)
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

LOOKBACK_S: Final = 300.0
"""How long before a problem an event can happen and still count as possibly related."""
TOLERANCE_S: Final = 5.0
"""How long after the start of a problem an event still counts as simultaneous."""
MAX_SCANNED: Final = 1_000
"""The maximum number of event groups, parts of a group, or leader changes to examine."""
_MAX_LISTED: Final = 5
"""The maximum number of entries that are listed individually."""
_MIN_TITLE_WIDTH: Final = 22
type EventStep = tuple[str, str, str]
"""The time, title and detail of one line in the event list."""


def related_event_lines(
    problem: Problem, timeline: TimelineSnapshot, times: TimeFormatter, now: float, width: int
) -> Sequence[Line]:
    """Return a heading and the events related to a problem, or no lines if none is known."""
    if (group := find_event_group(problem, timeline)) is not None:
        return (
            heading((TextRun("Events", Tone.TITLE),), width),
            *_format_steps(_event_steps(group, times, now)),
        )
    if problem.since is None or problem.is_at_least:
        return ()
    before = list(_event_groups_near(problem.since, timeline))
    if not before:
        return ()
    steps = (
        (
            f"{OBSERVED if group.is_observed else ' '}{times.exact(group.started_at, now)}",
            event_group_title(group),
            describe_consequences(group),
        )
        for group in before[-_MAX_LISTED:]
    )
    return (heading((TextRun("Events around that time", Tone.TITLE),), width), *_format_steps(steps))


def find_event_group(problem: Problem, timeline: TimelineSnapshot) -> EventGroup | None:
    """Return the newest open event group that began with the problem's broker or connector, or None."""
    subject = problem.subject
    for group in islice(reversed(timeline.groups), MAX_SCANNED):
        if (head := group.head) is None or not group.is_open:
            continue
        is_broker = subject.broker is not None and head.broker == subject.broker
        is_connector = subject.connector is not None and head.connector == subject.connector
        if is_broker or is_connector:
            return group
    return None


def _event_groups_near(since: float, timeline: TimelineSnapshot) -> Iterator[EventGroup]:
    """Yield the event groups that started shortly before or at the time `since`, oldest first."""
    for group in timeline.groups[-MAX_SCANNED:]:
        if since - LOOKBACK_S <= group.started_at <= since + TOLERANCE_S:
            yield group


def _event_steps(group: EventGroup, times: TimeFormatter, now: float) -> Iterator[EventStep]:
    """Yield the cause of an event group and then its effects, individually if they are few and otherwise as counts."""
    if group.head is not None:
        yield (
            format_entry_time(group.head, times, now),
            event_group_title(group),
            _cause_detail(group, group.head),
        )
    if group.size <= _MAX_LISTED and not group.dropped:
        for entry in map(group.entry, range(group.head is not None, group.size)):
            subject = entry_subject(entry)
            description = describe_entry(entry)
            yield format_entry_time(entry, times, now), subject or description, description if subject else ""
        return
    first: dict[EventKind, TimelineEntry] = {}
    for part in group.parts[:MAX_SCANNED]:
        if part.size:
            for kind in part.counts:
                first.setdefault(kind, part.entry(0))
    for kind, summary in counted_changes(group.counts):
        detail = _describe_new_leaders(group) if kind is EventKind.LEADER_MOVED else ""
        # Entries that were dropped to save memory are still counted, but have no time.
        yield format_entry_time(first[kind], times, now) if kind in first else "", summary, detail


def _cause_detail(group: EventGroup, head: TimelineEntry) -> str:
    """Return why a connector failed or how a broker went down, or an empty string if that is unknown.

    Only the metadata log shows how a broker went down, and a crash can be recognized only if the broker led
    partitions.
    """
    if head.kind is EventKind.CONNECTOR_FAILED:
        return describe_consequences(group)
    if head.stamp.source is not SourceName.METADATA_LOG:
        return ""
    if head.kind is EventKind.BROKER_SHUTTING_DOWN:
        return "controlled shutdown"
    # A broker that leads no partitions can shut down immediately, and is then fenced as if it had crashed.
    if head.kind is EventKind.BROKER_FENCED and not LEADER_KINDS.isdisjoint(group.counts):
        return "crashed or lost its connection"
    return ""


def _describe_new_leaders(group: EventGroup) -> str:
    """Count the leader changes by new leader, as in `9 to broker 1, 3 to broker 2`.

    Return an empty string if the group has too many entries to examine, or if some were dropped.
    """
    if group.size > MAX_SCANNED or group.dropped:
        return ""
    moved = Counter(
        entry.after for entry in map(group.entry, range(group.size)) if entry.kind is EventKind.LEADER_MOVED
    )
    return ", ".join(f"{count} to broker {broker}" for broker, count in moved.most_common(_MAX_LISTED))


def _format_steps(steps: Iterator[EventStep]) -> Iterator[Line]:
    """Format the steps as lines with aligned time, title and detail columns."""
    rows = list(steps)
    title_width = max([_MIN_TITLE_WIDTH, *(text_width(label) for _, label, detail in rows if detail)])
    time_width = max((text_width(timestamp) for timestamp, _, _ in rows), default=0)
    for timestamp, label, detail in rows:
        yield (
            TextRun(f"   {timestamp:{time_width}}  ", Tone.MUTED),
            TextRun(fit(label, title_width) if detail else label),
            TextRun(f"  {detail}" if detail else "", Tone.MUTED),
        )
