"""The past from the metadata log, which has every change with the controller's time."""

import asyncio
from typing import Final

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.cluster.model import Mode
from ktui.adapters.events.past.log_assignments import EarlierAssignments
from ktui.adapters.events.past.log_events import LogEvents
from ktui.adapters.events.past.log_partitions import PartitionEvents
from ktui.adapters.events.past.model import EventHistory, PastQuery, PastSource, SourceUnavailableError
from ktui.adapters.kraft.follower import LogFollower
from ktui.adapters.kraft.window import LogWindow, WindowReader

_KEEPS_EPOCH_ON_SHRINK: Final = 12
"""The level of metadata.version 3.6-IV0. Before it, every ISR shrink names the leader again."""


async def read_before(follower: LogFollower, query: PastQuery) -> EventHistory:
    """Return the past that ends where the follower's changes begin. Raises AdapterError."""
    start = follower.first_load
    image = follower.image
    if start is None or image is None:
        raise SourceUnavailableError("it is being loaded again")
    state = image.state
    current = dict(state.topics.by_id)
    repeats_leaders = (
        state.mode is Mode.MIGRATING or state.features.get(METADATA_VERSION, 0) < _KEEPS_EPOCH_ON_SHRINK
    )
    # If the log was loaded late, polling has reported the time in between.
    polled_s = max(0.0, start.at - query.until)
    window = await WindowReader(follower.leading, start).read(query.span_s + polled_s)
    skew_s = window.clock_skew(start.at)
    earlier = await asyncio.to_thread(_read_assignments, window, query)
    # Without polling, the live timeline begins at an offset, so a clock that is slightly ahead must hide nothing.
    until = query.until + skew_s if polled_s else max(window.ends_at, start.at + skew_s)
    window.limit_to(min(until - query.span_s, query.since + skew_s), until)
    partitions = PartitionEvents(current, earlier, repeats_leaders=repeats_leaders)
    return await asyncio.to_thread(_interpret, window, LogEvents(partitions, skew_s), skew_s, query)


def _read_assignments(window: LogWindow, query: PastQuery) -> EarlierAssignments:
    earlier = EarlierAssignments()
    for batch in window.batches:
        for _ in earlier.add(batch):
            query.yield_to_ui()
    return earlier


def _interpret(window: LogWindow, events: LogEvents, skew_s: float, query: PastQuery) -> EventHistory:
    while window.batches:
        for _ in events.add(window.batches.popleft()):
            query.yield_to_ui()
    timeline = events.finish()
    notes = [window.shortfall] if window.shortfall else []
    if timeline.dropped:
        notes.append(f"{timeline.dropped:,} older events were dropped to limit memory use")
    if skew_s:
        side = "ahead of" if skew_s > 0 else "behind"
        notes.append(
            f"times are the controller's, whose newest record is {abs(skew_s):,.0f} s {side} this host"
        )
    return EventHistory(
        PastSource.METADATA_LOG,
        min(window.ends_at, max(window.begins_at, timeline.since or 0.0)),
        window.ends_at,
        timeline.groups,
        ("old values", *events.unknown, "quorum losses", "consumer groups", "connectors"),
        tuple(notes),
    )
