"""The Events panel of the overview, which lists recent events, newest first."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.text.event_words import consequences, outcome, story_tone, title
from ktui.tui.text.formats import rate
from ktui.tui.text.sanitise import safe
from ktui.tui.views.overview.facts import Opens, OverviewFacts, is_internal
from ktui.tui.views.overview.traffic import changes_of_late
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import fit, text_width

_WHAT: Final = 26
EVENTS: Final = Place(ScreenName.EVENTS)


class _Told(NamedTuple):
    """An entry in the Events panel: its time, its title (`what`), its consequences (`then`) and its link."""

    at: float
    what: Run
    then: str
    opens: Opens


def event_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Events panel from the `rows` most recent events."""
    told = sorted(_told(facts, rows), key=lambda each: -int(each.at))[:rows]
    since = facts.timeline.since
    notes = () if since is None else (Run(f"since {facts.times.short(since, facts.now)}", Tone.MUTED),)
    longest = max((text_width(each.what.text) for each in told if each.then), default=0)
    shown = [PanelRow(_line(facts, each, min(_WHAT, longest)), each.opens) for each in told]
    if not shown:
        shown = [PanelRow((Run("No events yet.", Tone.MUTED),), Opens(EVENTS))]
    return Panel((Run("Events", Tone.TITLE),), notes, tuple(shown))


def _told(facts: OverviewFacts, most: int) -> Iterator[_Told]:
    """Yield the latest event groups, then the topics that recently went idle or became active.

    Each of the three categories contributes at most `limit` events.
    """
    for story in facts.timeline.stories[-most:] if most else ():
        then = ", ".join(part for part in (consequences(story), outcome(story, facts.now)) if part)
        what = Run(title(story), story_tone(story))
        yield _Told(story.started_at, what, then, Opens(EVENTS, story.id))
    for which, word in (("stopped", "went idle"), ("began", "became active")):
        for change in changes_of_late(facts.rates, which, facts.now)[:most]:
            if is_internal(facts.snapshot.topics, change.topic):
                continue
            before = f"was {rate(change.before)} msg/s" if change.before else ""
            what = Run(f"{safe(change.topic)} {word}")
            yield _Told(change.at, what, before, Opens(Place(ScreenName.TOPIC, change.topic), which))


def _line(facts: OverviewFacts, told: _Told, room: int) -> Line:
    """Format an event, padding its title to `title_width` so that the consequences line up."""
    what = told.what
    if told.then and text_width(what.text) < room:
        what = Run(fit(what.text, room), what.tone)
    return (
        Run(f"{facts.times.short(told.at, facts.now):<10}", Tone.MUTED),
        what,
        Run(f"  {told.then}" if told.then else ""),
    )
