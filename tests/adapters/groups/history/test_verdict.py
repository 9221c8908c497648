"""The history of a group says that it kept up only with evidence."""

import time
from array import array
from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.groups.history import lag as module
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.tui.cli.groups.history import history_lines
from tests.adapters.client.fake_cluster import FakeCluster
from tests.adapters.groups.coordinators import TOPIC, snapshot_of
from tests.adapters.groups.history.lag_follower import Following
from tests.tui.group_builders import READER

KEY = (TOPIC, 0)
STEADY = [(age_s, (600 - age_s) // 5 + 1) for age_s in range(600, 0, -5)]
"""Commits of a group that reads one record every five seconds: age and offset."""
READ = [age_s + 1 for age_s, _ in STEADY]
"""The ages of these records."""


async def verdict(
    patch: pytest.MonkeyPatch,
    records: Sequence[int] | None,
    commits: Sequence[tuple[int, int]] = STEADY,
    *,
    start: int = 0,
    has_members: bool = True,
    uncommitted: int = 0,
) -> str:
    """Return the text of `group history`. `records`: their ages in seconds; None: the leader returns an error."""
    now_ms = round(1000 * time.time())

    def result(at: int) -> Mapping[str, int]:
        if records is None:
            return {"error_code": ErrorCode.UNKNOWN_SERVER_ERROR}
        if at < 0:
            return {"offset": start if at == OffsetSpec.EARLIEST else len(records)}
        young = (offset for offset in range(start, len(records)) if now_ms - 1000 * records[offset] >= at)
        return {"offset": next(young, -1)}

    def list_offsets(_broker: int, request: Any) -> Mapping[str, Any]:
        found = []
        for each in request.topics[0].partitions:
            other = {"offset": uncommitted if each.timestamp == OffsetSpec.LATEST else 0}
            own = result(each.timestamp) if each.partition_index == KEY[1] else other
            found.append({"partition_index": each.partition_index, **own})
        return {"topics": [{"name": TOPIC, "partitions": found}]}

    pool: Any = FakeCluster(handlers={ApiKey.LIST_OFFSETS: list_offsets})
    patch.setattr(module, "NextRecords", Following)
    times = array("q", (now_ms - 1000 * age_s for age_s, _ in commits))
    generation = Generation(times[0], 1, (READER,) if has_members else ())
    log = {KEY: Commits(times, array("q", (offset for _, offset in commits)))}
    past = GroupLog("g", log, (generation,), times[0], now_ms)
    history = await module.compute_history(pool, snapshot_of({}).topics, past, 0)
    return "\n".join(history_lines(history, 100))


@pytest.mark.slow
async def test_history_says_that_the_group_kept_up_if_its_lag_stayed_low(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert (await verdict(monkeypatch, [*READ, 1])).startswith("Kept up throughout, lag 1 ")


@pytest.mark.slow
async def test_group_history_is_inconclusive_with_only_seconds_of_data(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    text = await verdict(monkeypatch, [9] * 3_000, [(8, 10)])
    assert text.startswith("Current status unknown, lag 2,990 ")
    assert "▲ only 8s of history" in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("records", "commits", "start", "lag", "reason"),
    [
        (READ, STEADY[:-8], 0, "8", "older than 30s are not committed"),
        ([-1_800] * 500, STEADY, 0, "380", "timestamps in the future"),
        (None, STEADY, 0, "?", "end offsets of some partitions are unknown"),
        (READ[:50], STEADY, 0, "0", "beyond the end"),
        ([*READ, 3, 2, 1], STEADY, 122, "1", "deleted before they were read"),
    ],
    ids=["just got stuck", "future timestamps", "no leader", "beyond the end", "records lost"],
)
async def test_group_history_explains_why_the_current_status_is_unknown(
    monkeypatch: pytest.MonkeyPatch,
    records: Sequence[int] | None,
    commits: Sequence[tuple[int, int]],
    start: int,
    lag: str,
    reason: str,
) -> None:
    text = await verdict(monkeypatch, records, commits, start=start)
    assert text.startswith(f"Current status unknown, lag {lag} ")
    assert reason in text


@pytest.mark.slow
async def test_history_says_that_the_group_has_no_members_even_if_its_lag_is_low(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert (await verdict(monkeypatch, [*READ, 1], has_members=False)).startswith("No members, lag 1 ")


@pytest.mark.slow
async def test_history_does_not_vouch_for_partitions_without_a_commit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    text = await verdict(monkeypatch, [*READ, 1], uncommitted=500)
    assert text.startswith("Current status unknown")
    assert "2 partitions" in text


@pytest.mark.slow
@pytest.mark.parametrize("width", [80, None])
async def test_chart_is_ascii_on_a_terminal_without_utf8(width, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ktui.tui.cli.groups.history.output_width", lambda: width)
    monkeypatch.setenv("LC_ALL", "C")
    assert (await verdict(monkeypatch, [*READ, 1])).isascii() == (width is not None)
