"""What a glance at the newest records costs, at sizes that no test cluster has."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.records.reading import newest
from ktui.adapters.records.reading.lookup import Lookup
from ktui.adapters.records.reading.newest import MOST_PARTITIONS, RECORDS, newest_records
from ktui.adapters.records.record import Record, TimestampType
from tests.tui.builders import topic

POOL: Any = type("Pool", (), {"link": lambda *_, **__: None})()


class Log:
    """Each record is as old as its offset says; an answer has `at_once` of them at most."""

    def __init__(
        self, patch: pytest.MonkeyPatch, ends: Sequence[int | AdapterError], at_once: int = 99
    ) -> None:
        self.ends, self.at_once, self.fetches = ends, at_once, 0
        patch.setattr(Lookup, "offsets", self.offsets)
        patch.setattr(newest, "fetched_records", self.fetch)

    async def offsets(
        self, leaders: Mapping[int, int], at: OffsetSpec, **_: Any
    ) -> dict[int, int | AdapterError]:
        return {index: self.ends[index] if at is OffsetSpec.LATEST else 0 for index in leaders}

    async def fetch(self, _: Any, __: Any, index: int, first: int, end: int, **___: Any) -> Any:
        self.fetches += 1
        offsets = range(first, min(end, first + self.at_once))
        return [Record("t", index, at, at, TimestampType.CREATE, None, b"") for at in offsets], offsets.stop


async def test_of_many_partitions_few_are_read_and_only_once(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Log(monkeypatch, [100 * index for index in range(500)])
    found = await newest_records(POOL, topic("t", 500))
    assert [one.place for one in found.records] == [(499, 49_899 - back) for back in range(RECORDS)]
    assert found.left_out == 499 - MOST_PARTITIONS
    assert await newest_records(POOL, topic("t", 500), found) is found
    assert log.fetches == MOST_PARTITIONS


async def test_of_large_records_the_very_last_are_read(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Log(monkeypatch, [100], at_once=1)
    found = await newest_records(POOL, topic("t", 1))
    assert ([one.offset for one in found.records], log.fetches) == ([99, 98], 3)


async def test_a_silent_leader_is_not_taken_for_an_empty_partition(monkeypatch: pytest.MonkeyPatch) -> None:
    log = Log(monkeypatch, [0, NoResponseError("silent")])
    assert (await newest_records(POOL, topic("t", 2))).left_out == 1
    log.ends = [NoResponseError("silent")] * 2
    with pytest.raises(NoResponseError):
        await newest_records(POOL, topic("t", 2))
