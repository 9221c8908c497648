"""Chart markers for the cluster events that may explain a rise or fall in throughput."""

from __future__ import annotations

from typing import Final

from ktui.adapters.timeline.kinds import AWAY, BACK, Kind
from ktui.adapters.timeline.story import Story, TimelineView
from ktui.tui.text.event_words import story_tone, title
from ktui.widgets.charts.marks import Happening
from ktui.widgets.text.cells import Tone

LOOKED_AT: Final = 100
"""The number of most recent event groups that are considered."""
_AFFECTS_TRAFFIC: Final = AWAY | BACK | {Kind.CONTROLLER_MOVED}


def happenings(timeline: TimelineView, since: float = 0.0) -> tuple[Happening, ...]:
    """Return chart markers for broker departures and returns, controller changes and problems, oldest first."""
    return tuple(
        Happening(group.started_at, _marker_label(group), _marker_tone(group))
        for group in timeline.stories[-LOOKED_AT:]
        if group.started_at >= since and _needs_marker(group)
    )


def _needs_marker(group: Story) -> bool:
    """Return whether an event group gets a chart marker. A group with no known cause needs to be critical or
    affect traffic.
    """
    if not _AFFECTS_TRAFFIC.isdisjoint(group.counts):
        return True
    tone = story_tone(group)
    return tone is Tone.BAD or (tone is Tone.WARN and group.head is not None)


def _marker_tone(group: Story) -> Tone:
    """Return the marker's tone, muting normal and resolved events so that they do not outshine the curve."""
    tone = story_tone(group)
    return Tone.MUTED if tone is Tone.NORMAL else tone


def _marker_label(group: Story) -> str:
    """Return the event group's title, leaving out the epochs of a controller change."""
    return title(group).partition("  ")[0] if Kind.CONTROLLER_MOVED in group.counts else title(group)
