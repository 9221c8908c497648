"""How the selected problem came about: what happened to the thing itself, or else around that time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.problems.model import Problem
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.kinds import OF_LEADERS, Kind
from ktui.adapters.timeline.story import Story, TimelineView
from ktui.tui.text.event_words import (
    OBSERVED,
    consequences,
    counted_changes,
    subject,
    time_words,
    title,
    what_happened,
)
from ktui.tui.text.times import Times
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import fit, text_width

SHORTLY_S: Final = 300.0
"""Before a problem: what changed in this time may have to do with it."""
SAME_MOMENT_S: Final = 5.0
LOOKED_AT: Final = 1_000
"""Stories, parts of one, and changes of leaders."""
_FEW: Final = 5
"""Entries that are told one by one."""
_WHAT: Final = 22
Step = tuple[str, str, str]
"""When, what, and a word more."""


def course_lines(
    problem: Problem, timeline: TimelineView, times: Times, now: float, width: int
) -> Sequence[Line]:
    """Nothing where nothing is known."""
    if (story := own_story(problem, timeline)) is not None:
        return (heading((Run("Events", Tone.TITLE),), width), *_drawn(_steps(story, times, now)))
    if problem.since is None or problem.is_at_least:
        return ()
    before = list(_before(problem.since, timeline))
    if not before:
        return ()
    steps = (
        (
            f"{OBSERVED if story.is_observed else ' '}{times.exact(story.started_at, now)}",
            title(story),
            consequences(story),
        )
        for story in before[-_FEW:]
    )
    return (heading((Run("Events around that time", Tone.TITLE),), width), *_drawn(steps))


def own_story(problem: Problem, timeline: TimelineView) -> Story | None:
    """The newest that is still open and began with what the problem is about."""
    about = problem.about
    for story in islice(reversed(timeline.stories), LOOKED_AT):
        if (head := story.head) is None or not story.is_open:
            continue
        is_broker = about.broker is not None and head.broker == about.broker
        is_connector = about.connector is not None and head.connector == about.connector
        if is_broker or is_connector:
            return story
    return None


def _before(since: float, timeline: TimelineView) -> Iterator[Story]:
    """Oldest first."""
    for story in timeline.stories[-LOOKED_AT:]:
        if since - SHORTLY_S <= story.started_at <= since + SAME_MOMENT_S:
            yield story


def _steps(story: Story, times: Times, now: float) -> Iterator[Step]:
    """The cause, then what followed: one by one where that is little, else how many of what."""
    if story.head is not None:
        yield time_words(story.head, times, now), title(story), _more(story, story.head)
    if story.size <= _FEW and not story.dropped:
        for entry in map(story.entry, range(story.head is not None, story.size)):
            about, what = subject(entry), what_happened(entry)
            yield time_words(entry, times, now), about or what, what if about else ""
        return
    first: dict[Kind, Entry] = {}
    for part in story.parts[:LOOKED_AT]:
        if part.size:
            for kind in part.counts:
                first.setdefault(kind, part.entry(0))
    for kind, words in counted_changes(story.counts):
        more = _new_leaders(story) if kind is Kind.LEADER_MOVED else ""
        # What was forgotten for want of memory is still counted.
        yield time_words(first[kind], times, now) if kind in first else "", words, more


def _more(story: Story, head: Entry) -> str:
    """Why a connector failed, and how a broker left: only the metadata log tells, and of one that led something."""
    if head.kind is Kind.CONNECTOR_FAILED:
        return consequences(story)
    if head.stamp.source is not SourceName.METADATA_LOG:
        return ""
    if head.kind is Kind.BROKER_SHUTTING_DOWN:
        return "controlled shutdown"
    # A broker that leads nothing may go at once: it is fenced then, as if it had crashed.
    if head.kind is Kind.BROKER_FENCED and not OF_LEADERS.isdisjoint(story.counts):
        return "crashed or lost its connection"
    return ""


def _new_leaders(story: Story) -> str:
    """`9 to broker 1, 3 to broker 2`; nothing where they are too many to look at, or some are forgotten."""
    if story.size > LOOKED_AT or story.dropped:
        return ""
    moved = Counter(
        entry.after for entry in map(story.entry, range(story.size)) if entry.kind is Kind.LEADER_MOVED
    )
    return ", ".join(f"{count} to broker {broker}" for broker, count in moved.most_common(_FEW))


def _drawn(steps: Iterator[Step]) -> Iterator[Line]:
    told = list(steps)
    room = max([_WHAT, *(text_width(what) for _, what, more in told if more)])
    time = max((text_width(when) for when, _, _ in told), default=0)
    for when, what, more in told:
        yield (
            Run(f"   {when:{time}}  ", Tone.MUTED),
            Run(fit(what, room) if more else what),
            Run(f"  {more}" if more else "", Tone.MUTED),
        )
