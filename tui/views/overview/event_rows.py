"""The rows that the Events panel claims. Traffic changes claim none, and only fill those that are left."""

from typing import Final

from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.milestones import with_milestones
from ktui.tui.text.events import event_group_tone
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.widgets.text.cells import Tone

MAX_SCANNED_GROUPS: Final = 50
_PREFERRED_ROWS: Final = 8


def is_ongoing_outage(group: EventGroup) -> bool:
    return group.is_open and event_group_tone(group) is not Tone.NORMAL


def essential_event_rows(facts: OverviewFacts) -> int:
    """Return the rows that show the cluster's latest event and, if that is another one, an ongoing outage."""
    groups = with_milestones(facts.timeline)[-MAX_SCANNED_GROUPS:]
    latest = max(reversed(groups), key=lambda group: group.started_at, default=None)
    return bool(groups) + any(is_ongoing_outage(group) for group in groups if group is not latest)


def preferred_event_rows(facts: OverviewFacts) -> int:
    """Return the rows that the panel can fill with the cluster's events."""
    return max(1, min(_PREFERRED_ROWS, len(with_milestones(facts.timeline))))
