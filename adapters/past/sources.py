"""Chooses the source of the past."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.past.model import EventHistory, PastQuery

FindRecordings = Callable[[], Path | None]
"""A function that returns the directory in which the cluster is recorded, if any. It may raise AdapterError."""


async def read_past(
    cluster: LiveCluster[Any], snapshot: ClusterSnapshot, query: PastQuery, find_recordings: FindRecordings
) -> EventHistory:
    """Return the past from the metadata log, else a recording, else ZooKeeper, or else a past without a source."""

    # Each source is imported on use, because most consoles need none or one of them.
    async def log() -> EventHistory | None:
        if not cluster.target.live_log or snapshot.mode is Mode.ZOOKEEPER:
            return None
        from ktui.adapters.past.from_log import read_log

        return await read_log(cluster, query)

    def recording() -> EventHistory | None:
        if (directory := find_recordings()) is None:
            return None
        from ktui.adapters.past.from_recording import read_recording

        return read_recording(directory, snapshot.cluster_id, query)

    async def znodes() -> EventHistory | None:
        if snapshot.mode is not Mode.ZOOKEEPER:
            return None
        from ktui.adapters.past.from_znodes import read_zookeeper

        return await read_zookeeper(cluster, snapshot, query)

    readers: dict[str, Callable[[], Awaitable[EventHistory | None]]] = {
        "the metadata log": log,
        "the recording": lambda: asyncio.to_thread(recording),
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
    from ktui.adapters.past.from_epochs import read_epochs

    try:
        hint = await read_epochs(
            cluster.pool, first, cluster.publisher.snapshot(), past.begins_at, past.ends_at
        )
    except AdapterError as error:
        return replace(past, notes=(*past.notes, f"cannot use leader epochs: {error}"))
    return replace(hint, notes=(*hint.notes, *past.notes))
