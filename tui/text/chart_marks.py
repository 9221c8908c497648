"""Chart markers for the cluster events that may explain a rise or fall in throughput."""

from typing import Final

from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, BROKER_UP_KINDS, EventKind
from ktui.adapters.events.milestones import Milestone, with_milestones
from ktui.tui.text.events import event_group_title, event_group_tone
from ktui.widgets.charts.marks import ChartEvent
from ktui.widgets.text.cells import Tone

MAX_MARKED_GROUPS: Final = 100
"""The number of most recent event groups that are considered."""
_AFFECTS_TRAFFIC: Final = BROKER_DOWN_KINDS | BROKER_UP_KINDS | {EventKind.CONTROLLER_MOVED}


def timeline_markers(timeline: TimelineSnapshot, since: float = 0.0) -> tuple[ChartEvent, ...]:
    """Return chart markers for broker departures and returns, controller changes and problems, oldest first."""
    return tuple(
        ChartEvent(group.started_at, _marker_label(group), _marker_tone(group))
        for group in with_milestones(timeline)[-MAX_MARKED_GROUPS:]
        if group.started_at >= since and _needs_marker(group)
    )


def _needs_marker(group: EventGroup) -> bool:
    """Return whether an event group gets a chart marker. A group with no known cause needs to be critical or
    affect traffic.
    """
    if isinstance(group, Milestone):  # An election would cover the label of the outage that caused it.
        return not BROKER_UP_KINDS.isdisjoint(group.counts)
    if not _AFFECTS_TRAFFIC.isdisjoint(group.counts):
        return True
    tone = event_group_tone(group)
    return tone is Tone.BAD or (tone is Tone.WARN and group.head is not None)


def _marker_tone(group: EventGroup) -> Tone:
    """Return the marker's tone, muting normal and resolved events so that they do not outshine the curve."""
    tone = event_group_tone(group)
    return Tone.MUTED if tone is Tone.NORMAL else tone


def _marker_label(group: EventGroup) -> str:
    """Return the event group's title, leaving out the epochs of a controller change."""
    return (
        event_group_title(group).partition("  ")[0]
        if EventKind.CONTROLLER_MOVED in group.counts
        else event_group_title(group)
    )
