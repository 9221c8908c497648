"""Derives the history of controller leadership from the timeline, and draws it as a chart or a list."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.timeline.entries import Entry
from ktui.adapters.timeline.kinds import Kind
from ktui.adapters.timeline.story import TimelineView
from ktui.frozen import frozen
from ktui.tui.text.formats import age
from ktui.tui.text.times import Times
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, Run, Tone

LOOKED_AT: Final = 100
"""The number of most recent event groups that are searched for leader changes."""
NOBODY: Final = "none"
LANES_FROM: Final = 100
"""The minimum width in cells at which leader terms are drawn as a chart instead of listed."""
_KINDS: Final = frozenset({Kind.CONTROLLER_MOVED, Kind.QUORUM_LOST, Kind.QUORUM_REGAINED})
_NAME: Final = 12
_NOTE: Final = 6


@frozen
class Reign:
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
        return NOBODY if self.leader is None else str(self.leader)


def reigns(timeline: TimelineView, snapshot: ClusterSnapshot) -> Sequence[Reign]:
    """Return the consecutive controller leader terms in the timeline, oldest first.

    If the timeline has no leader change, the only term is that of the current controller.
    """
    found: list[Reign] = []
    for entry in sorted(_entries(timeline), key=lambda entry: entry.at):
        after = entry.after if isinstance(entry.after, int) else None
        if not found:
            before = entry.before if isinstance(entry.before, int) else None
            found.append(Reign(before, None))
        if found[-1].leader != after:
            found[-1] = replace(found[-1], ended=entry.at)
            found.append(Reign(after, entry.at))
    if not found and snapshot.controller is not None:
        found.append(Reign(snapshot.controller.id, snapshot.controller.since))
    return found


def _entries(timeline: TimelineView) -> Iterator[Entry]:
    """Yield the recent events in which the controller moved or the quorum was lost or regained."""
    for story in timeline.stories[-LOOKED_AT:]:
        if not _KINDS.isdisjoint(story.counts):
            yield from (part for part in story.parts if isinstance(part, Entry) and part.kind in _KINDS)


def reign_lines(
    known: Sequence[Reign], watched_since: float | None, times: Times, now: float, width: int, height: int
) -> Sequence[Line]:
    """Return the titled leader history in at most `height` lines: a chart if there is space, or else a list."""
    if height < 2 or all(reign.began is None for reign in known):
        return ()  # The summary already shows the current leader.
    title = heading((Run("Leader history", Tone.TITLE),), width)
    lanes = {reign.name for reign in known}
    if len(known) > 1 and width >= LANES_FROM and height >= len(lanes) + 2:
        return (title, *_lanes(known, watched_since, times, now, width))
    return (title, *(_listed(reign, times, now) for reign in reversed(known[1 - height :])))


def _listed(reign: Reign, times: Times, now: float) -> Line:
    """Format a leader term's start time, leader and duration, such as `13:58:29   none        12s`."""
    began = "earlier" if reign.began is None else times.clock(reign.began)
    ended = now if reign.ended is None else reign.ended
    lasted = "" if reign.began is None else age(ended - reign.began)
    tone = Tone.BAD if reign.leader is None else Tone.NORMAL
    return (Run(f"   {began:<11}", Tone.MUTED), Run(f"{reign.name:<{_NAME}}", tone), Run(lasted, Tone.MUTED))


def _lanes(
    known: Sequence[Reign], watched_since: float | None, times: Times, now: float, width: int
) -> Iterator[Line]:
    """Yield a timeline bar for each leader and for leaderless periods, followed by a time axis."""
    first = known[0].began or min(watched_since or now, known[0].ended or now)
    room = width - _NAME - _NOTE
    scale = (room - 1) / max(1.0, now - first)
    names = sorted({reign.leader for reign in known if reign.leader is not None})
    for leader in (*names, *((None,) if any(reign.leader is None for reign in known) else ())):
        yield _lane([reign for reign in known if reign.leader == leader], first, scale, now)
    ticks = max(1, min(6, room // 16))
    marks = (times.clock(first + (now - first) * tick / ticks) for tick in range(ticks))
    yield (Run(" " * _NAME + "".join(f"{mark:<{room // ticks}}" for mark in marks), Tone.MUTED),)


def _lane(own: Sequence[Reign], first: float, scale: float, now: float) -> Line:
    """Draw one leader's terms as bars on a timeline, each followed by its duration if there is space."""
    runs, at = [Run(f"   {own[0].name:<{_NAME - 3}}", Tone.MUTED)], 0
    for number, reign in enumerate(own):
        began, ended = reign.began or first, now if reign.ended is None else reign.ended
        start = max(at, round((began - first) * scale))
        stop = max(start + 1, round((ended - first) * scale))
        tone = Tone.BAD if reign.leader is None else Tone.ACCENT if reign.ended is None else Tone.PAST
        runs += [Run(" " * (start - at)), Run("━" * (stop - start), tone)]
        at = stop
        lasted = f" {age(ended - began)}"
        following = (
            round(((own[number + 1].began or first) - first) * scale) if number + 1 < len(own) else None
        )
        if following is None or following - at > len(lasted):
            runs.append(Run(lasted, Tone.MUTED))
            at += len(lasted)
    return tuple(runs)
