"""The past from the times of znodes, each of which shows only its last change."""

import asyncio
import time
from collections.abc import AsyncIterator, Sequence
from typing import Final

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.incident_tracker import MAX_GAP_S
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.past.model import EventHistory, PastQuery, PastSource
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.zookeeper.config_branch import has_first_configs
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, ZNode, decode_nodes
from ktui.adapters.zookeeper.decode import BROKER_IDS, CONFIG, CONTROLLER, parse_controller

_UNKNOWN: Final = ("downtime", "leader moves", "deleted topics", "earlier changes")
_BATCH: Final = 1_000


async def read_znodes(
    session: ZkSession, topics: Sequence[str], query: PastQuery, timeout_s: float
) -> EventHistory:
    """Return the last registrations, election and config changes, and the topics' creations."""
    hidden: dict[str, None] = {}

    async def read(what: str, parent: str, names: Sequence[str]) -> AsyncIterator[tuple[str, ZNode]]:
        for start in range(0, len(names), _BATCH):
            batch = names[start : start + _BATCH]
            async with asyncio.timeout(timeout_s):
                response = await session.read_many([f"{parent}/{name}" for name in batch])
            for name, node in zip(batch, decode_nodes(response), strict=True):
                if node.error == NO_AUTH:
                    hidden[f"{what} (hidden by a ZooKeeper ACL)"] = None
                elif not node.error and node.mtime >= query.since * 1000:
                    yield name, node

    async with asyncio.timeout(timeout_s):
        brokers = [name for name in await session.children(BROKER_IDS) or () if name.isdecimal()]
    entries = [
        _last_change(EventKind.BROKER_JOINED, node.ctime, broker=int(name))
        async for name, node in read("brokers", BROKER_IDS, brokers)
    ]
    async for _, node in read("the controller", "", [CONTROLLER.lstrip("/")]):
        after = parse_controller(node.data).broker_id
        entries.append(_last_change(EventKind.CONTROLLER_MOVED, node.ctime, after=after))
    async for name, node in read("topics", f"{CONFIG}/topics", topics):
        entries.append(TimelineEntry(EventKind.TOPIC_CREATED, _stamp(node.ctime), topic=name))
        if not has_first_configs(node):
            entries.append(_last_change(EventKind.CONFIG_CHANGED, node.mtime, topic=name))
    return await asyncio.to_thread(_as_past, entries, (*_UNKNOWN, *hidden), query)


def _as_past(entries: Sequence[TimelineEntry], unknown: tuple[str, ...], query: PastQuery) -> EventHistory:
    """Group the entries of the period. Those after it are on the live timeline, unless ZooKeeper's clock is ahead."""
    ahead_s = max((entry.at for entry in entries), default=0.0) - time.time()
    is_ahead = ahead_s > MAX_GAP_S
    ends_at = time.time() + ahead_s + 1 if is_ahead else query.until
    incidents = Timeline().incidents
    for entry in sorted(entries, key=lambda entry: entry.at):
        query.yield_to_ui()
        if query.since <= entry.at < ends_at:
            incidents.add(entry, entry.kind, joins_s=0.0 if entry.topic is None else MAX_GAP_S / 2)
    notes = (f"times are ZooKeeper's, whose clock is at least {ahead_s:,.0f} s ahead",) if is_ahead else ()
    return EventHistory(
        PastSource.ZOOKEEPER, query.since, ends_at, incidents.store.snapshot().groups, unknown, notes
    )


def _stamp(at_ms: int) -> Stamp:
    return Stamp(SourceName.ZOOKEEPER, at_ms / 1000, at_ms / 1000)


def _last_change(
    kind: EventKind,
    at_ms: int,
    *,
    broker: int | None = None,
    topic: str | None = None,
    after: int | None = None,
) -> TimelineEntry:
    return TimelineEntry(
        kind, _stamp(at_ms), broker, topic, after=after, lacks_before=True, is_last_only=True
    )
