"""The past from a recording of the same cluster that reaches the present."""

import time
from dataclasses import replace
from pathlib import Path
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.events.event_group import EventGroup, unfinished
from ktui.adapters.events.past.model import EventHistory, PastQuery, PastSource, SourceUnavailableError
from ktui.adapters.recordings.directories.tape import DirectoryTape
from ktui.adapters.recordings.player import MIN_GAP_S, Player

_FIRST_SPAN_S: Final = 600.0
_GROWTH: Final = 6
"""A recording only plays forward, so longer periods are tried in turn, and the last one that was affordable counts."""


def read_recording(directory: Path, cluster_id: str | None, query: PastQuery) -> EventHistory:
    """Play the recording in a directory. This blocks, so call it on a worker thread. Raises AdapterError."""
    deadline = time.thread_time() + query.cpu_s
    tape = DirectoryTape(directory)
    if tape.ends_at < query.until - MIN_GAP_S:
        raise SourceUnavailableError("its recorder has stopped")
    if tape.begins_at >= query.until:
        raise SourceUnavailableError("it begins later")
    player = Player(tape)
    span_s = _FIRST_SPAN_S
    past: EventHistory | None = None
    while True:
        since = max(query.since, query.until - span_s)
        if tape.chapter_at(since) == tape.chapter_at(query.since):
            since = query.since
        longer = _play(player, cluster_id, since, query, deadline)
        if longer is None:
            reason = f"playing more of the recording takes over {query.cpu_s:g} s"
            if past is None:
                raise SourceUnavailableError(f"playing it takes over {query.cpu_s:g} s")
            return replace(past, notes=(*past.notes, reason))
        past = longer
        if past.begins_at > since:
            return replace(past, notes=(*past.notes, "the recording has nothing older of this cluster"))
        if since == query.since:
            return past
        span_s *= _GROWTH


def _play(
    player: Player, cluster_id: str | None, since: float, query: PastQuery, deadline: float
) -> EventHistory | None:
    """Return the events from `since`, or None if the thread's CPU time passes `deadline`."""
    groups: list[EventGroup] = []
    reducer = None
    begins_at = None
    for at in player.skim(since, query.until):
        query.yield_to_ui()
        if time.thread_time() > deadline:
            return None
        if reducer is not None and reducer is not player.reducer:
            groups += map(unfinished, reducer.timeline.view.groups)
        reducer = player.reducer
        recorded = player.snapshot.cluster_id
        if recorded is not None and recorded != cluster_id:  # One directory can hold clusters in succession.
            groups.clear()
            begins_at = None
        elif begins_at is None and recorded is not None and player.timeline().since is not None:
            begins_at = at
    if begins_at is None:
        raise SourceUnavailableError("it is not of this cluster")
    timeline = player.timeline()
    begins_at = max(begins_at, since, (timeline.since or 0.0) if timeline.dropped else 0.0)
    is_polled = player.reducer.timeline.topics_source is SourceName.POLL
    return EventHistory(
        PastSource.RECORDING,
        begins_at,
        min(query.until, player.tape.ends_at),
        tuple(group for group in (*groups, *timeline.groups) if _seen_until(group) > begins_at),
        ("changes between polls", "ACLs", "most configs", "consumer groups")
        if is_polled
        else ("consumer groups",),
        tuple(filter(None, [player.tape.damage])),
    )


def _seen_until(group: EventGroup) -> float:
    return max((part.stamp.seen_at for part in group.parts), default=group.last_at)
