"""Runs the real `group why` against the recording or a simulated world, on a virtual clock."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from functools import partial
from inspect import isawaitable
from math import inf
from typing import Any

import pytest

from ktui.adapters.client.requests.offsets.wire import EARLIEST, LATEST
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.directory import Coverage, ListedGroups
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.why.facts import GroupFacts, OffsetMove, OpenTransaction, UnreadRecord
from ktui.adapters.groups.why.inspection import PERIOD_S, GroupInspection
from ktui.adapters.groups.why.inspector import RetentionLimits
from ktui.adapters.groups.why.offsets import LOOKBACK_S, PartitionBounds
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.adapters.groups.why.unread_records import NextRecordResult
from tests.adapters.groups.coordinators import pool_of
from tests.support.pager.brokers import WorldCluster
from tests.support.pager.real_cases import FAULT_AT
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.world import EPOCH, WatcherRun
from tests.support.virtual_time import run_virtual

type Source = RecordedCluster | WorldCluster


def diagnose(name: str, at: float, source: Source | None = None) -> GroupFacts:
    """Return what a command that starts at this time finds out about a group, by default a recorded one."""
    return _inspect(source or RecordedCluster(name), name, at, GroupInspection.until_settled)


def first_diagnosed_at(source: Source, name: str, start: float, end: float) -> float:
    """Return when a diagnosis that runs from `start` to `end` first names a cause, or infinity."""

    async def until_found(inspection: GroupInspection) -> float:
        while time.monotonic() <= end:
            if diagnose_lag(await inspection.poll()):
                return time.monotonic()
            await asyncio.sleep(PERIOD_S)
        return inf

    return _inspect(source, name, start, until_found)


def _inspect[T](source: Source, name: str, at: float, use: Callable[[GroupInspection], Awaitable[T]]) -> T:
    async def run() -> T:
        await asyncio.sleep(at - time.monotonic())
        snapshot = partial(source.metadata, WatcherRun(at, at, 1, True))
        return await use(GroupInspection(pool_of({}), snapshot, name, timeout_s=5))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "time", lambda: EPOCH + time.monotonic())
        for target, replacement in _requests(source, name).items():
            patch.setattr(f"ktui.adapters.groups.why.{target}", _as_coroutine(replacement))
        patch.setattr("ktui.adapters.client.client.KafkaClient.link", lambda *_: None)
        return run_virtual(run(), patch)


def _as_coroutine(function: Any) -> Any:
    async def call(*args: Any, **_: Any) -> Any:
        result = function(*args)
        return await result if isawaitable(result) else result

    return call


def _requests(source: Source, name: str) -> dict[str, Any]:
    def keys(parts: Any) -> list[TopicPartition]:
        return [(topic, index) for topic in parts for index in parts[topic]]

    def bounds(key: TopicPartition) -> PartitionBounds:
        return PartitionBounds(
            source.offset(key, EARLIEST), source.offset(key, LATEST), source.stable_end(key)
        )

    def offset_at(key: TopicPartition, at: float) -> int:
        offset = source.offset_at(key, at)
        return bounds(key).end if offset is None else max(bounds(key).start, offset)

    def past_ends(key: TopicPartition, now: float) -> list[OffsetMove]:
        moves = (OffsetMove(now - back_s, offset_at(key, now - back_s)) for back_s in LOOKBACK_S)
        return [move for move in moves if move.offset > bounds(key).start or not bounds(key).start]

    def read_next(reader: Any, index: int, offset: int) -> NextRecordResult:
        key = reader.topic.name, index
        offset, written_ms, _ = source.first_record(PartitionOffset(*key, max(offset, bounds(key).start)))
        return NextRecordResult(None if written_ms is None else UnreadRecord(offset, written_ms / 1000, None))

    retention = RetentionLimits(source.retention_s(name))
    return {
        "inspection.GroupReader.search": lambda *_: ListedGroups(
            {name: source.listing(1)[0]}, {}, Coverage(), loaded=frozenset(), unloaded=frozenset()
        ),
        "inspection.read_group_log": lambda *_: source.group_log(name),
        "inspection.read_groups": lambda *_: {name: source.report(1, name)},
        "inspection.fetch_bounds": lambda _, parts: {key: bounds(key) for key in keys(parts)},
        "inspection.fetch_past_ends": lambda _, parts, now, known: {
            key: past_ends(key, now) for key in keys(parts)
        },
        "inspection.GroupInspection._find_unclaimed": lambda *_: (),
        "inspector.read_next": read_next,
        "inspector.read_next_since": lambda reader, index, at: read_next(
            reader, index, offset_at((reader.topic.name, index), at)
        ),
        "inspector.fetch_retention_limits": lambda _, topics: dict.fromkeys(topics, retention),
        "inspector.find_oldest_open_transaction": lambda _, links, *key: OpenTransaction(
            1, bounds(key).stable, EPOCH + FAULT_AT
        ),
    }
