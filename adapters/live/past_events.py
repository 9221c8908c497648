"""Reads the events from before ktui connected, from the best source that this cluster has."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.events.past.model import EventHistory, PastQuery, SourceUnavailableError
from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.events.past.from_epochs import read_epochs
lazy from ktui.adapters.events.past.from_log import read_before
lazy from ktui.adapters.events.past.from_znodes import read_znodes
lazy from ktui.adapters.kraft.source import MetadataLogSource
lazy from ktui.adapters.zookeeper.configs.access import RESPONSE_TIMEOUT_S, SourceAccess

type ReadRecorded = Callable[[str | None, PastQuery], EventHistory | None]
"""A function that plays the recording of the cluster with this ID, if there is one. It may raise AdapterError."""

_FIRST_LOAD_POLL_S: Final = 0.1


async def read_past(
    cluster: LiveCluster[Any], snapshot: ClusterSnapshot, query: PastQuery, read_recorded: ReadRecorded
) -> EventHistory:
    """Return the past from the metadata log, else a recording, else ZooKeeper, or else a past without a source."""

    async def log() -> EventHistory | None:
        if not cluster.target.live_log or snapshot.mode is Mode.ZOOKEEPER:
            return None
        return await _read_log(cluster, query)

    async def znodes() -> EventHistory | None:
        if snapshot.mode is not Mode.ZOOKEEPER:
            return None
        return await _read_zookeeper(cluster, snapshot, query)

    readers: dict[str, Callable[[], Awaitable[EventHistory | None]]] = {
        "the metadata log": log,
        "the recording": lambda: asyncio.to_thread(read_recorded, snapshot.cluster_id, query),
        "ZooKeeper": znodes,
    }
    failures: list[str] = []
    try:
        for name, read in readers.items():
            try:
                if (past := await read()) is not None:
                    return replace(past, notes=(*past.notes, *failures))
            except (AdapterError, TimeoutError) as error:
                failures.append(f"cannot use {name}: {str(error) or 'no response'}")
    except asyncio.CancelledError:
        query.cancelled.set()  # The process waits for its worker threads when it exits.
        raise
    return EventHistory(None, query.since, query.until, notes=tuple(failures))


async def with_epoch_hint(
    past: EventHistory, cluster: LiveCluster[Any], first: ClusterSnapshot
) -> EventHistory:
    """Return the hint from leader epochs in place of a past without a source. `first` is the snapshot at its end.

    The lookups read from the brokers' disks, so call this only at the user's request.
    """
    # In ZooKeeper mode, a restart also changes the epochs of other brokers' partitions.
    if past.source is not None or first.mode is not Mode.KRAFT or first.is_compatible_server:
        return past
    if not cluster.target.backfills:
        return replace(past, notes=(*past.notes, "leader epochs are not read, because backfill = false"))

    try:
        hint = await read_epochs(
            cluster.pool, first, cluster.publisher.snapshot(), past.begins_at, past.ends_at
        )
    except AdapterError as error:
        return replace(past, notes=(*past.notes, f"cannot use leader epochs: {error}"))
    return replace(hint, notes=(*hint.notes, *past.notes))


async def _read_log(cluster: LiveCluster[Any], query: PastQuery) -> EventHistory:
    """Return the past from the cluster's metadata log source. Raises AdapterError."""
    source = next(each for each in cluster.sources if isinstance(each, MetadataLogSource))
    while cluster.poll.state.log.is_pending:  # noqa: ASYNC110 - the source gives up by itself
        await asyncio.sleep(_FIRST_LOAD_POLL_S)
    if source.follower.first_load is None:
        raise SourceUnavailableError(source.fault or "it has not been loaded")
    return await read_before(source.follower, query)


async def read_log_once(cluster: LiveCluster[Any], query: PastQuery) -> EventHistory:
    """Return the past from the metadata log, also if the cluster does not follow it. Raises AdapterError.

    This needs ClusterAction, so call it only at the user's request. A failure is not retried.
    """
    if cluster.target.live_log:
        return await _read_log(cluster, query)
    follower = MetadataLogSource(cluster.poll.state).follower
    await follower.load(lambda events: None)  # Polling remains the source of the present.
    past = await read_before(follower, query)
    if past.notes and past.begins_at >= past.ends_at:  # What is left of the log is newer than the console.
        raise SourceUnavailableError(past.notes[0])
    return past


async def _read_zookeeper(
    cluster: LiveCluster[Any], snapshot: ClusterSnapshot, query: PastQuery
) -> EventHistory:
    """Return the past through the session that the cluster already has. Raises AdapterError or TimeoutError."""
    if cluster.zookeeper is not None:
        session = await SourceAccess(cluster.zookeeper, snapshot.cluster_id).session()
    else:
        assert cluster.poll.config_source is not None
        session = await cluster.poll.config_source.session()
    if session is None:
        raise SourceUnavailableError("ktui has no session with it")
    timeout_s = RESPONSE_TIMEOUT_S + cluster.pool.network.allowance_s(None)
    return await read_znodes(session, [topic.name for topic in snapshot.topics], query, timeout_s)
