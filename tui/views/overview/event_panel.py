"""The Events panel of the overview, which lists recent events, newest first."""

from collections.abc import Collection, Hashable, Iterator
from typing import Final, NamedTuple

from ktui.adapters.cluster.displaced_leaders import count_displaced_leaders
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.milestones import with_milestones
from ktui.adapters.events.past.model import DEFAULT_SPAN_S
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.saved.history import Gap, TimelineWithHistory
from ktui.tui.text.events import (
    OBSERVED,
    describe_consequences,
    describe_outcome,
    event_group_title,
    event_group_tone,
)
from ktui.tui.text.formats import rate
from ktui.tui.text.names import short_name
from ktui.tui.text.past_events import is_outage, summarize_past
from ktui.tui.text.traffic_changes import describe_change, notable_changes
from ktui.tui.views.overview.event_rows import MAX_SCANNED_GROUPS, is_ongoing_outage
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width
from ktui.widgets.text.names_in_text import shorten_names

_MAX_TITLE_WIDTH: Final = 26
_MIN_NAME_WIDTH: Final = 16
_TITLE_MARGIN: Final = len("Events   ")
_ACTIVITY_WIDTH: Final = len(" 12:00:00   slowed down  was 1,000 msg/s")
_BROKER_OUTAGES: Final = (ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED)
_BRIEF_GAP_S: Final = 60.0
"""A shorter gap in the history is a restart of the console, which only the Events screen lists."""
_OWN_NOTES: Final = frozenset({EventKind.SOURCE_STALE, EventKind.SOURCE_RESUMED, EventKind.GAP})
_TRACE_SHOWN_S: Final = 600.0
"""How long a new console points to moved leaders. Those that outlast Kafka's own election are a standing state."""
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
    is_outage: bool = False
    is_own_note: bool = False
    """Whether the event is about ktui's connection, and not about the cluster."""


def event_panel(
    facts: OverviewFacts, width: int, rows: int, *, omitted: frozenset[str] = frozenset()
) -> Panel:
    """Build the Events panel from the `rows` most important events, newest first.

    The traffic changes of the `omitted` topics are already on the screen.
    """
    title = (TextRun("Events", Tone.TITLE),)
    ranked = _most_important_events(facts, rows)
    # The past takes no row from the cluster's events. It shares the title's line if no other is free.
    earlier = _earlier_line(facts, {event.opens.row for event in ranked}, width - _TITLE_MARGIN)
    with_past = (*title, TextRun(f"  {earlier}")) if earlier else title
    if earlier and not rows:
        return Panel(with_past, key=RowLink(EVENTS))
    if not rows:
        text = "  no others" if notable_changes(facts.rates, facts.snapshot.topics) else "  none yet"
        note = TextRun("" if facts.timeline.groups else text, Tone.MUTED)
        return Panel((*title, note), key=RowLink(EVENTS))
    if earlier and len(ranked) == rows and ranked[-1].is_own_note:
        ranked.pop()
        omitted = frozenset(notable_changes(facts.rates, facts.snapshot.topics))  # The row is for the past.
    ranked[rows:] = _traffic_events(facts, rows - len(ranked), width, omitted)
    events = sorted(ranked, key=lambda event: -int(event.sort_at))
    since = facts.timeline.since
    if since is not None and events and (isinstance(facts.timeline, TimelineWithHistory) or facts.rates.past):
        since = min(since, events[-1].at)
    notes = () if since is None else (TextRun(f"since {facts.times.short(since, facts.now)}", Tone.MUTED),)
    longest = max((text_width(event.what.text) for event in events if event.then), default=0)
    shown = [
        PanelRow(shorten_names(_event_line(facts, event, min(_MAX_TITLE_WIDTH, longest)), width), event.opens)
        for event in events
    ]
    if earlier and len(shown) < rows:
        return Panel(
            title, notes if shown else (), (*shown, PanelRow((TextRun(f" {earlier}"),), RowLink(EVENTS)))
        )
    if not shown:
        text = "No other events." if notable_changes(facts.rates, facts.snapshot.topics) else "No events yet."
        shown = [PanelRow((TextRun(text, Tone.MUTED),), RowLink(EVENTS))]
    return Panel(with_past, () if earlier else notes, tuple(shown))


def _most_important_events(facts: OverviewFacts, rows: int) -> list[_PanelEvent]:
    """Return ongoing outages, then the cluster's latest events, and last the notes about ktui's own connection."""
    ranked = sorted(
        _cluster_events(facts, rows),
        key=lambda event: (not event.is_outage, event.is_own_note, -int(event.sort_at)),
    )
    latest = max(
        (event for event in ranked if not event.is_own_note), key=lambda event: event.at, default=None
    )
    if rows > 1 and latest is not None and latest in ranked[rows:]:
        ranked[rows - 1] = latest
    return ranked[:rows]


def _earlier_line(facts: OverviewFacts, listed: Collection[Hashable], width: int) -> str:
    """Sum up the hour before the console opened, including the outages that an earlier run saved and no row lists."""
    since = facts.timeline.since or 0.0
    recent = [
        group
        for group in facts.timeline.groups[-MAX_SCANNED_GROUPS:]
        if group.last_at > since - DEFAULT_SPAN_S and is_outage(group)
    ]
    saved = (group for group in recent if group.started_at < since and group.id not in listed)
    if groups := sorted((*facts.earlier, *saved), key=lambda group: group.started_at):
        return summarize_past(groups, lambda at: facts.times.short(at, facts.now), width)
    return _moved_leaders_line(facts, width) if facts.is_past_unknown and not recent else ""


def _moved_leaders_line(facts: OverviewFacts, width: int) -> str:
    """Point to the Events screen if leaders have moved unseen, which is the only trace that an outage leaves."""
    health = facts.snapshot.topics.health
    is_fresh = facts.now - (facts.timeline.since or 0.0) < _TRACE_SHOWN_S
    was_seen = any(
        EventKind.LEADER_MOVED in group.counts for group in facts.timeline.groups[-MAX_SCANNED_GROUPS:]
    )
    if not is_fresh or was_seen or health.unhealthy or health.moving:
        return ""
    # An outage takes all of a broker's leaders. A few non-preferred ones are normal, as after a reassignment.
    displaced = count_displaced_leaders(facts.snapshot.topics)
    if not any(lost > facts.snapshot.shares[broker].leaders for broker, lost in displaced.items()):
        return ""
    key = facts.key("events")
    text = f"Earlier: leaders moved, possibly in an outage. Press {key} for more"
    return text if text_width(text) <= width else f"Earlier: leaders moved (press {key})"


def _cluster_events(facts: OverviewFacts, limit: int) -> Iterator[_PanelEvent]:
    """Yield the latest `limit` event groups, as many notes about the connection, and older ongoing outages."""
    worst = facts.problems.leading
    described = worst.subject.broker if worst is not None and worst.kind in _BROKER_OUTAGES else None
    sort_at = facts.now
    left = {True: limit, False: limit}
    for group in reversed(with_milestones(facts.timeline)[-max(limit, MAX_SCANNED_GROUPS) :]):
        sort_at = min(sort_at, group.started_at)
        if isinstance(group, Gap) and (group.healed_at or 0.0) - group.started_at < _BRIEF_GAP_S:
            continue
        is_ongoing = is_ongoing_outage(group)
        is_own_note = group.counts.keys() <= _OWN_NOTES
        left[is_own_note] -= 1
        if left[is_own_note] < 0 and not is_ongoing:
            continue
        # The health panel already says for how long its broker has been down.
        is_timed = is_ongoing and described is not None and group.broker == described
        outcome = "" if is_timed else describe_outcome(group, facts.now)
        effects = ", ".join(filter(None, (describe_consequences(group), outcome)))
        label = TextRun(event_group_title(group), event_group_tone(group))
        yield _PanelEvent(
            group.started_at,
            label,
            effects,
            RowLink(EVENTS, group.id),
            sort_at,
            group.is_observed,
            is_outage=is_ongoing and not is_own_note,
            is_own_note=is_own_note,
        )


def _traffic_events(
    facts: OverviewFacts, limit: int, width: int, omitted: frozenset[str]
) -> Iterator[_PanelEvent]:
    """Yield up to `limit` topics whose traffic changed, stops first."""
    changes = notable_changes(facts.rates, facts.snapshot.topics) if limit > 0 else {}
    others = (name for name in changes if name not in omitted)
    names = tuple(sorted(others, key=lambda name: (changes[name].kind != "stop", -changes[name].at))[:limit])
    for topic in names:
        change = changes[topic]
        before = f"was {rate(change.before)} msg/s" if change.before and change.kind != "pause" else ""
        name = short_name(topic, names, max(_MIN_NAME_WIDTH, width - _ACTIVITY_WIDTH))
        link = RowLink(Location(ScreenName.TOPIC, topic), change.kind)
        label = TextRun(f"{name} {describe_change(change)}")
        yield _PanelEvent(change.at, label, before, link, change.at, change.may_be_earlier)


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
