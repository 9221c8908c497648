"""Derives the history of controller leadership from the timeline, and draws it as a chart or a list."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import TimelineSnapshot
from ktui.adapters.events.kinds import EventKind
from ktui.frozen import frozen
from ktui.tui.text.formats import age
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, TextRun, Tone

MAX_EVENT_GROUPS: Final = 100
"""The number of most recent event groups that are searched for leader changes."""
NO_LEADER_LABEL: Final = "none"
MIN_CHART_WIDTH: Final = 100
"""The minimum width in cells at which leader terms are drawn as a chart instead of listed."""
_LEADER_EVENT_KINDS: Final = frozenset(
    {EventKind.CONTROLLER_MOVED, EventKind.QUORUM_LOST, EventKind.QUORUM_REGAINED}
)
_NAME_WIDTH: Final = 12
_DURATION_WIDTH: Final = 6


@frozen
class LeaderTerm:
    """A period in which one controller was the leader, or in which there was no leader.

    `leader` is None if there was no leader, `began` is None if the term began before monitoring did, and
    `ended` is None if the term is ongoing.
    """

    leader: int | None
    began: float | None
    ended: float | None = None

    @property
    def name(self) -> str:
        """Return the leader's ID as text, or "none" if there was no leader."""
        return NO_LEADER_LABEL if self.leader is None else str(self.leader)


def leader_terms(timeline: TimelineSnapshot, snapshot: ClusterSnapshot) -> Sequence[LeaderTerm]:
    """Return the consecutive controller leader terms in the timeline, oldest first.

    If the timeline has no leader change, the only term is that of the current controller.
    """
    terms: list[LeaderTerm] = []
    for entry in sorted(_leader_events(timeline), key=lambda entry: entry.at):
        after = entry.after if isinstance(entry.after, int) else None
        if not terms:
            before = entry.before if isinstance(entry.before, int) else None
            terms.append(LeaderTerm(before, None))
        if terms[-1].leader != after:
            terms[-1] = replace(terms[-1], ended=entry.at)
            terms.append(LeaderTerm(after, entry.at))
    if not terms and (controller := snapshot.controller) is not None:
        terms.append(LeaderTerm(controller.id, None if controller.may_be_earlier else controller.since))
    return terms


def _leader_events(timeline: TimelineSnapshot) -> Iterator[TimelineEntry]:
    """Yield the recent events in which the controller moved or the quorum was lost or regained."""
    for group in timeline.groups[-MAX_EVENT_GROUPS:]:
        if not _LEADER_EVENT_KINDS.isdisjoint(group.counts):
            yield from (
                part
                for part in group.parts
                if isinstance(part, TimelineEntry) and part.kind in _LEADER_EVENT_KINDS
            )


def leader_history_lines(
    known: Sequence[LeaderTerm],
    watched_since: float | None,
    times: TimeFormatter,
    now: float,
    width: int,
    height: int,
) -> Sequence[Line]:
    """Return the titled leader history in at most `height` lines: a chart if there is space, or else a list."""
    if height < 2 or all(term.began is None for term in known):
        return ()  # The summary already shows the current leader.
    title = heading((TextRun("Leader history", Tone.TITLE),), width)
    lanes = {term.name for term in known}
    if len(known) > 1 and width >= MIN_CHART_WIDTH and height >= len(lanes) + 2:
        return (title, *_chart_lines(known, watched_since, times, now, width))
    return (title, *(_term_line(term, times, now) for term in reversed(known[1 - height :])))


def _term_line(term: LeaderTerm, times: TimeFormatter, now: float) -> Line:
    """Format a leader term's start time, leader and duration, such as `13:58:29   none        12s`."""
    began = "earlier" if term.began is None else times.clock(term.began)
    ended = now if term.ended is None else term.ended
    duration = "" if term.began is None else age(ended - term.began)
    tone = Tone.BAD if term.leader is None else Tone.NORMAL
    return (
        TextRun(f"   {began:<11}", Tone.MUTED),
        TextRun(f"{term.name:<{_NAME_WIDTH}}", tone),
        TextRun(duration, Tone.MUTED),
    )


def _chart_lines(
    terms: Sequence[LeaderTerm], watched_since: float | None, times: TimeFormatter, now: float, width: int
) -> Iterator[Line]:
    """Yield a timeline bar for each leader and for leaderless periods, followed by a time axis."""
    first = terms[0].began or min(watched_since or now, terms[0].ended or now)
    chart_width = width - _NAME_WIDTH - _DURATION_WIDTH
    scale = (chart_width - 1) / max(1.0, now - first)
    leaders = sorted({term.leader for term in terms if term.leader is not None})
    for leader in (*leaders, *((None,) if any(term.leader is None for term in terms) else ())):
        yield _leader_bar([term for term in terms if term.leader == leader], first, scale, now)
    ticks = max(1, min(6, chart_width // 16))
    labels = (times.clock(first + (now - first) * tick / ticks) for tick in range(ticks))
    yield (
        TextRun(
            " " * _NAME_WIDTH + "".join(f"{label:<{chart_width // ticks}}" for label in labels), Tone.MUTED
        ),
    )


def _leader_bar(terms: Sequence[LeaderTerm], first: float, scale: float, now: float) -> Line:
    """Draw one leader's terms as bars on a timeline, each followed by its duration if there is space."""
    runs = [TextRun(f"   {terms[0].name:<{_NAME_WIDTH - 3}}", Tone.MUTED)]
    column = 0
    for index, term in enumerate(terms):
        began = term.began or first
        ended = now if term.ended is None else term.ended
        start = max(column, round((began - first) * scale))
        stop = max(start + 1, round((ended - first) * scale))
        tone = Tone.BAD if term.leader is None else Tone.ACCENT if term.ended is None else Tone.PAST
        runs += [TextRun(" " * (start - column)), TextRun("━" * (stop - start), tone)]
        column = stop
        duration = f" {age(ended - began)}"
        next_start = (
            round(((terms[index + 1].began or first) - first) * scale) if index + 1 < len(terms) else None
        )
        if next_start is None or next_start - column > len(duration):
            runs.append(TextRun(duration, Tone.MUTED))
            column += len(duration)
    return tuple(runs)
