"""Historical lag from synthetic end offsets: its cost for brokers, and its limits."""

import sys
from array import array
from collections.abc import Collection, Iterable, Mapping

import pytest

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.groups.history import lag as module
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.lag import (
    MAX_LOOKUPS,
    MAX_SEARCH_LOOKUPS,
    GroupHistory,
    behind_since,
    compute_history,
)
from ktui.adapters.groups.history.model import GroupLog
from tests.adapters.groups.coordinators import TOPIC, snapshot_of
from tests.adapters.groups.history.lag_follower import Following

NOW_MS = 1_700_000_000_000
HOUR_MS = 3_600_000
LATE_FROM_MS = NOW_MS - 40 * 60_000
LATE_TO_MS = NOW_MS - 10 * 60_000


class Ends:
    """End offsets where the first ten partitions went unconsumed for half an hour."""

    errors = ()

    def __init__(self, pool: object, topics: object, keys: Iterable[TopicPartition]) -> None:
        self.keys = set(keys)
        self.found: dict[int, Mapping[TopicPartition, int]] = {}
        self.lookups = 0

    def at(self, at_ms: int) -> Mapping[TopicPartition, int]:
        return self.found[at_ms]

    def first(self, key: TopicPartition) -> int:
        return 0

    async def may_have_records(self, keys: object) -> list[TopicPartition]:
        return []

    def last(self, key: TopicPartition) -> int:
        return 0

    async def fetch(self, timestamps: Iterable[int], keys: Collection[TopicPartition] | None = None) -> None:
        for at_ms in timestamps:
            if at_ms not in self.found:
                requested = self.keys if keys is None else self.keys & set(keys)
                self.lookups += len(requested)
                is_late = LATE_FROM_MS <= at_ms < LATE_TO_MS
                self.found[at_ms] = {key: 1_000 if is_late and key[1] < 10 else 0 for key in requested}


async def history(
    monkeypatch: pytest.MonkeyPatch, partitions: int, topics: Iterable[Topic] = ()
) -> tuple[GroupHistory, int]:
    """Return the history and the number of end offset lookups."""
    made: list[Ends] = []

    def ends(*given: object) -> Ends:
        made.append(Ends(*given))  # type: ignore[arg-type]
        return made[-1]

    monkeypatch.setattr(module, "PastEnds", ends)
    monkeypatch.setattr(module, "NextRecords", Following)
    times = array("q", range(NOW_MS - HOUR_MS, NOW_MS, 10_000))
    commits = Commits(times, array("q", bytes(8 * len(times))))
    of_all = {(TOPIC, index): commits for index in range(partitions)}
    past = GroupLog("g", of_all, (), NOW_MS - HOUR_MS, NOW_MS)
    result = await compute_history(None, TopicMap.of(topics), past, 0)  # type: ignore[arg-type]
    return result, made[0].lookups


@pytest.mark.slow
@pytest.mark.parametrize("partitions", [100, 1_000, 10_000])
async def test_lag_history_of_a_large_group_needs_a_bounded_number_of_offset_lookups(
    monkeypatch: pytest.MonkeyPatch, partitions: int
) -> None:
    result, requested = await history(monkeypatch, partitions, snapshot_of({}).topics)
    assert requested <= max(MAX_LOOKUPS, 6 * partitions) + MAX_SEARCH_LOOKUPS
    (behind,) = result.behind
    assert abs(behind.began_ms - LATE_FROM_MS) < 60_000
    assert behind.ended_ms is not None
    assert abs(behind.ended_ms - LATE_TO_MS - module.GRACE_MS) < 60_000


@pytest.mark.slow
async def test_group_history_finds_the_start_of_lag_with_few_lookups(monkeypatch: pytest.MonkeyPatch) -> None:
    """The problem list shows the same time as the history."""
    healthy, _ = await history(monkeypatch, 100)
    assert await behind_since(None, TopicMap(), healthy.past) is None  # type: ignore[arg-type]
    monkeypatch.setattr(sys.modules[__name__], "LATE_TO_MS", NOW_MS + HOUR_MS)
    result, _ = await history(monkeypatch, 100)
    made: list[Ends] = []
    monkeypatch.setattr(module, "PastEnds", lambda *given: made.append(Ends(*given)) or made[-1])
    since = await behind_since(None, TopicMap(), result.past)  # type: ignore[arg-type]
    assert since is not None
    assert abs(1_000 * since - result.behind[-1].began_ms) < 60_000
    assert len(made[0].found) < 15


async def test_start_of_lag_is_unknown_if_the_group_already_lagged_at_its_oldest_known_commit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Another member commits a few seconds sooner and is healthy."""
    monkeypatch.setattr(sys.modules[__name__], "LATE_FROM_MS", 0)
    monkeypatch.setattr(sys.modules[__name__], "LATE_TO_MS", NOW_MS + HOUR_MS)
    monkeypatch.setattr(module, "PastEnds", Ends)
    monkeypatch.setattr(module, "NextRecords", Following)
    first = NOW_MS - 100_000
    healthy, late = (array("q", range(start, NOW_MS, 5_000)) for start in (first, first + 3_000))
    commits = {
        (TOPIC, index): Commits(times, array("q", bytes(8 * len(times))))
        for index, times in ((11, healthy), (0, late))
    }
    past = GroupLog("g", commits, (), first, NOW_MS)
    assert await behind_since(None, TopicMap(), past) is None  # type: ignore[arg-type]
    (behind,) = (await compute_history(None, TopicMap(), past, 0)).behind  # type: ignore[arg-type]
    assert behind.was_so_before


async def test_historical_lag_is_unknown_if_describing_the_topic_is_denied(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    result, _ = await history(monkeypatch, 1)
    assert result.errors == (f"the lag on {TOPIC} is unknown: needs Describe on topic {TOPIC}",)
