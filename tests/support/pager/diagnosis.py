"""Runs the real `group why` against the recording, on a virtual clock."""

from __future__ import annotations

import asyncio
import time
from bisect import bisect_left
from functools import partial
from operator import itemgetter
from typing import Any

import pytest

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.causes.facts import GroupFacts, OffsetMove, OpenTransaction, UnreadRecord
from ktui.adapters.groups.causes.inspection import GroupInspection
from ktui.adapters.groups.causes.inspector import RetentionLimits
from ktui.adapters.groups.causes.offsets import LOOKBACK_S, PartitionBounds
from ktui.adapters.groups.causes.unread_records import NextRecordResult
from ktui.adapters.groups.directory import Coverage, ListedGroups
from ktui.adapters.groups.model import PartitionOffset
from tests.adapters.groups.coordinators import pool_of
from tests.support.pager.real_cases import CASES, FAULT_AT
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.world import EPOCH, WatcherRun
from tests.support.virtual_time import run_virtual


def diagnose(name: str, at: float) -> GroupFacts:
    """Return what a command that starts at this time finds out about a group."""
    source = RecordedCluster(name)

    async def run() -> GroupFacts:
        await asyncio.sleep(at - time.monotonic())
        snapshot = partial(source.metadata, WatcherRun(at, at, 1, True))
        return await GroupInspection(pool_of({}), snapshot, name, timeout_s=5).until_settled()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "time", lambda: EPOCH + time.monotonic())
        for target, replacement in _requests(source, name).items():
            patch.setattr(f"ktui.adapters.groups.causes.{target}", _as_coroutine(replacement))
        patch.setattr("ktui.adapters.client.client.KafkaClient.link", lambda *_: None)
        return run_virtual(run(), patch)


def _as_coroutine(function: Any) -> Any:
    async def call(*args: Any, **_: Any) -> Any:
        return function(*args)

    return call


def _requests(source: RecordedCluster, name: str) -> dict[str, Any]:
    def keys(parts: Any) -> list[TopicPartition]:
        return [(topic, index) for topic in parts for index in parts[topic]]

    def bounds(key: TopicPartition) -> PartitionBounds:
        return PartitionBounds(*(source._latest(kind, key) for kind in ("starts", "ends", "stable_ends")))

    def offset_at(key: TopicPartition, at: float) -> int:
        records = source._past("records", key)
        index = bisect_left(records, at - EPOCH, key=itemgetter(0))
        return max(bounds(key).start, records[index][1]) if index < len(records) else bounds(key).end

    def past_ends(key: TopicPartition, now: float) -> list[OffsetMove]:
        moves = (OffsetMove(now - back_s, offset_at(key, now - back_s)) for back_s in LOOKBACK_S)
        return [move for move in moves if move.offset > bounds(key).start or not bounds(key).start]

    def read_next(reader: Any, index: int, offset: int) -> NextRecordResult:
        key = reader.topic.name, index
        offset, written_ms, _ = source.first_record(PartitionOffset(*key, max(offset, bounds(key).start)))
        return NextRecordResult(None if written_ms is None else UnreadRecord(offset, written_ms / 1000, None))

    retention = RetentionLimits(int(CASES[name].config.get("retention.ms", 604_800_000)) / 1000)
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
