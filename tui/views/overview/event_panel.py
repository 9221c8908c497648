"""The Events panel of the overview, which lists recent events, newest first."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ktui.adapters.timeline.milestones import with_milestones
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console._saved.history import Gap, TimelineWithHistory
from ktui.tui.text._traffic_changes import describe_change, notable_changes
from ktui.tui.text.events import (
    OBSERVED,
    describe_consequences,
    describe_outcome,
    event_group_title,
    event_group_tone,
)
from ktui.tui.text.formats import rate
from ktui.tui.text.names import short_name
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text._names_in_text import shorten_names
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

_MAX_TITLE_WIDTH: Final = 26
_MIN_NAME_WIDTH: Final = 16
_ACTIVITY_WIDTH: Final = len(" 12:00:00   slowed down  was 1,000 msg/s")
_RECENT_S: Final = 300.0
_BRIEF_GAP_S: Final = 60.0
"""A shorter gap in the history is a restart of the console, which only the Events screen lists."""
_MAX_SCANNED_GROUPS: Final = 50
EVENTS: Final = Location(ScreenName.EVENTS)


class _PanelEvent(NamedTuple):
    """An entry in the Events panel: its time, its title (`what`), its consequences (`then`) and its link."""

    at: float
    what: TextRun
    then: str
    opens: RowLink
    sort_at: float
    """The time that orders the event. It differs from `at` if the clock has since been set back."""
    is_observed: bool = False
    priority: int = 0
    """The claim to a row: 3 for an ongoing outage, 2 for another recent change to the cluster, 1 for a stop."""


def event_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Events panel from the `rows` most important events, newest first."""
    ranked = sorted(
        _recent_events(facts, rows, width), key=lambda event: (-event.priority, -int(event.sort_at))
    )
    events = sorted(ranked[:rows], key=lambda event: -int(event.sort_at))
    since = facts.timeline.since
    if since is not None and events and (isinstance(facts.timeline, TimelineWithHistory) or facts.rates.past):
        since = min(since, events[-1].at)
    notes = () if since is None else (TextRun(f"since {facts.times.short(since, facts.now)}", Tone.MUTED),)
    longest = max((text_width(event.what.text) for event in events if event.then), default=0)
    shown = [
        PanelRow(shorten_names(_event_line(facts, event, min(_MAX_TITLE_WIDTH, longest)), width), event.opens)
        for event in events
    ]
    if not shown:
        shown = [PanelRow((TextRun("No events yet.", Tone.MUTED),), RowLink(EVENTS))]
    return Panel((TextRun("Events", Tone.TITLE),), notes, tuple(shown))


def _recent_events(facts: OverviewFacts, limit: int, width: int) -> Iterator[_PanelEvent]:
    """Yield the latest event groups, then the topics whose traffic changed.

    Each category contributes at most `limit` events, besides older outages that have not ended.
    """
    sort_at = facts.now
    for position, group in enumerate(
        reversed(with_milestones(facts.timeline)[-max(limit, _MAX_SCANNED_GROUPS) :])
    ):
        sort_at = min(sort_at, group.started_at)
        if isinstance(group, Gap) and (group.healed_at or 0.0) - group.started_at < _BRIEF_GAP_S:
            continue
        is_outage = group.is_open and event_group_tone(group) is not Tone.NORMAL
        if position >= limit and not is_outage:
            continue
        priority = 3 if is_outage else 2 * (facts.now - sort_at < _RECENT_S)
        effects = ", ".join(
            part for part in (describe_consequences(group), describe_outcome(group, facts.now)) if part
        )
        label = TextRun(event_group_title(group), event_group_tone(group))
        yield _PanelEvent(
            group.started_at, label, effects, RowLink(EVENTS, group.id), sort_at, group.is_observed, priority
        )
    changes = notable_changes(facts.rates, facts.snapshot.topics)
    ranked = sorted(changes, key=lambda name: (changes[name].kind != "stop", -changes[name].at))
    names = tuple(ranked[: max(0, limit)])
    for topic in names:
        change = changes[topic]
        before = f"was {rate(change.before)} msg/s" if change.before and change.kind != "pause" else ""
        name = short_name(topic, names, max(_MIN_NAME_WIDTH, width - _ACTIVITY_WIDTH))
        link = RowLink(Location(ScreenName.TOPIC, topic), change.kind)
        label = TextRun(f"{name} {describe_change(change)}")
        priority = int(change.kind == "stop")
        yield _PanelEvent(change.at, label, before, link, change.at, change.may_be_earlier, priority)


def _event_line(facts: OverviewFacts, event: _PanelEvent, title_width: int) -> Line:
    """Format an event, padding its title to `title_width` so that the consequences line up."""
    label = event.what
    if event.then and text_width(label.text) < title_width:
        label = TextRun(fit(label.text, title_width), label.tone)
    time = f"{OBSERVED if event.is_observed else ' '}{facts.times.short(event.at, facts.now)}"
    return (
        TextRun(f"{time:<10} ", Tone.MUTED),
        label,
        TextRun(f"  {event.then}" if event.then else ""),
    )
